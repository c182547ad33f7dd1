import type { ClusterCopy } from "../../../../cli/rehearse/cluster-copy";

const system = { talosVersion: "1.12.4", kubernetesVersion: "1.35.1" };
const node = (name: string, role: "controlplane" | "worker") => ({
  ...{ name, role, ...system, labels: {}, unschedulable: false },
  ...{ platform: "metal", bootloader: "systemd-boot" as const },
});

/** Three control-plane nodes and two workers, of which each pauses a workload. */
export const buildCopy = (): ClusterCopy => ({
  version: 1,
  cluster: "production",
  arguments: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
  nodes: [
    node("cp-a", "controlplane"),
    node("cp-b", "controlplane"),
    node("cp-c", "controlplane"),
    node("w-a", "worker"),
    node("w-b", "worker"),
  ],
  workloads: [
    { kind: "Deployment", namespace: "shop", name: "checkout", replicas: 1 },
    {
      kind: "StatefulSet",
      namespace: "monitoring",
      name: "prometheus-0",
      replicas: 1,
      node: "w-b",
    },
  ],
  plan: ["cp-a", "cp-b", "cp-c", "w-a", "w-b"].map((name) => `${name}: 1.12.4 → 1.13.0`),
  durations: {},
});
