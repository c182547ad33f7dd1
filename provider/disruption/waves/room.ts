import { knownAddOns } from "../../add-ons/catalogue";
import { willFinish } from "../../add-ons/match";
import { isSelected } from "../../model/kubernetes-objects";
import type { Request } from "../../model/request";
import type { PlacedPodFacts } from "../../ports/inspection";
import type { SchedulingFacts } from "../../ports/scheduling";
import { needsEviction } from "../../workloads/pod";
import { isStateful, workloadKey, workloadName, workloadOf } from "../../workloads/workload";
import { createScheduler, type Scheduler } from "../scheduling/scheduler";

export interface RoomView extends SchedulingFacts<PlacedPodFacts> {
  readonly request: Pick<Request, "addOns" | "unevictedPods">;
  /** The nodes that are Ready and schedulable. */
  readonly schedulable: ReadonlySet<string>;
}

/** A worker that is about to join others. */
export interface JoiningWorker {
  readonly node: string;
  /** The `workloadName` of each workload that has its last ready replica on it. */
  readonly last: readonly string[];
  /** The other workers, whose drains may have begun. */
  readonly others: readonly string[];
  /** The `workloadKey` of each workload that the others ran before their drains. */
  readonly displaced: ReadonlySet<string>;
}

/**
 * The pods that would stay Pending until one of these workers is back. A pod that only its own node can run waits just as
 * long if that goes alone, so it counts only if it is a last replica.
 */
export function podsWithoutRoom(worker: JoiningWorker, view: RoomView): readonly PlacedPodFacts[] {
  const wave = new Set([worker.node, ...worker.others]);
  const schedulerWith = (takesPods: (node: string) => boolean): Scheduler =>
    createScheduler({
      ...view,
      addOns: view.request.addOns,
      takesPods: ({ node }) => takesPods(node),
    });
  const together = schedulerWith((node) => view.schedulable.has(node) && !wave.has(node));
  const unschedulable = together.unschedulablePods(podsToPlace(worker, view));
  if (unschedulable.length === 0) return [];
  const alone = schedulerWith((node) => view.schedulable.has(node) || wave.has(node));
  return unschedulable
    .filter(({ pod, cause }) => {
      if (cause === "resources" || worker.last.includes(workloadName(pod))) return true;
      return pod.node !== "" && alone.mayMove(pod);
    })
    .map(({ pod }) => pod);
}

/** The worker's own pods come first, because the scheduler takes the first pod's node for the one that is drained. */
function podsToPlace(
  { node, others, displaced }: JoiningWorker,
  { pods, request }: RoomView,
): readonly PlacedPodFacts[] {
  const addOns = knownAddOns(request);
  const needsPlace = (pod: PlacedPodFacts): boolean =>
    needsEviction(pod) &&
    !willFinish(addOns, pod) &&
    !isSelected(request.unevictedPods, pod.labels) &&
    !hasReplacement(pod);
  return [
    ...pods.filter((pod) => pod.node === node),
    ...pods.filter((pod) => others.includes(pod.node)),
    ...pods.filter((pod) => pod.node === "" && displaced.has(workloadKey(workloadOf(pod)))),
  ].filter(needsPlace);
}

/** A StatefulSet creates the replacement only once the old pod is gone. */
function hasReplacement(pod: PlacedPodFacts): boolean {
  return pod.isDetached === true || (pod.terminating && !isStateful(workloadOf(pod)));
}
