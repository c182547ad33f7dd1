import type { Clock } from "../ports";
import type { WaitDeadline } from "./wait-deadline";

/** Each poll costs an API call. */
const minPauseMs = 250;
const shareOfElapsed = 0.1;
const lagPollMs = 1_000;

/** What happens between two polls. Times are in milliseconds. */
export interface PacingOptions {
  /** Maximum delay between polls. The first delays are shorter. */
  readonly intervalMs: number;
  /** Runs after each poll that does not pass, unless the deadline is reached. */
  readonly whileWaiting?: (() => Promise<void>) | undefined;
  /** Runs during the delay after a pass that still needs confirming. */
  readonly whileConfirming?: (() => Promise<void>) | undefined;
  /** Cuts the current delay short when it resolves. Must not reject. */
  readonly wakeUp?: Promise<void>;
  /**
   * Called before each poll. If it returns a promise, the next poll follows that event or else `intervalMs`, and the
   * first delays are not shorter. Must not reject.
   */
  readonly nextEvent?: () => Promise<void> | undefined;
}

export class Pacing {
  private readonly startedAt: number;
  /** Undefined once it has resolved, so that it shortens only one delay. */
  private wakeUp: Promise<void> | undefined;
  private nextEvent: Promise<void> | undefined;

  constructor(
    private readonly clock: Clock,
    private readonly options: PacingOptions,
  ) {
    this.startedAt = clock.now();
    this.wakeUp = options.wakeUp?.then(() => {
      this.wakeUp = undefined;
    });
  }

  /** Subscribes before the poll, so that an event during it is not lost. */
  beforePoll(): void {
    this.nextEvent = this.options.nextEvent?.();
  }

  async afterMiss(deadline: WaitDeadline): Promise<void> {
    const { clock, options, nextEvent } = this;
    await options.whileWaiting?.();
    const maxMs = Math.min(options.intervalMs, deadline.remainingMs());
    if (nextEvent !== undefined) {
      // Events come in bursts, so the minimum delay still applies.
      await Promise.race([clock.sleep(maxMs), Promise.all([nextEvent, clock.sleep(minPauseMs)])]);
      return;
    }
    const pause = clock.sleep(adaptivePause(clock.now() - this.startedAt, maxMs));
    await (this.wakeUp === undefined ? pause : Promise.race([pause, this.wakeUp]));
  }

  async beforeConfirming(delayMs: number): Promise<void> {
    await Promise.all([this.clock.sleep(delayMs), this.options.whileConfirming?.()]);
  }

  whileLagging(): Promise<void> {
    return this.clock.sleep(lagPollMs);
  }
}

/** The delay before the next poll: a tenth of the elapsed time, within bounds. */
export function adaptivePause(elapsedMs: number, maxMs: number): number {
  return Math.min(maxMs, Math.max(minPauseMs, Math.round(elapsedMs * shareOfElapsed)));
}
