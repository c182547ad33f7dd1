import type { Message } from "../errors/message";
import { render } from "../errors/render";
import { UpgradeError, hasCode } from "../errors/upgrade-error";
import { PortError, type Ports, isPortError } from "../ports";
import { startWait, type WaitSubject } from "../model/progress-event";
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
   * The wait is for something to respond, such as a node that boots. Silence at the deadline is then a timeout. In any other
   * wait it shows nothing about the condition, and ends the wait with CLUSTER_CALL_FAILED.
   */
  readonly awaitsResponse?: true;
  /**
   * Checks the condition once. A request without a response counts as `no-answer`, and any other PortError or UpgradeError
   * as "not yet". LEASE_LOST, NODE_LEFT_KUBERNETES and errors of any other type end the wait.
   */
  readonly poll: () => Promise<PollResult<T> | NoAnswer>;
}

/** The result of one poll. */
export type PollResult<T> =
  | Pass<T>
  | (Waiting & {
      /** How many items are missing. A new minimum counts as progress and restarts the deadline. */
      readonly missing?: number;
    })
  | Failed;

/** A request got no response, so the condition neither holds nor fails. */
export interface NoAnswer {
  readonly kind: "no-answer";
  readonly reason: string;
}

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
 * @throws UpgradeError from a failed poll or an interruption; CLUSTER_CALL_FAILED, LEASE_LOST, NODE_LEFT_KUBERNETES.
 */
export async function waitFor<T>(ports: WaitPorts, wait: Wait<T>): Promise<WaitResult<T>> {
  const endWait = startWait(ports.reporter, wait);
  try {
    return await pollUntilDone(ports, wait);
  } finally {
    endWait();
  }
}

type WaitPorts = Pick<Ports, "clock" | "reporter" | "connection">;

interface ProblemWait extends Omit<Wait<undefined>, "poll"> {
  /** A clause that says why the wait goes on; undefined once it is over. It may throw as `poll` does. */
  readonly findProblem: () => Promise<string | undefined>;
}

/** `waitFor` without a result. Returns the problem that is left at the deadline, if any. */
export async function waitUntilResolved(
  ports: WaitPorts,
  { findProblem, ...wait }: ProblemWait,
): Promise<string | undefined> {
  const result = await waitFor(ports, {
    ...wait,
    poll: async (): Promise<PollResult<undefined>> => {
      const reason = await findProblem();
      return reason === undefined
        ? { kind: "passed", value: undefined }
        : { kind: "waiting", reason };
    },
  });
  return result.kind === "passed" ? undefined : result.lastReason;
}

/** What a wait gets at least after an outage, in which its polls may have failed for that reason alone. */
const afterOutageMs = 60_000;
/** Control-plane nodes that keep rebooting would otherwise extend a wait forever. */
const maxOutageExtensions = 10;

async function pollUntilDone<T>(ports: WaitPorts, wait: Wait<T>): Promise<WaitResult<T>> {
  const { clock, connection } = ports;
  const report = createStatusReporter(ports, wait, clock.now());
  const deadline = new WaitDeadline(clock, wait);
  const confirmation = new Confirmation(wait);
  const pacing = new Pacing(clock, wait);
  let outages = connection?.outages();
  let extensions = 0;
  const isOver = async (polledAt: number): Promise<boolean> => {
    // A poll can fail without a request to the cluster, as the user's health checks do while this machine is offline.
    if (deadline.hasPassed(polledAt)) await connection?.confirm();
    if (connection?.outages() !== outages && deadline.leaveAtLeast(afterOutageMs)) extensions += 1;
    if (extensions > maxOutageExtensions)
      throw unansweredError(wait, "the cluster stops responding again and again");
    outages = connection?.outages();
    return deadline.hasPassed(polledAt) && !deadline.tryExtend();
  };
  for (;;) {
    const interruption = wait.interruption?.();
    if (interruption !== undefined) throw interruption;
    // The poll's start counts: one that spanned the deadline, as when this machine was suspended, may be stale.
    const polledAt = clock.now();
    pacing.beforePoll();
    const result = await pollOnce(wait);
    if (result.kind === "failed") throw result.error;

    if (result.kind !== "passed") {
      confirmation.recordMiss();
      report(result.reason);
      if (result.kind === "waiting" && result.missing !== undefined)
        deadline.recordMissing(result.missing);
      if (await isOver(polledAt)) return endWithout(wait, result);
      await pacing.afterMiss(deadline);
      continue;
    }

    const confirmInMs = confirmation.recordPass(result, polledAt);
    if (confirmInMs === undefined && result.lagging === undefined) return result;
    if (result.lagging !== undefined) report(result.lagging);
    if (await isOver(polledAt)) return timedOut(result.lagging ?? "passed once; confirming");
    await (confirmInMs === undefined
      ? pacing.whileLagging()
      : pacing.beforeConfirming(confirmInMs));
  }
}

async function pollOnce<T>(wait: Wait<T>): Promise<PollResult<T> | NoAnswer> {
  try {
    return await wait.poll();
  } catch (error) {
    const waiting = asWaiting(error);
    return isNoAnswer(error) ? { kind: "no-answer", reason: waiting.reason } : waiting;
  }
}

function isNoAnswer(error: unknown): boolean {
  return isPortError(error, "unreachable") || hasCode(error, "CLUSTER_UNREACHABLE");
}

function endWithout<T>(wait: Wait<T>, last: Waiting | NoAnswer): WaitResult<never> {
  if (last.kind === "waiting") return timedOut(last.reason, last.remedy);
  if (wait.awaitsResponse) return timedOut(last.reason);
  throw unansweredError(wait, last.reason);
}

function unansweredError({ node = "cluster", what }: WaitSubject, reason: string): UpgradeError {
  return callFailedError(`${node}: waited for ${what}: ${reason}`);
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
  ports: WaitPorts,
  { request, error, ...wait }: RetriedRequest<T>,
): Promise<T> {
  const result = await waitFor(ports, {
    deadlineMs: retryTimeoutMs,
    intervalMs: retryIntervalMs,
    awaitsResponse: true,
    ...wait,
    poll: async () => ({ kind: "passed", value: await request() }),
  });
  if (result.kind === "passed") return result.value;
  if (error !== undefined) throw error(result.lastReason);
  throw unansweredError(wait, result.lastReason);
}

export function callFailedError(reason: string): UpgradeError {
  return new UpgradeError("CLUSTER_CALL_FAILED", {
    values: { reason },
    cause: new PortError({ kind: "unreachable", message: reason }),
  });
}
