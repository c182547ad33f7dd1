import type { Message } from "../errors/message";
import { render } from "../errors/render";
import { redact } from "../errors/redact";
import { UpgradeError, hasCode } from "../errors/upgrade-error";
import { type Clock, PortError, type Ports, type Reporter } from "../ports";
import { type WaitSubject, startWait } from "../model/progress-event";

const heartbeatMs = 30_000;
const lagPollMs = 1_000;
const maxReasonLength = 200;

/** A condition to wait for. Times are in milliseconds. */
export interface Wait<T> {
  /** The node that the wait concerns. Its name prefixes each status line. */
  readonly node?: string;
  /** What is waited for, such as `the node to be Ready`. */
  readonly what: string;
  /** Timeout, counted from the start or from the last progress. One final poll runs after it has passed. */
  readonly deadlineMs: number;
  /** Called at the deadline. Returns how much longer to wait, or 0. */
  readonly extension?: () => number;
  /** Maximum delay between polls. The first delays are shorter. */
  readonly intervalMs: number;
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
  /** Called before each poll. Returns an error to cancel the wait. */
  readonly interruption?: () => UpgradeError | undefined;
  /**
   * Checks the condition once. A PortError or UpgradeError counts as "not yet", since a cluster is not always reachable
   * during an upgrade. LEASE_LOST, NODE_LEFT_KUBERNETES and errors of any other type end the wait.
   */
  readonly poll: () => Promise<PollResult<T>>;
}

/** The result of one poll. */
export type PollResult<T> =
  | {
      readonly kind: "passed";
      readonly value: T;
      /** A source that is known to lag behind has not agreed yet. The poll counts as a pass, but not as the last one. */
      readonly lagging?: string;
      /** The condition is known to have held for long enough, so no further pass is needed. */
      readonly isSteady?: boolean | undefined;
    }
  | (Waiting & {
      /** How many items are missing. A new minimum counts as progress and restarts the deadline. */
      readonly missing?: number;
    })
  | Failed;

/** Not yet. The reason is shown to the user. */
export interface Waiting {
  readonly kind: "waiting";
  readonly reason: string;
  /** What to do about it, in full sentences. */
  readonly remedy?: Message;
}

/** The condition can never be met, so the wait ends with this error. */
export interface Failed {
  readonly kind: "failed";
  readonly error: UpgradeError;
}

export type WaitResult<T> =
  | { readonly kind: "passed"; readonly value: T }
  | {
      readonly kind: "timed-out";
      readonly lastReason: string;
      /** What to do about it; empty if the last poll had no advice. */
      readonly remedy: Message;
    };

/**
 * Polls until enough consecutive polls pass or the deadline is reached. Reports what it is waiting for and why,
 * whenever the reason changes and every 30 s.
 *
 * @throws UpgradeError from a failed poll or an interruption; LEASE_LOST, NODE_LEFT_KUBERNETES.
 */
export async function waitFor<T>(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  wait: Wait<T>,
): Promise<WaitResult<T>> {
  const endWait = startWait(ports.reporter, wait);
  try {
    return await pollUntilDone(ports, wait);
  } finally {
    endWait();
  }
}

async function pollUntilDone<T>(
  ports: Pick<Ports, "clock" | "reporter">,
  wait: Wait<T>,
): Promise<WaitResult<T>> {
  const { clock } = ports;
  const started = clock.now();
  const report = createStatusReporter(ports, wait, started);
  const count = passCounter(wait);
  const hasProgressed = progressWatch();
  let deadline = started + wait.deadlineMs;
  const pollOnce = async () => wait.poll();
  const pause = pauser(clock, wait.wakeUp);
  for (let isFirst = true; ; isFirst = false) {
    const interruption = wait.interruption?.();
    if (interruption !== undefined) throw interruption;
    const polledAt = clock.now();
    const event = wait.nextEvent?.();
    const result: PollResult<T> = await pollOnce().catch(asWaiting);
    if (result.kind === "failed") throw result.error;
    const passes = count(result);
    const passDelayMs = delayAfterPass(wait, isFirst ? result : undefined, polledAt);
    const isSteady = result.kind === "passed" && result.isSteady === true;
    const isConfirmed = isSteady || passes >= (wait.consecutivePasses ?? 1) || passDelayMs <= 0;
    const reason = result.kind === "waiting" ? result.reason : result.lagging;
    if (reason !== undefined) report(reason);
    else if (result.kind === "passed" && isConfirmed) return result;
    const lastReason = reason ?? "passed once; confirming";
    if (hasProgressed(result)) deadline = clock.now() + wait.deadlineMs;
    // Compare the poll's start: one that spanned the deadline, as when this machine was suspended, may be stale.
    const extensionMs = polledAt >= deadline ? (wait.extension?.() ?? 0) : 0;
    if (extensionMs > 0) deadline = clock.now() + extensionMs;
    if (polledAt >= deadline) {
      const { remedy = "" } = result.kind === "waiting" ? result : {};
      return { kind: "timed-out", lastReason, remedy };
    }
    if (passes === 0) await wait.whileWaiting?.();
    const elapsed = clock.now() - started;
    const left = Math.max(0, deadline - clock.now());
    if (passes === 0 && event) await untilEvent(clock, event, Math.min(wait.intervalMs, left));
    else if (passes === 0) await pause(Math.min(adaptivePause(elapsed, wait.intervalMs), left));
    else if (isConfirmed) await clock.sleep(lagPollMs);
    else await Promise.all([clock.sleep(passDelayMs), wait.whileConfirming?.()]);
  }
}

/** The delay until the confirming poll. `first` is the result of the wait's first poll, which may follow an earlier pass. */
function delayAfterPass<T>(wait: Wait<T>, first: PollResult<T> | undefined, now: number): number {
  const delayMs = Math.max(1, wait.passIntervalMs ?? wait.intervalMs);
  const earlier = first?.kind === "passed" ? wait.passedAt?.(first.value) : undefined;
  return earlier === undefined ? delayMs : earlier + delayMs - now;
}

/** Counts consecutive passes. A pass with a different key restarts the count at 1. */
function passCounter<T>({ sameIn }: Pick<Wait<T>, "sameIn">): (result: PollResult<T>) => number {
  let passes = 0;
  let seen: string | undefined;
  return (result) => {
    if (result.kind !== "passed") return (passes = 0);
    const now = sameIn?.(result.value);
    passes = now === seen ? passes + 1 : 1;
    seen = now;
    return passes;
  };
}

/** Detects a new minimum of missing items. The first result is not progress. */
function progressWatch(): (result: PollResult<unknown>) => boolean {
  let fewest: number | undefined;
  return (result) => {
    if (result.kind !== "waiting" || result.missing === undefined) return false;
    const before = fewest ?? result.missing;
    fewest = Math.min(before, result.missing);
    return result.missing < before;
  };
}

function pauser(clock: Clock, wakeUp: Promise<void> | undefined): (ms: number) => Promise<void> {
  let isAwake = wakeUp === undefined;
  const woken = wakeUp?.then(() => {
    isAwake = true;
  });
  return (ms) =>
    isAwake || woken === undefined ? clock.sleep(ms) : Promise.race([clock.sleep(ms), woken]);
}

/** Events come in bursts, so it waits at least the minimum delay. */
async function untilEvent(clock: Clock, event: Promise<void>, maxMs: number): Promise<void> {
  await Promise.race([clock.sleep(maxMs), Promise.all([event, clock.sleep(minPauseMs)])]);
}

/** A failed request counts as "not yet". Rethrows any other error. */
export function asWaiting(error: unknown): Waiting {
  if (!(error instanceof PortError) && !(error instanceof UpgradeError)) throw error;
  // Retrying cannot resolve these.
  if (hasCode(error, "LEASE_LOST", "NODE_LEFT_KUBERNETES")) throw error;
  return { kind: "waiting", reason: firstLineOf(error) };
}

/** The cause of an error, in one line. */
export function firstLineOf(error: Error): string {
  const text = error instanceof UpgradeError ? render(error.explanation) : error.message;
  return text.trim().split("\n", 1)[0] ?? "";
}

/** Reports a reason when it changes, and every 30 s. */
export function createStatusReporter(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  wait: WaitSubject,
  started: number,
): (reason: string) => void {
  let lastReported: string | undefined;
  let reportedAt = started;
  return (reason) => {
    const now = ports.clock.now();
    if (reason !== lastReported) {
      ports.reporter.emit({ kind: "waiting", wait, reason: shorten(reason) });
    } else if (now - reportedAt >= heartbeatMs) {
      ports.reporter.emit({
        kind: "waiting",
        wait,
        reason: shorten(reason),
        elapsedMs: now - started,
      });
    } else {
      return;
    }
    lastReported = reason;
    reportedAt = now;
  };
}

// A status line must fit a terminal row. The final error has the full text.
function shorten(text: string): string {
  // Redact first, because a truncated secret would not be recognized.
  const reason = redact(text);
  return reason.length <= maxReasonLength ? reason : `${reason.slice(0, maxReasonLength)}…`;
}

/** Each poll costs an API call. */
const minPauseMs = 250;

const share = 0.1;

/** The delay before the next poll: a tenth of the elapsed time, within bounds. */
export function adaptivePause(elapsedMs: number, maxMs: number): number {
  return Math.min(maxMs, Math.max(minPauseMs, Math.round(elapsedMs * share)));
}

export const retryTimeoutMs = 120_000;
const retryIntervalMs = 5_000;

interface RetriedRequest<T> extends Partial<Pick<Wait<T>, "node" | "deadlineMs" | "intervalMs">> {
  readonly what: string;
  readonly request: () => Promise<T>;
  /** The error at the deadline. Default: CLUSTER_CALL_FAILED. */
  readonly error?: (reason: string) => UpgradeError;
}

/**
 * Retries a request, by default for up to two minutes, since an API server that is being replaced drops some calls.
 *
 * @throws UpgradeError at the deadline; LEASE_LOST and NODE_LEFT_KUBERNETES, which are not retried.
 */
export async function withRetry<T>(
  ports: Pick<Ports, "clock" | "reporter">,
  { request, error, ...wait }: RetriedRequest<T>,
): Promise<T> {
  const result = await waitFor(ports, {
    deadlineMs: retryTimeoutMs,
    intervalMs: retryIntervalMs,
    ...wait,
    poll: async () => ({ kind: "passed", value: await request() }),
  });
  if (result.kind === "passed") return result.value;
  if (error !== undefined) throw error(result.lastReason);
  throw callFailedError(`${wait.node ?? "cluster"}: waited for ${wait.what}: ${result.lastReason}`);
}

export function callFailedError(reason: string): UpgradeError {
  return new UpgradeError("CLUSTER_CALL_FAILED", {
    values: { reason },
    cause: new PortError({ kind: "unreachable", message: reason }),
  });
}
