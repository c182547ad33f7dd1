import { isCrashLooping } from "../../disruption/startup/failing-pods";
import { controllerOf, isServing, metadataOf, ownerKey } from "../../disruption/workload-owners";
import type { Fields } from "../../model/fields";
import { timeOfDay } from "../../ports";
import { perRun, type RunState } from "../run-state";
import type { Poll } from "./workload-recovery";

/** The controllers that had a pod in a crash loop when the run began; undefined if the run has not looked. */
const atStart = perRun((): { controllers?: ReadonlySet<string> } => ({}));

/** A pod that moves gets a new UID, and keeps crashing. */
function controllerKey(pod: Fields): string {
  const controller = controllerOf(pod);
  return controller === undefined ? metadataOf(pod, "uid") : ownerKey(controller);
}

/** Call with all pods, before the run's first change. */
export function recordCrashingPods(run: RunState, pods: readonly Fields[]): void {
  const now = timeOfDay(run.ports.clock);
  const crashing = pods.filter((pod) => isCrashLooping(pod, now));
  atStart(run).controllers = new Set(crashing.map(controllerKey));
}

/** Whether the pod is in a crash loop that the run has not caused. It may be Ready between two crashes. */
export function isStillCrashing(run: RunState, pod: Fields): boolean {
  const predatesRun =
    atStart(run).controllers?.has(controllerKey(pod)) ?? run.progress.begun.length === 0;
  return predatesRun && isCrashLooping(pod, timeOfDay(run.ports.clock));
}

/** The number of ready pods in this pod's workload, without those that are still crashing. Infinity if none was. */
export async function countSteadyReplicas(
  run: RunState,
  { owners }: Poll,
  pod: Fields,
): Promise<number> {
  const owner = owners.directOwner(pod);
  if (owner === undefined || atStart(run).controllers?.has(controllerKey(pod)) !== true)
    return Infinity;
  const pods = await owners.podsOf(await owners.topOwner(owner));
  return pods.filter((each) => isServing(each) && !isStillCrashing(run, each)).length;
}
