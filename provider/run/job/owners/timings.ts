import type { StepDurations } from "../../../model/state";

/** How long one change took, from its first safety check until it was verified. */
export interface Timing {
  readonly kind: keyof StepDurations;
  readonly ms: number;
}

/** How long this job's changes took. */
export class Timings {
  readonly #timings: Timing[] = [];

  get all(): readonly Timing[] {
    return this.#timings;
  }

  add(timing: Timing): void {
    this.#timings.push(timing);
  }

  /** Adds to the last change, if that is of the same kind. */
  extendLast({ kind, ms }: Timing): void {
    const last = this.#timings.at(-1);
    if (last?.kind === kind) this.#timings.splice(-1, 1, { kind, ms: last.ms + ms });
  }
}
