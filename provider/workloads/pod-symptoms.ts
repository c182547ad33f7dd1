import { isCrashLooping, isPullFailing, isStarting, stallReason } from "./failing-pods";
import { isActive, lastRunMsOf, lastStartedAt, type PodFacts, restartCount } from "./pod";

/**
 * What a pod on a changed node shows:
 *
 * - `crashing`: it is in a crash loop that began after the node's verification.
 * - `backing-off`: it has crashed, but not often enough to call that a loop.
 * - `not-started`: none of its containers runs yet.
 * - `starting`: it runs, and is not ready yet.
 * - `none`: it works, or its problem cannot be the node's, such as a failed pull.
 */
export type Symptom = "crashing" | "backing-off" | "not-started" | "starting" | "none";

/** `restartsBefore` is the pod's restart count when its node was verified. `now` is the time of day. */
export function symptomOf(pod: PodFacts, restartsBefore: number, now: number): Symptom {
  if (!isActive(pod) || isPullFailing(pod)) return "none";
  // Restarts add up over all reboots, and many pods crash once or twice while their node starts.
  const hasRestarted = restartCount(pod) > restartsBefore;
  if (hasRestarted && isCrashLooping(pod, now)) return "crashing";
  if (pod.ready) return "none";
  if (isStarting(pod)) return "starting";
  const hasExited = pod.containers.some(
    ({ state }) => state.kind === "terminated" && state.exitCode !== 0,
  );
  return hasExited || stallReason(pod) === "CrashLoopBackOff" ? "backing-off" : "not-started";
}

/** A container that dies soon after each start is ready until then. */
export const minSteadyMs = 10_000;

/**
 * Whether the pods of one node are ready, and every container had already run for `minSteadyMs` when the last of them became
 * so. Both times are from the node's clock.
 */
export function haveRunSteadily(pods: readonly PodFacts[]): boolean {
  const active = pods.filter(isActive);
  if (active.length === 0 || !active.every(({ ready }) => ready)) return false;
  const lastReady = Math.max(...active.map(({ readyChangedAt = -Infinity }) => readyChangedAt));
  return active.every((pod) => lastReady - (lastStartedAt(pod) ?? Infinity) >= minSteadyMs);
}

/** How long a pod must work to show that it does not crash as this one does. */
export function steadyMsFor(pod: PodFacts): number {
  return Math.max(minSteadyMs, 2 * lastRunMsOf(pod));
}
