// Two questions are asked of a pod that is not working, and they need different evidence:
// - `stallReason`: is it pointless to wait for the pod right now? Its current state is enough.
// - `failureReason`: does the pod count as failing? This can refuse an upgrade, so the evidence must be definite.
import { isSelected, type LabelSelector } from "../model/kubernetes-objects";
import type { ContainerStatus, PodFacts } from "./pod";

/** A pod may restart once or twice while what it depends on is still starting. */
export const crashLoopRestarts = 3;

/** The kubelet resets the backoff of a container that has run this long. */
export const backoffResetMs = 600_000;
const minSteadyMs = 60_000;
/** Three times the default after which a Deployment calls its rollout failed. */
const neverReadyMs = 1_800_000;

/** The reasons with which the kubelet reports a container that it cannot create. */
const startError =
  /^(?:ImagePullBackOff$|ErrImage|InvalidImageName$|CreateContainer(?:Config)?Error$)/;

function waitingReasons({ containers }: PodFacts): readonly string[] {
  return containers.flatMap(({ state }) => (state.kind === "waiting" ? state.reason || [] : []));
}

/**
 * Why the pod makes no progress towards Ready, such as `Unschedulable` or `CrashLoopBackOff`. Between two crashes it has
 * no such reason, because this start may be the one that succeeds.
 */
export function stallReason(pod: PodFacts): string | undefined {
  if (pod.unscheduled !== undefined) return pod.unscheduled.reason;
  return waitingReasons(pod).find(
    (reason) => reason.endsWith("BackOff") || startError.test(reason),
  );
}

/** Whether an unready pod is not expected to become ready. */
export function isStalled(pod: PodFacts, brokenPods?: LabelSelector): boolean {
  return stallReason(pod) !== undefined || isSelected(brokenPods, pod.labels);
}

/** Why the pod fails, such as `CrashLoopBackOff`. Undefined if it works, or may only be slow. `now` is the time of day. */
export function failureReason(pod: PodFacts, now: number): string | undefined {
  if (isCrashLooping(pod, now)) return "CrashLoopBackOff";
  if (pod.ready) return undefined;
  const error = waitingReasons(pod).find((reason) => startError.test(reason));
  if (error !== undefined) return error;
  // On a node that is down, the containers keep their last status.
  if (pod.containers.every(({ ready }) => ready)) return undefined;
  const unreadyMs = now - (pod.readyChangedAt ?? now);
  return unreadyMs > neverReadyMs ? "not ready for over 30 minutes" : undefined;
}

/** Also true between two crashes, when a pod without a probe is Ready. `now` is the time of day. */
export function isCrashLooping(pod: PodFacts, now: number): boolean {
  return pod.containers.some((container) => keepsCrashing(container, now));
}

function keepsCrashing(container: ContainerStatus, now: number): boolean {
  const { restartCount, state, lastRunMs = 0 } = container;
  if (restartCount < crashLoopRestarts) return false;
  if (state.kind === "waiting") return state.reason === "CrashLoopBackOff";
  if (lastRunMs >= backoffResetMs) return false;
  if (state.kind === "terminated") return state.exitCode !== 0;
  const runningMs = now - (state.startedAt ?? -Infinity);
  return runningMs < Math.min(backoffResetMs, Math.max(minSteadyMs, 2 * lastRunMs));
}

/** Exits that are further apart are not waited for. */
const maxLoopMs = 1_800_000;

/** How long the pod must run to outlive exits that are too far apart for a crash loop; 0 if it has had no such exits. */
export function slowLoopMs({ containers }: PodFacts): number {
  const runs = containers
    .filter(({ restartCount }) => restartCount >= crashLoopRestarts)
    .map(({ lastRunMs = 0 }) => lastRunMs)
    .filter((ms) => ms >= backoffResetMs && ms <= maxLoopMs);
  return 1.2 * Math.max(0, ...runs);
}

export function isPullFailing(pod: PodFacts): boolean {
  return waitingReasons(pod).some((reason) => reason.includes("Image"));
}

/** Whether an unready pod runs without failing, like a replica that rejoins its cluster or waits to be unsealed. */
export function isStarting({ containers }: PodFacts): boolean {
  const isSound = ({ state }: ContainerStatus): boolean => {
    if (state.kind === "waiting") return state.reason === "PodInitializing";
    return state.kind === "running" || state.exitCode === 0;
  };
  return containers.some(({ state }) => state.kind === "running") && containers.every(isSound);
}

/** Such as `pod web-1 is not ready (ContainerCreating)`. */
export function describeUnreadyPod(pod: PodFacts): string {
  const reason = waitingReasons(pod)[0] ?? pod.unscheduled?.message ?? pod.phase;
  return `pod ${pod.name} is not ready (${reason})`;
}

/**
 * Whether containerd's error says that the registry has no such image (containerd: core/remotes/docker/resolver.go). A
 * timeout or a refused login does not.
 */
export function isImageNotFound(error: string): boolean {
  return /failed to resolve (?:reference|image)[^\n]{0,1000}[:@][\w.-]{1,128}: not found/.test(
    error,
  );
}

/** The images that the pod's kubelet has not found in their registry. */
export function missingImages({ containers }: PodFacts): readonly string[] {
  return containers
    .filter(({ state }) => state.kind === "waiting" && isImageNotFound(state.message ?? ""))
    .map(({ image }) => image);
}
