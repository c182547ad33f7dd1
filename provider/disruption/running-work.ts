import { knownAddOns } from "../add-ons/catalogue";
import { findPodRule, willFinish } from "../add-ons/match";
import { isSelected } from "../model/kubernetes-objects";
import type { ClusterView } from "./assess-node";
import type { OwnersByPod } from "./pod-owners";
import { isStalled } from "../workloads/failing-pods";
import { needsEviction, type PodFacts } from "../workloads/pod";
import { workloadName } from "../workloads/workload";

/** A pod that will end by itself, and whose work is lost if it is stopped before. */
export interface RunningWork {
  readonly pod: PodFacts;
  /** Its top owner. All pods of one owner share one allowance. */
  readonly owner: string;
  /** `skipped`: a setting exempts it from the wait. `stalled`: it is not expected to finish. */
  readonly state: "awaited" | "skipped" | "stalled";
}

/** The running work among the pods, whatever owns them. A pod counts unless a description says that it is idle. */
export function findRunningWork(
  pods: readonly PodFacts[],
  request: ClusterView<PodFacts>["request"],
  owners: OwnersByPod = new Map(),
): readonly RunningWork[] {
  const addOns = knownAddOns(request);
  return pods
    .filter((pod) => needsEviction(pod) && !pod.terminating && willFinish(addOns, pod))
    .filter((pod) => !findPodRule(addOns, pod)?.idle && !owners.get(pod.uid)?.isIdle)
    .map((pod) => {
      const owner = owners.get(pod.uid)?.top ?? workloadName(pod);
      if (isStalled(pod, request.brokenPods)) return { pod, owner, state: "stalled" };
      const isSkipped =
        isSelected(request.unevictedPods, pod.labels) ||
        [owner, workloadName(pod)].some((name) => request.drain.interrupt?.includes(name));
      return { pod, owner, state: isSkipped ? "skipped" : "awaited" };
    });
}
