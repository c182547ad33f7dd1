import { hasClients } from "../../../disruption/volume-servers";
import type { Ports } from "../../../ports";
import type { PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import type { DrainTask } from "./drain";
import { evictablePods } from "./pods";

/** What the eviction of replaced pods shares with the drain that follows it. */
export type EarlyEviction = Pick<
  DrainTask,
  "node" | "evicted" | "withoutTraffic" | "volumeClients"
>;

/**
 * Evicts detached pods whose replacements are available, so that they do not run twice until the node's slowest
 * replacement is. Those that are still needed, or whose eviction is refused, are left to the drain. Throws PortError.
 */
export async function evictReplaced(
  { kubernetes, reporter }: Ports,
  { node, evicted, withoutTraffic, volumeClients }: EarlyEviction,
  replaced: readonly PodFacts[],
): Promise<void> {
  if (replaced.length === 0) return;
  const pods = await evictablePods(kubernetes, node);
  const staying = pods.filter(({ terminating }) => !terminating);
  // A detached pod keeps a PDB open for the other replicas on its node.
  const hasSibling = (pod: PodFacts): boolean =>
    staying.some((other) => other !== pod && workloadName(other) === workloadName(pod));
  const due = ((await withoutTraffic?.(staying)) ?? staying)
    .filter((pod) => replaced.some(({ uid }) => uid === pod.uid))
    .filter((pod) => !hasSibling(pod) && !hasClients(pod, pods, volumeClients));
  for (const pod of due) {
    if ((await kubernetes.evict(pod)).kind !== "accepted") continue;
    evicted.add(pod.uid);
    reporter.emit({ kind: "pod-evicted", workload: workloadName(pod) });
  }
}
