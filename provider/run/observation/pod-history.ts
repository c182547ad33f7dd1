import { lastStartedAt, type PodFacts, restartCount } from "../../workloads/pod";
import { perRun, type RunState } from "../run-state";
import { templateKey } from "../../workloads/workload";
import { clusterNow } from "../cluster-time";

/** What the run has seen of a pod. Times are from the run's clock, since the node's may differ. */
export interface PodHistory {
  readonly isReady: boolean;
  readonly restarts: number;
  /** When `isReady` or `restarts` last changed. */
  readonly since: number;
  /** Present if the pod has lost its readiness without a restart: how long it had been ready. */
  readonly wasReadyMs?: number | undefined;
  /** Its restart count when its node was verified. */
  readonly verifiedRestarts: number;
  /** The restart count that the reboot of its node accounts for. */
  readonly expectedRestarts: number;
  /** When its kubelet was changed, and its restart count then. */
  readonly newKubelet?: { readonly at: number; readonly restarts: number };
}

const memory = perRun(() => ({
  byUid: new Map<string, PodHistory>(),
  restarted: new Set<string>(),
}));

/** Whether the run has seen a restart of any pod of this one's template. */
export function hasTemplateRestarted(run: RunState, pod: PodFacts): boolean {
  return memory(run).restarted.has(templateKey(pod));
}

/** Call with all active pods. Those of a node in flight keep their history from before its change. */
export function trackPods(run: RunState, pods: readonly PodFacts[]): void {
  const { byUid } = memory(run);
  const next = new Map<string, PodHistory>();
  for (const pod of pods) {
    const isInFlight = run.progress.nodes.inFlight.has(pod.node);
    const history = isInFlight ? byUid.get(pod.uid) : historyOf(run, pod);
    if (restartCount(pod) > (byUid.get(pod.uid)?.restarts ?? Infinity))
      memory(run).restarted.add(templateKey(pod));
    if (history !== undefined && pod.node !== "") next.set(pod.uid, history);
  }
  memory(run).byUid = next;
}

/** Takes the pod's state at the verification of its node as the start of its history. */
export function restartHistory(run: RunState, pod: PodFacts): void {
  const { byUid } = memory(run);
  const before = byUid.get(pod.uid);
  const restarts = restartCount(pod);
  const explained = before === undefined ? 0 : before.restarts + pod.containers.length;
  byUid.set(pod.uid, {
    isReady: pod.ready,
    restarts,
    since: run.ports.clock.now(),
    verifiedRestarts: restarts,
    expectedRestarts: Math.min(restarts, explained),
  });
}

/** Like `restartHistory`, for a new kubelet. That explains no restart, and the control plane may have caused earlier ones. */
export function restartClock(run: RunState, pod: PodFacts): void {
  const newKubelet = { at: run.ports.clock.now(), restarts: restartCount(pod) };
  memory(run).byUid.set(pod.uid, { ...historyOf(run, pod), since: newKubelet.at, newKubelet });
}

/** Takes all restarts of the pod so far as caused by the run. */
export function acceptRestarts(run: RunState, pod: PodFacts): void {
  const restarts = restartCount(pod);
  memory(run).byUid.set(pod.uid, {
    ...historyOf(run, pod),
    verifiedRestarts: restarts,
    expectedRestarts: restarts,
  });
}

export function historyOf(run: RunState, pod: PodFacts): PodHistory {
  const known = memory(run).byUid.get(pod.uid);
  const current = { isReady: pod.ready, restarts: restartCount(pod), since: run.ports.clock.now() };
  if (known === undefined) return { ...current, verifiedRestarts: 0, expectedRestarts: 0 };
  if (known.restarts !== current.restarts) return { ...known, ...current, wasReadyMs: undefined };
  if (known.isReady === current.isReady) return known;
  const wasReadyMs = known.isReady ? current.since - known.since : undefined;
  return { ...known, ...current, wasReadyMs };
}

/** How long the run has seen the pod with its current readiness and restart count. */
export function unchangedMs(run: RunState, pod: PodFacts): number {
  return run.ports.clock.now() - historyOf(run, pod).since;
}

/** How long the pod has been ready without a restart, also before the run saw it. */
export function workingMs(run: RunState, pod: PodFacts): number {
  if (!pod.ready) return 0;
  const since = Math.max(lastStartedAt(pod) ?? -Infinity, pod.readyChangedAt ?? -Infinity);
  return Math.max(unchangedMs(run, pod), clusterNow(run) - since);
}
