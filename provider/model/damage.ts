import type { Node } from "./node";
import type { Version } from "./version";

/** What a failed version may have broken, and a repair has yet to replace. Its health is not required until then. */
export interface Damage {
  /** Their machines may be unhealthy. They must still respond. */
  readonly nodes: ReadonlySet<string>;
  /** Whether the pods on the node may fail. The control plane and the add-ons affect those on every node. */
  readonly includesPodsOn: (node: string) => boolean;
  /** Whether the pods of the workload with this `workloadKey` may fail on any node. */
  readonly includesWorkload: (workload: string) => boolean;
  /** Whether a control-plane component or kube-proxy may be unready. */
  readonly includesComponent: (node: string, version: Version) => boolean;
  /** The node whose etcd member may be down, because it is repaired next. */
  readonly member?: string | undefined;
}

export function isHealthyNode({ stage, machineReady, kubernetesReady }: Node): boolean {
  return stage === "running" && machineReady && kubernetesReady;
}
