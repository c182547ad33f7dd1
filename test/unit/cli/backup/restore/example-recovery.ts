import type { BackupManifest } from "../../../../../provider/backup/manifest";
import type { Recovery } from "../../../../../cli/backup/restore/recovery";

export const exampleManifest: BackupManifest = {
  cluster: { name: "demo", uid: "11111111-1111-4111-8111-111111111111" },
  members: ["demo-cp-1", "demo-cp-2"].map((name) => ({ name, memberId: "1" })),
  versions: { talos: "1.12.0", kubernetes: "1.34.1" },
  takenAt: Date.UTC(2026, 0, 2, 3, 4, 5),
  tool: "1.2.3",
  etcd: { revision: 4193, keys: 1287 },
  proof: "read",
  encryption: "age",
  snapshot: {
    name: "demo-4193.snapshot.age",
    size: 9_000,
    sha256: "a".repeat(64),
    plain: { size: 8_224, sha256: "b".repeat(64) },
  },
  machineConfigurations: [
    {
      node: "demo-cp-2",
      name: "demo-4193.demo-cp-2.machine-configuration.yaml.age",
      size: 100,
      sha256: "c".repeat(64),
    },
  ],
};

/** Two control-plane nodes, the second unreachable, and an encrypted local snapshot. */
export const exampleRecovery: Recovery = {
  cluster: "demo",
  location: { kind: "file", path: "/backups/demo-4193.snapshot.age" },
  bucket: { endpoint: undefined, region: undefined, pathStyle: false },
  manifest: exampleManifest,
  origin: { kind: "same" },
  notes: [],
  encryption: { kind: "identity", path: "key.txt" },
  hasChecksum: undefined,
  talosAuthority: "d".repeat(64),
  cli: { directory: "/", executable: ["upgrader"], flags: { stack: "prod" } },
  kubeletImage: "ghcr.io/siderolabs/kubelet:v1.34.1",
  nodes: [
    { name: "demo-cp-1", address: "10.5.0.2", isReachable: true, configuration: undefined },
    {
      name: "demo-cp-2",
      address: "10.5.0.3",
      isReachable: false,
      configuration: exampleManifest.machineConfigurations[0],
    },
  ],
  workers: [{ name: "demo-worker-1", address: "10.5.0.5" }],
};

/** A snapshot without a manifest, and one endpoint. */
export const bareRecovery: Recovery = {
  ...exampleRecovery,
  location: { kind: "file", path: "/backups/db" },
  manifest: undefined,
  encryption: { kind: "none" },
  hasChecksum: true,
  workers: [],
  nodes: [{ name: "10.5.0.2", address: "10.5.0.2", isReachable: false, configuration: undefined }],
};
