import { getOrCreate } from "../../../model/memoize";
import { type PodFacts, restartCount } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";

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
  /** The restart count that the run's reboots account for. */
  readonly expectedRestarts: number;
  /** When its kubelet was changed, and its restart count then. */
  readonly newKubelet?: { readonly at: number; readonly restarts: number };
}

/**
 * The readiness and the restarts of each pod since this job first saw it. `now` is always the run's clock.
 *
 * Stored: nothing. The next job starts from each pod's status, and gives a failing pod its whole deadline again.
 */
export class PodHistories {
  #byUid = new Map<string, PodHistory>();
  /** The templates of which a pod has restarted. */
  readonly #restarted = new Set<string>();
  /** When the watch first showed each pod with a symptom, by UID. */
  readonly #suspectSince = new Map<string, number>();

  of(pod: PodFacts, now: number): PodHistory {
    const known = this.#byUid.get(pod.uid);
    const current = { isReady: pod.ready, restarts: restartCount(pod), since: now };
    if (known === undefined) return { ...current, verifiedRestarts: 0, expectedRestarts: 0 };
    if (known.restarts !== current.restarts) return { ...known, ...current, wasReadyMs: undefined };
    if (known.isReady === current.isReady) return known;
    const wasReadyMs = known.isReady ? current.since - known.since : undefined;
    return { ...known, ...current, wasReadyMs };
  }

  /** Call with all active pods. Those of a node in flight keep their history from before its change. */
  track(pods: readonly PodFacts[], now: number, inFlight: ReadonlySet<string>): void {
    const next = new Map<string, PodHistory>();
    for (const pod of pods) {
      const known = this.#byUid.get(pod.uid);
      const history = inFlight.has(pod.node) ? known : this.of(pod, now);
      if (restartCount(pod) > (known?.restarts ?? Infinity)) this.#restarted.add(templateKey(pod));
      if (history !== undefined && pod.node !== "") next.set(pod.uid, history);
    }
    this.#byUid = next;
  }

  /** Whether any pod of this one's template has restarted. */
  hasTemplateRestarted(pod: PodFacts): boolean {
    return this.#restarted.has(templateKey(pod));
  }

  /** Takes the pod's state at the verification of its node as the start of its history. */
  noteReboot(pod: PodFacts, now: number): void {
    const before = this.#byUid.get(pod.uid);
    const restarts = restartCount(pod);
    const explained = before === undefined ? 0 : before.restarts + pod.containers.length;
    const expectedRestarts = Math.min(restarts, explained);
    this.#byUid.set(pod.uid, {
      isReady: pod.ready,
      restarts,
      since: now,
      verifiedRestarts: restarts,
      expectedRestarts,
    });
  }

  /** A new kubelet explains no restart, and the control plane may have caused earlier ones. */
  noteNewKubelet(pod: PodFacts, now: number): void {
    const newKubelet = { at: now, restarts: restartCount(pod) };
    this.#byUid.set(pod.uid, { ...this.of(pod, now), since: now, newKubelet });
  }

  /** Takes all restarts of the pod so far as caused by the run. */
  acceptRestarts(pod: PodFacts, now: number): void {
    const restarts = restartCount(pod);
    this.#byUid.set(pod.uid, {
      ...this.of(pod, now),
      verifiedRestarts: restarts,
      expectedRestarts: restarts,
    });
  }

  /** Like `acceptRestarts`, but the restarts so far still count towards a crash loop. */
  expectRestarts(pod: PodFacts, now: number): void {
    this.#byUid.set(pod.uid, { ...this.of(pod, now), expectedRestarts: restartCount(pod) });
  }

  /** How long ago this was first called for the pod. */
  suspectedMs({ uid }: PodFacts, now: number): number {
    return now - getOrCreate(this.#suspectSince, uid, () => now);
  }
}
