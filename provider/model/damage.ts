import type { Node } from "./node";
import type { Version } from "./version";

/** What a failed version may have broken, and a repair has yet to replace. Its health is not required until then. */
export interface Damage {
  /** Their machines and the pods on them may be unhealthy. They must still respond. */
  readonly nodes: ReadonlySet<string>;
  /** Whether a control-plane component or kube-proxy may be unready. */
  readonly includesComponent: (node: string, version: Version) => boolean;
  /** The node whose etcd member may be down, because it is repaired next. */
  readonly member?: string | undefined;
}

export function isHealthyNode({ stage, machineReady, kubernetesReady }: Node): boolean {
  return stage === "running" && machineReady && kubernetesReady;
}
