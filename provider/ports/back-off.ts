import type { Clock } from "../ports";

/** A server's Retry-After is followed only this far. */
const maxRetryAfterMs = 5_000;

/** Waits for the next delay, or longer if a server has requested that. Returns false at once if no delay is left. */
export type BackOff = (retryAfterSeconds?: number) => Promise<boolean>;

/** The delays between the attempts of one request. */
export function backOff(clock: Pick<Clock, "sleep">, delaysMs: readonly number[]): BackOff {
  const remaining = [...delaysMs];
  return async (retryAfterSeconds = 0) => {
    const delayMs = remaining.shift();
    if (delayMs === undefined) return false;
    await clock.sleep(Math.max(delayMs, Math.min(retryAfterSeconds * 1000, maxRetryAfterMs)));
    return true;
  };
}

interface RetryPolicy {
  readonly delaysMs: readonly number[];
  readonly isTransient: (error: unknown) => boolean;
  /** The delay that the server has requested. Default: none. */
  readonly retryAfterSeconds?: (error: unknown) => number | undefined;
}

/** Repeats a request after each delay while it fails transiently, and throws its last error. */
export async function retryTransient<Result>(
  clock: Pick<Clock, "sleep">,
  { delaysMs, isTransient, retryAfterSeconds }: RetryPolicy,
  request: () => Promise<Result> | Result,
): Promise<Result> {
  const wait = backOff(clock, delaysMs);
  for (;;) {
    try {
      return await request();
    } catch (error) {
      if (!isTransient(error) || !(await wait(retryAfterSeconds?.(error)))) throw error;
    }
  }
}
