import { counted, groupBy } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { hasFinished, isActive, type PodFacts } from "../../../workloads/pod";
import { controllerOf, isKind, templateKey } from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";

/** The UIDs of the ReplicaSets' pods that run on a node which is about to reboot without a drain. */
export async function readUndrainedPods(run: RunState, node: string): Promise<ReadonlySet<string>> {
  const pods = (await unlessPortError(run.ports.kubernetes.podsOnNode(node))) ?? [];
  const owned = pods.filter((pod) => isActive(pod) && isKind(controllerOf(pod), "ReplicaSet"));
  return new Set(owned.map(({ uid }) => uid));
}

/**
 * Removes the pods that the reboot has terminated, once their ReplicaSet has replaced them. Kubernetes keeps them, in
 * Error or Completed, until the cluster has 12,500 such pods. A request that fails only leaves a pod behind.
 */
export async function removeTerminatedPods(
  run: RunState,
  node: string,
  undrained: ReadonlySet<string>,
): Promise<void> {
  if (undrained.size === 0) return;
  const { kubernetes, reporter } = run.ports;
  const pods = (await unlessPortError(kubernetes.podsOnNode(node))) ?? [];
  const isTerminated = (pod: PodFacts): boolean => undrained.has(pod.uid) && hasFinished(pod);
  const replaced = [...groupBy(pods, templateKey).values()].flatMap((siblings) =>
    siblings.some(isActive) ? siblings.filter(isTerminated) : [],
  );
  if (replaced.length === 0) return;
  const text = `removing ${counted(replaced.length, "pod")} that the reboot has terminated`;
  reporter.emit({ kind: "status", node, text });
  for (const pod of replaced) await unlessPortError(kubernetes.evict(pod));
}
