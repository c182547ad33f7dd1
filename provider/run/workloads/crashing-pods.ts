import { perRun, type RunState } from "../run-state";
import { isCrashLooping } from "../../workloads/failing-pods";
import { isServing, type PodFacts, restartCount } from "../../workloads/pod";
import { controllerOf, workloadKey, workloadOf } from "../../workloads/workload";
import type { CachedReads } from "./cached-reads";
import { clusterNow } from "../cluster-time";

/** The controllers that had a pod in a crash loop when the run began; undefined if the run has not read them. */
const atStart = perRun((): { controllers?: ReadonlySet<string> } => ({}));

/** A pod that moves gets a new UID, and keeps crashing. */
function controllerKey(pod: PodFacts): string {
  return workloadKey(controllerOf(pod));
}

/** Call with all pods, before the run's first change. */
export function recordCrashingPods(run: RunState, pods: readonly PodFacts[]): void {
  const now = clusterNow(run);
  const crashing = pods.filter((pod) => isCrashLooping(pod, now));
  atStart(run).controllers = new Set(crashing.map(controllerKey));
}

/** The controllers whose pod a counter-test has replaced before the run's first change. */
const replaced = perRun(() => new Set<string>());

/** Call if the pod's replacement fails too. That has not crashed often enough yet to show its loop. */
export function recordFailingReplacement(run: RunState, pod: PodFacts): void {
  if (run.progress.begun.length === 0) replaced(run).add(controllerKey(pod));
}

/** Whether the pod is in a crash loop that the run has not caused. It may be Ready between two crashes. */
export function isStillCrashing(run: RunState, pod: PodFacts): boolean {
  if (replaced(run).has(controllerKey(pod)) && restartCount(pod) > 0) return true;
  const predatesRun =
    atStart(run).controllers?.has(controllerKey(pod)) ?? run.progress.begun.length === 0;
  return predatesRun && isCrashLooping(pod, clusterNow(run));
}

/** The number of ready pods in this pod's workload, without those that are still crashing. Infinity if none was. */
export async function countSteadyReplicas(
  run: RunState,
  { workloads }: CachedReads,
  pod: PodFacts,
): Promise<number> {
  if (atStart(run).controllers?.has(controllerKey(pod)) !== true) return Infinity;
  const pods = await workloads.podsOf(await workloads.resolve(workloadOf(pod)));
  return pods.filter((each) => isServing(each) && !isStillCrashing(run, each)).length;
}
