import type { UpgradeError } from "../../../../provider/errors/upgrade-error";
import type { NodeSystem, UpgradeReport } from "../../../../provider/model/state";
import { sampleError } from "../../../support/sample-error";

const system = (talosVersion: string, kubeletVersion: string): NodeSystem => ({
  talosVersion,
  kubeletVersion,
  schematic: "",
});

const at = (minute: number): string => `2026-01-03T22:${String(minute).padStart(2, "0")}:00Z`;

/** A run that was killed while w-1 rebooted, and the run that resumed ten minutes later. */
export function buildReport(changes: Partial<UpgradeReport> = {}): UpgradeReport {
  const before = system("1.12.4", "1.35.1");
  const after = system("1.13.0", "1.35.1");
  return {
    version: 1,
    cluster: "production",
    clusterUid: "5f0c",
    runs: [
      { began: at(0), by: "ana@laptop, stack production" },
      { began: at(20), ended: at(30), by: "ben@desk, stack production" },
    ],
    to: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
    nodes: [
      { name: "cp-1", role: "controlplane", before, after },
      { name: "w-1", role: "worker", before, after },
      { name: "w-2", role: "worker", before: after, after },
    ],
    tracks: [
      { of: "cluster", name: "", stretches: [{ does: "Back up etcd", from: at(0), until: at(1) }] },
      {
        of: "node",
        name: "w-1",
        stretches: [
          { does: "reboots", from: at(10) },
          { does: "settles", from: at(20), until: at(22), why: "w-1 is not Ready" },
        ],
      },
      {
        of: "node",
        name: "cp-1",
        stretches: [
          { does: "drains", from: at(2), until: at(4), why: "budget shop/web holds web-1" },
          { does: "reboots", from: at(4), until: at(6) },
        ],
      },
      {
        of: "workload",
        name: "shop/checkout",
        stretches: [{ does: "pauses", from: at(3), until: at(5) }],
      },
    ],
    checks: [{ name: "nodes-ready" }, { name: "coredns", skipped: "the cluster runs none" }],
    backup: {
      path: "/backups/production.snapshot",
      size: 4_200_000,
      sha256: "ab",
      etcdRevision: 7,
      proof: "read",
    },
    warnings: ["w-1: runs the last ready replica of ReplicaSet shop/checkout-5d"],
    ...changes,
  };
}

const endedBy = (code: UpgradeError["code"]): UpgradeReport => {
  const { message: problem } = sampleError(code);
  return buildReport({ runs: [{ began: at(20), ended: at(30), by: "ben@desk", problem }] });
};

export const reportsByResult = {
  succeeded: buildReport(),
  failed: endedBy("NODE_UNREADABLE"),
  stopped: endedBy("RUN_STOPPED"),
  incomplete: buildReport({ runs: [{ began: at(20), by: "ben@desk" }] }),
};
