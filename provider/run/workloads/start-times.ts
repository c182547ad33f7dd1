import { knownAddOns } from "../../add-ons/catalogue";
import { findAdvice } from "../../add-ons/match";
import { lastStartedAt, type PodFacts } from "../../workloads/pod";
import { isStateful, workloadName, workloadOf } from "../../workloads/workload";
import { perRun, type RunState } from "../run-state";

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
  return Math.min(waitMs, 2 * (startTimes(run).get(workloadName(pod)) ?? 0));
}

/** Whether the pod stays unready until someone acts, like a sealed Vault member. */
export function needsOperator({ request }: RunState, pod: PodFacts): boolean {
  return findAdvice(knownAddOns(request), pod, "unready") !== undefined;
}
