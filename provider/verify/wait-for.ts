import type { Message } from "../errors/message";
import { render } from "../errors/render";
import { UpgradeError, hasCode } from "../errors/upgrade-error";
import { type Clock, PortError, type Ports, type Reporter } from "../ports";
import { startWait } from "../model/progress-event";
import { Confirmation, type ConfirmationOptions, type Pass } from "./wait-confirmation";
import { type DeadlineOptions, WaitDeadline } from "./wait-deadline";
import { Pacing, type PacingOptions } from "./wait-pacing";
import { createStatusReporter } from "./wait-status";

/** A condition to wait for. */
export interface Wait<T> extends DeadlineOptions, ConfirmationOptions<T>, PacingOptions {
  /** The node that the wait concerns. Its name prefixes each status line. */
  readonly node?: string;
  /** What is waited for, such as `the node to be Ready`. */
  readonly what: string;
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
  | Pass<T>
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
  const report = createStatusReporter(ports, wait, clock.now());
  const deadline = new WaitDeadline(clock, wait);
  const confirmation = new Confirmation(wait);
  const pacing = new Pacing(clock, wait);
  for (;;) {
    const interruption = wait.interruption?.();
    if (interruption !== undefined) throw interruption;
    // The poll's start counts: one that spanned the deadline, as when this machine was suspended, may be stale.
    const polledAt = clock.now();
    const isOver = (): boolean => deadline.hasPassed(polledAt) && !deadline.tryExtend();
    pacing.beforePoll();
    const result = await pollOnce(wait);
    if (result.kind === "failed") throw result.error;

    if (result.kind === "waiting") {
      confirmation.recordMiss();
      report(result.reason);
      if (result.missing !== undefined) deadline.recordMissing(result.missing);
      if (isOver()) return timedOut(result.reason, result.remedy);
      await pacing.afterMiss(deadline);
      continue;
    }

    const confirmInMs = confirmation.recordPass(result, polledAt);
    if (confirmInMs === undefined && result.lagging === undefined) return result;
    if (result.lagging !== undefined) report(result.lagging);
    if (isOver()) return timedOut(result.lagging ?? "passed once; confirming");
    await (confirmInMs === undefined
      ? pacing.whileLagging()
      : pacing.beforeConfirming(confirmInMs));
  }
}

async function pollOnce<T>(wait: Wait<T>): Promise<PollResult<T>> {
  try {
    return await wait.poll();
  } catch (error) {
    return asWaiting(error);
  }
}

function timedOut(lastReason: string, remedy: Message = ""): WaitResult<never> {
  return { kind: "timed-out", lastReason, remedy };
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

export const retryTimeoutMs = 120_000;
const retryIntervalMs = 5_000;

interface RetriedRequest<T> extends Partial<
  Pick<Wait<T>, "node" | "deadlineMs" | "intervalMs" | "interruption">
> {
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
