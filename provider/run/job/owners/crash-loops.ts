/** Kubernetes evicts the pods of a node that has not been Ready for five minutes. A rollback must come before that. */
export const failedComponentMs = 120_000;

/** Shorter than the first backoff of a container, and no multiple of the 5 s after which Talos restarts a service. */
const probeIntervalMs = 7_000;

/** A series of exits, by the run's clock. */
export interface CrashLoop {
  readonly since: number;
  readonly lastSeen: number;
  /** An exit from this time on is a definite failure. */
  readonly deadline: number;
}

/** The loop after another exit was seen. */
export function extendLoop(
  known: CrashLoop | undefined,
  now: number,
  isExcused: boolean,
): CrashLoop {
  if (known === undefined || now - known.lastSeen > failedComponentMs)
    return { since: now, lastSeen: now, deadline: now + failedComponentMs };
  // The kubelet's backoff doubles, so the next start may take as long as the loop has lasted.
  const backoffMs = now - known.since;
  const deadline = isExcused ? now + backoffMs + failedComponentMs : known.deadline;
  return { ...known, lastSeen: now, deadline };
}

/**
 * The exits of kubelets and control-plane components since the job's last change, by a name such as `kubelet on worker-1`.
 *
 * Stored: nothing. They only end a wait early, whose deadline gives the same result.
 */
export class CrashLoops {
  readonly #loops = new Map<string, CrashLoop>();
  #probedAt = -Infinity;
  #changes = 0;

  isProbeDue(now: number): boolean {
    return now - this.#probedAt >= probeIntervalMs;
  }

  /** `changes` counts the job's changes. Components exit during any reboot or restart, so the exits of two are no loop. */
  startProbe(now: number, changes: number): void {
    this.#probedAt = now;
    if (this.#changes !== changes) this.#loops.clear();
    this.#changes = changes;
  }

  noteExit(name: string, now: number, isExcused: boolean): CrashLoop {
    const loop = extendLoop(this.#loops.get(name), now, isExcused);
    this.#loops.set(name, loop);
    return loop;
  }

  /** It may be between two exits by now. */
  hasFailed(name: string): boolean {
    const loop = this.#loops.get(name);
    return loop !== undefined && loop.lastSeen >= loop.deadline;
  }
}
