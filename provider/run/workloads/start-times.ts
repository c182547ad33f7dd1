import { knownAddOns } from "../../add-ons/catalogue";
import { findAdvice } from "../../add-ons/match";
import { lastStartedAt, type PodFacts } from "../../workloads/pod";
import { isStateful, workloadName, workloadOf } from "../../workloads/workload";
import { perRun, type RunState } from "../run-state";
import { isStarting } from "../../workloads/failing-pods";
import { clusterNow } from "../cluster-time";

/** The shortest time that a pod of each workload took from its start until it was ready. */
const startTimes = perRun(() => new Map<string, number>());

export function recordStartTime(run: RunState, pod: PodFacts): void {
  const [startedAt, readyAt] = [lastStartedAt(pod), pod.readyChangedAt];
  if (!pod.ready || startedAt === undefined || readyAt === undefined) return;
  const ms = Math.max(0, readyAt - startedAt);
  // Any longer, and the pod has probably been unready in between.
  if (ms > run.request.drain.waitMs) return;
  const workload = workloadName(pod);
  startTimes(run).set(workload, Math.min(ms, startTimes(run).get(workload) ?? Infinity));
}

/**
 * How long a pod that has just started may run without being ready, as far as anything suggests that it will be. Its
 * predecessors may have been slow, or it may have data to recover, whose progress Kubernetes does not show.
 */
export function expectedStartMs(run: RunState, pod: PodFacts): number {
  const { waitMs } = run.request.drain;
  if (isStateful(workloadOf(pod)) || needsOperator(run, pod)) return waitMs;
  return Math.min(waitMs, 2 * knownStartMs(run, pod));
}

/** How long the pod's predecessors took to become ready; 0 if that is unknown. */
export function knownStartMs(run: RunState, pod: PodFacts): number {
  return startTimes(run).get(workloadName(pod)) ?? 0;
}

/** Whether the pod stays unready until someone acts, like a sealed Vault member. */
export function needsOperator({ request }: RunState, pod: PodFacts): boolean {
  return findAdvice(knownAddOns(request), pod, "unready") !== undefined;
}

/** The kubelet reports a new container as unready within this time of its start. */
const statusDelayMs = 30_000;

/** Whether the pod runs, and has not been ready since its start. */
function isFirstStart(pod: PodFacts): boolean {
  const wasReady = (pod.readyChangedAt ?? 0) - (lastStartedAt(pod) ?? Infinity) > statusDelayMs;
  return isStarting(pod) && !wasReady;
}

/** Whether a pod that is not ready after this wait is still within the time that it is expected to need. */
export function isOnSchedule(run: RunState, pod: PodFacts, waitedMs: number): boolean {
  return isFirstStart(pod) && waitedMs < expectedStartMs(run, pod);
}

/** The pod may have started a little after the wait for it. */
const startSlack = 0.9;

/** Whether an unready pod has not yet used up its time to start. */
export function mayBeSlow(run: RunState, pod: PodFacts): boolean {
  if (!isFirstStart(pod)) return false;
  const limitMs = Math.max(run.request.timeouts.recoveryMs, expectedStartMs(run, pod));
  const unreadyMs = clusterNow(run) - (pod.readyChangedAt ?? Infinity);
  return needsOperator(run, pod) || unreadyMs < startSlack * limitMs;
}
