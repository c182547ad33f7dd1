import type { BackupManifest } from "../../provider/backup/manifest";

const sha256 = "ab".repeat(32);

/** The manifest of an unencrypted backup of a cluster with one control-plane node. */
export function buildManifest(change: Partial<BackupManifest> = {}): BackupManifest {
  const base = "demo-4711-20261123T013000Z";
  return {
    cluster: { name: "demo", uid: "b3c5a9b0-6d1f-4f0e-8a0e-0d6a0c1f2e3d" },
    members: [{ name: "demo-control-plane-1", memberId: "00000000000000a1" }],
    versions: { talos: "1.12.0", kubernetes: "1.35.1" },
    takenAt: Date.UTC(2026, 10, 23, 1, 30),
    tool: "1.2.3",
    etcd: { revision: 4_711, keys: 120 },
    proof: "read",
    encryption: "none",
    snapshot: {
      name: `${base}.snapshot`,
      size: 65_568,
      sha256,
      plain: { size: 65_568, sha256 },
    },
    machineConfigurations: [
      {
        node: "demo-control-plane-1",
        name: `${base}.demo-control-plane-1.machine-configuration.yaml`,
        size: 10_240,
        sha256,
      },
    ],
    ...change,
  };
}
