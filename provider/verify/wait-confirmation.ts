/** When a condition that passes counts as met. Times are in milliseconds. */
export interface ConfirmationOptions<T> {
  /** Required passes in a row. Default: 1. */
  readonly consecutivePasses?: number;
  /** Delay between consecutive passes. Default: `intervalMs`. */
  readonly passIntervalMs?: number;
  /** Passes count as consecutive only while this key, such as the etcd leader, stays the same. */
  readonly sameIn?: (value: T) => string;
  /**
   * When the condition passed before this wait, if it did. That counts as a pass before the first poll, so that the
   * delay between the two runs during other work.
   */
  readonly passedAt?: (value: T) => number | undefined;
}

export interface Pass<T> {
  readonly kind: "passed";
  readonly value: T;
  /** A source that is known to lag behind has not agreed yet. The poll counts as a pass, but not as the last one. */
  readonly lagging?: string;
  /** The condition is known to have held for long enough, so no further pass is needed. */
  readonly isSteady?: boolean | undefined;
}

/** Counts consecutive passes. */
export class Confirmation<T> {
  private passes = 0;
  private key: string | undefined;
  private isFirstPoll = true;

  constructor(private readonly options: ConfirmationOptions<T> & { readonly intervalMs: number }) {}

  recordMiss(): void {
    this.isFirstPoll = false;
    this.passes = 0;
  }

  /** Returns the delay until the poll that must confirm this pass, or undefined if none is needed. */
  recordPass({ value, isSteady = false }: Pass<T>, polledAt: number): number | undefined {
    const {
      intervalMs,
      passIntervalMs = intervalMs,
      consecutivePasses = 1,
      sameIn,
      passedAt,
    } = this.options;
    const key = sameIn?.(value);
    this.passes = key === this.key ? this.passes + 1 : 1;
    this.key = key;
    const earlierPassAt = this.isFirstPoll ? passedAt?.(value) : undefined;
    this.isFirstPoll = false;

    if (isSteady || this.passes >= consecutivePasses) return undefined;
    const elapsedMs = earlierPassAt === undefined ? 0 : polledAt - earlierPassAt;
    const delayMs = Math.max(1, passIntervalMs) - elapsedMs;
    return delayMs > 0 ? delayMs : undefined;
  }
}
