import { counted, groupBy } from "../../model/text";
import { unlessPortError } from "../../ports";
import { hasFinished, isActive, type PodFacts } from "../../workloads/pod";
import { controllerOf, isKind, templateKey } from "../../workloads/workload";
import { perRun, type RunState } from "../run-state";

/** The UIDs of the ReplicaSets' pods that were running when their node was rebooted without a drain. */
const undrained = perRun(() => new Set<string>());

export async function recordUndrainedPods(run: RunState, node: string): Promise<void> {
  const pods = (await unlessPortError(run.ports.kubernetes.podsOnNode(node))) ?? [];
  for (const pod of pods)
    if (isActive(pod) && isKind(controllerOf(pod), "ReplicaSet")) undrained(run).add(pod.uid);
}

/**
 * Removes the pods that the reboot has terminated, once their ReplicaSet has replaced them. Kubernetes keeps them, in
 * Error or Completed, until the cluster has 12,500 such pods. A request that fails only leaves a pod behind.
 */
export async function removeTerminatedPods(run: RunState, node: string): Promise<void> {
  if (undrained(run).size === 0) return;
  const { kubernetes, reporter } = run.ports;
  const pods = (await unlessPortError(kubernetes.podsOnNode(node))) ?? [];
  const isTerminated = (pod: PodFacts): boolean => undrained(run).has(pod.uid) && hasFinished(pod);
  const replaced = [...groupBy(pods, templateKey).values()].flatMap((siblings) =>
    siblings.some(isActive) ? siblings.filter(isTerminated) : [],
  );
  if (replaced.length === 0) return;
  const text = `removing ${counted(replaced.length, "pod")} that the reboot has terminated`;
  reporter.emit({ kind: "status", node, text });
  for (const pod of replaced) await unlessPortError(kubernetes.evict(pod));
}
