import type { Clock } from "../ports";

/** When a wait gives up. Times are in milliseconds. */
export interface DeadlineOptions {
  /** Timeout, counted from the start or from the last progress. One final poll runs after it has passed. */
  readonly deadlineMs: number;
  /** Called at the deadline. Returns how much longer to wait, or 0. */
  readonly extension?: () => number;
}

export class WaitDeadline {
  private endsAt: number;
  private fewestMissing: number | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly options: DeadlineOptions,
  ) {
    this.endsAt = clock.now() + options.deadlineMs;
  }

  /** A new minimum of missing items is progress, and restarts the timeout. The first count is not. */
  recordMissing(missing: number): void {
    const fewest = this.fewestMissing ?? missing;
    if (missing < fewest) this.endsAt = this.clock.now() + this.options.deadlineMs;
    this.fewestMissing = Math.min(fewest, missing);
  }

  /** No more than the timeout itself. Returns whether that has moved the deadline. */
  leaveAtLeast(ms: number): boolean {
    const earlier = this.endsAt;
    this.endsAt = Math.max(earlier, this.clock.now() + Math.min(ms, this.options.deadlineMs));
    return this.endsAt > earlier;
  }

  hasPassed(at: number): boolean {
    return at >= this.endsAt;
  }

  /** Returns false if the caller grants no more time. */
  tryExtend(): boolean {
    const extensionMs = this.options.extension?.() ?? 0;
    if (extensionMs > 0) this.endsAt = this.clock.now() + extensionMs;
    return extensionMs > 0;
  }

  remainingMs(): number {
    return Math.max(0, this.endsAt - this.clock.now());
  }
}
