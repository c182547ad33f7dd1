import { type Clock, timeOfDay } from "../../../ports";

/** How often `now` must be called, so that a longer gap shows that this machine has slept. */
export const tickMs = 10_000;
const maxGapMs = 60_000;

/** Measures only the time in which a run could see the cluster, so that no other time counts against a deadline. */
export class ObservedClock {
  /** How often this machine has slept. */
  sleeps = 0;
  private last: { readonly now: number; readonly timeOfDay: number };
  private sleptMs = 0;
  private pausedMs = 0;
  private pausedAt: number | undefined;

  constructor(private readonly clock: Clock) {
    this.last = { now: clock.now(), timeOfDay: timeOfDay(clock) };
  }

  now(): number {
    const awake = this.awakeTime();
    return (this.pausedAt ?? awake) - this.pausedMs;
  }

  /** Includes pauses. The monotonic clock counts a sleep on macOS, but not on Linux, where only the time of day shows it. */
  awakeTime(): number {
    const current = { now: this.clock.now(), timeOfDay: timeOfDay(this.clock) };
    const gapMs = current.now - this.last.now;
    if (gapMs > maxGapMs) this.sleptMs += gapMs;
    if (Math.max(gapMs, current.timeOfDay - this.last.timeOfDay) > maxGapMs) this.sleeps += 1;
    this.last = current;
    return current.now - this.sleptMs;
  }

  pause(): void {
    this.pausedAt ??= this.awakeTime();
  }

  resume(): void {
    if (this.pausedAt !== undefined) this.pausedMs += this.awakeTime() - this.pausedAt;
    this.pausedAt = undefined;
  }
}
