import { perRun, type RunState } from "../run-state";
import { isCrashLooping } from "../../workloads/failing-pods";
import {
  isServing,
  type PodFacts,
  restartCount,
  lastRunMsOf,
  lastStartedAt,
} from "../../workloads/pod";
import { controllerOf, workloadKey, workloadOf } from "../../workloads/workload";
import type { CachedReads } from "./cached-reads";
import { clusterNow } from "../cluster-time";
import { unsteadinessOf } from "./earlier-problems";

/** The controllers that had a pod in a crash loop when the run began; undefined if the run has not read them. */
const atStart = perRun((): { controllers?: ReadonlySet<string> } => ({}));

/** The kubelet resets the backoff of a container that has run this long. */
const maxCrashIntervalMs = 600_000;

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
  const wasBroken = replaced(run).has(controllerKey(pod)) || unsteadinessOf(run, pod)?.wasBroken;
  if (wasBroken && hasJustCrashed(run, pod)) return true;
  const predatesRun =
    atStart(run).controllers?.has(controllerKey(pod)) ?? run.progress.begun.length === 0;
  return predatesRun && isCrashLooping(pod, clusterNow(run));
}

/** Restarts that a reboot or an old outage explain do not count. */
function hasJustCrashed(run: RunState, pod: PodFacts): boolean {
  const runningMs = clusterNow(run) - (lastStartedAt(pod) ?? Infinity);
  return (
    restartCount(pod) > 0 && runningMs < maxCrashIntervalMs && lastRunMsOf(pod) < maxCrashIntervalMs
  );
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
