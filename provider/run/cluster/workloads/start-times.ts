import { knownAddOns } from "../../../add-ons/catalogue";
import { findAdvice } from "../../../add-ons/match";
import { isStarting } from "../../../workloads/failing-pods";
import { lastStartedAt, type PodFacts } from "../../../workloads/pod";
import { isStateful, workloadOf } from "../../../workloads/workload";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts, RunState } from "../../job/run-state";

/**
 * How long a pod that has just started may run without being ready, as far as anything suggests that it will be. Its
 * predecessors may have been slow, or it may have data to recover, whose progress Kubernetes does not show.
 */
export function expectedStartMs(
  run: Pick<RunState, "request" | "workloads">,
  pod: PodFacts,
): number {
  const { waitMs } = run.request.drain;
  if (isStateful(workloadOf(pod)) || needsOperator(run, pod)) return waitMs;
  return Math.min(waitMs, 2 * run.workloads.knownStartMs(pod));
}

/** Whether the pod stays unready until someone acts, like a sealed Vault member. */
export function needsOperator({ request }: Pick<RunState, "request">, pod: PodFacts): boolean {
  return findAdvice(knownAddOns(request), pod, "unready") !== undefined;
}

/** The kubelet reports a new container as unready within this time of its start. */
const statusDelayMs = 30_000;

/** Whether the pod runs, and has not been ready since its start. */
export function isFirstStart(pod: PodFacts): boolean {
  const wasReady = (pod.readyChangedAt ?? 0) - (lastStartedAt(pod) ?? Infinity) > statusDelayMs;
  return isStarting(pod) && !wasReady;
}

/** Whether a pod that is not ready after this wait is still within the time that it is expected to need. */
export function isOnSchedule(
  run: Pick<RunState, "request" | "workloads">,
  pod: PodFacts,
  waitedMs: number,
): boolean {
  return isFirstStart(pod) && waitedMs < expectedStartMs(run, pod);
}

/** The pod may have started a little after the wait for it. */
const startSlack = 0.9;

/** Whether an unready pod has not yet used up its time to start. */
export function mayBeSlow(run: KnownFacts, pod: PodFacts): boolean {
  if (!isFirstStart(pod)) return false;
  const limitMs = Math.max(run.request.timeouts.recoveryMs, expectedStartMs(run, pod));
  const unreadyMs = clusterNow(run) - (pod.readyChangedAt ?? Infinity);
  return needsOperator(run, pod) || unreadyMs < startSlack * limitMs;
}

/** Every new pod is unready for a while. Nothing is decided within this time. */
export const usualStartMs = 30_000;
