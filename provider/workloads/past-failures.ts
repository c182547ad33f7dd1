// What a pod's status shows of the time before a run. `now` is the time of day.
import type { UnsteadyTemplate } from "../model/regression";
import { isCrashLooping, isStarting } from "./failing-pods";
import { lastRunMsOf, lastStartedAt, type PodFacts, restartCount } from "./pod";

/** What happened longer ago than this says nothing about the present. */
export const recentMs = 6 * 3_600_000;
/** A container that becomes ready later than this after its start has probably been unready in between. */
const startMs = 120_000;
/** A longer run may have ended with its node's reboot. */
const shortRunMs = 600_000;
const longestBackoffMs = 300_000;

/** Present if the pod has recently crashed or lost its readiness. `neighbours` are the pods of its node. */
export function findUnsteadiness(
  pod: PodFacts,
  neighbours: readonly PodFacts[],
  now: number,
): Omit<UnsteadyTemplate, "template"> | undefined {
  const startedAt = lastStartedAt(pod) ?? now;
  const { readyChangedAt = startedAt } = pod;
  const lastRunMs = lastRunMsOf(pod);
  const hasCrashed = restartCount(pod) > 0 && lastRunMs < shortRunMs;
  if (hasCrashed && now - startedAt <= 2 * lastRunMs) return { runMs: Math.round(lastRunMs) };
  if (now - readyChangedAt > recentMs || hasRecoveredWithNode(pod, neighbours)) return undefined;
  // Many pods exit once while their sidecar starts.
  if (hasCrashed && restartCount(pod) > 1) return { hasCrashed };
  return readyChangedAt - startedAt > startMs ? {} : undefined;
}

/** A reboot, and before 1.35 the restart of a kubelet, interrupt all pods of a node. */
function hasRecoveredWithNode(pod: PodFacts, neighbours: readonly PodFacts[]): boolean {
  const simultaneous = neighbours.filter(
    ({ uid, readyChangedAt = NaN }) =>
      uid !== pod.uid && Math.abs(readyChangedAt - (pod.readyChangedAt ?? NaN)) <= 60_000,
  );
  return pod.ready && simultaneous.some(({ namespace }) => namespace === "kube-system");
}

/** Whether the pod is ready or about to restart, and its container has not exited much sooner than it used to. */
export function exitsAsBefore(pod: PodFacts, runMs: number, now: number): boolean {
  const lastRunMs = Math.max(0, ...pod.containers.map((container) => container.lastRunMs ?? 0));
  if (lastRunMs === 0 || lastRunMs < runMs / 2) return false;
  if (pod.ready) return true;
  const isBetweenRuns = pod.containers.some(
    ({ state, ready }) =>
      (state.kind === "waiting" && state.reason === "CrashLoopBackOff") ||
      (state.kind === "terminated" && !ready && lastRunMs < shortRunMs),
  );
  return isBetweenRuns && now - (pod.readyChangedAt ?? -Infinity) <= 1.1 * longestBackoffMs;
}

/** Whether the pod fails in the way that it has recovered from before: it only lacks its readiness, or it crashes as it did. */
export function failsAsBefore(pod: PodFacts, before: UnsteadyTemplate, now: number): boolean {
  const hasExited = pod.containers.some(({ state, lastRunMs }) =>
    state.kind === "terminated" ? state.exitCode !== 0 : lastRunMs !== undefined,
  );
  if (before.hasCrashed && hasExited) return true;
  return isStarting(pod) && !isCrashLooping(pod, now);
}

/** Whether the pod has not been ready at any time since then. */
export function isUnreadySince(pod: PodFacts, time: number): boolean {
  return !pod.ready && (pod.readyChangedAt ?? Infinity) < time;
}

/** Whether the pod fails now, and had worked until long after `since`. */
export function hasFailedLongAfter(pod: PodFacts, since: number, now: number): boolean {
  if (pod.ready && !isCrashLooping(pod, now)) return false;
  // A pod without a probe is ready after each restart, so only the number of restarts dates its crash loop.
  const loopMs = restartCount(pod) * (longestBackoffMs + Math.min(lastRunMsOf(pod), shortRunMs));
  const failingSince = Math.min(
    pod.readyChangedAt ?? -Infinity,
    Math.max(now - 1.2 * loopMs, pod.createdAt ?? -Infinity),
  );
  return failingSince - since > recentMs;
}
