import type { ErrorCode } from "../errors/catalogue";
import { redact } from "../errors/redact";
import { UpgradeError } from "../errors/upgrade-error";
import { type Clock, PortError, type Ports, type Reporter } from "../ports";
import { describeDuration } from "../model/text";

const heartbeatMs = 30_000;
const longestAnswer = 200;

/** One thing to wait for. Times are in milliseconds. */
export interface Wait<T> {
  /** The node it is about; its name begins each line. */
  readonly node?: string;
  /** What is waited for, such as `the node to be Ready`. */
  readonly what: string;
  /** Longest time from now, or from the last progress that a look told; the last look happens when it is over. */
  readonly deadlineMs: number;
  /** Longest pause between two looks; the first ones are shorter. */
  readonly intervalMs: number;
  /** So many looks in a row must pass; 1 by default. */
  readonly consecutivePasses?: number;
  /** Pause between two of them; `intervalMs` by default. */
  readonly passIntervalMs?: number;
  /** What must be the same in passes that count as in a row, such as who leads; by default nothing. */
  readonly sameIn?: (value: T) => string;
  /** When it resolves, the pause before the next look ends. Must not reject. */
  readonly wakeUp?: Promise<void>;
  /** Asked before each look; an error that it gives ends the wait. By default nothing does. */
  readonly interruption?: () => UpgradeError | undefined;
  /**
   * Looks once. An error of a port or of the observation counts as not yet, since a cluster that is being
   * changed does not always answer; LEASE_LOST, NODE_LEFT_KUBERNETES and any other error end the wait.
   */
  readonly look: () => Promise<Look<T>>;
}

/** What one look at the cluster gave. */
export type Look<T> =
  | { readonly kind: "passed"; readonly value: T }
  /** Not yet; the reason is told to the user. */
  | {
      readonly kind: "waiting";
      readonly reason: string;
      /** What to do about it, in whole sentences. */
      readonly remedy?: string;
      /** How many things are missing. When they are fewer than in all looks before, the wait's deadline begins anew. */
      readonly missing?: number;
    }
  /** It will never be: waiting on is of no use. */
  | { readonly kind: "hopeless"; readonly error: UpgradeError };

export type WaitResult<T> =
  | { readonly kind: "passed"; readonly value: T }
  | {
      readonly kind: "timed-out";
      readonly lastAnswer: string;
      /** What to do about it; empty where the last look did not know. */
      readonly remedy: string;
    };

/**
 * The one way in which this package waits: looks until so many looks in a row pass or time is over, and tells
 * on each change, and every 30 s, what it waits for and what the last answer was.
 *
 * @throws UpgradeError of a hopeless look or an interruption, LEASE_LOST and NODE_LEFT_KUBERNETES.
 */
export async function waitFor<T>(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  wait: Wait<T>,
): Promise<WaitResult<T>> {
  const endWait = ports.reporter.waits?.(wait);
  try {
    return await poll(ports, wait);
  } finally {
    endWait?.();
  }
}

async function poll<T>(
  ports: Pick<Ports, "clock" | "reporter">,
  wait: Wait<T>,
): Promise<WaitResult<T>> {
  const { clock } = ports;
  const started = clock.now();
  const tell = createTeller(ports, wait, started);
  const count = passCounter(wait);
  const hasProgressed = progressWatch();
  let deadline = started + wait.deadlineMs;
  const pause = pauser(clock, wait.wakeUp);
  for (;;) {
    const interruption = wait.interruption?.();
    if (interruption !== undefined) throw interruption;
    const lookedAt = clock.now();
    const answer = await lookOnce(wait.look);
    if (answer.kind === "hopeless") throw answer.error;
    const passes = count(answer);
    if (answer.kind === "passed" && passes >= (wait.consecutivePasses ?? 1)) return answer;
    const lastAnswer = answer.kind === "waiting" ? answer.reason : "passed once; confirming";
    if (answer.kind === "waiting") tell(lastAnswer);
    if (hasProgressed(answer)) deadline = clock.now() + wait.deadlineMs;
    // One that took longer than the deadline, as when this machine slept, has not seen how things are now.
    if (lookedAt >= deadline) {
      const { remedy = "" } = answer.kind === "waiting" ? answer : {};
      return { kind: "timed-out", lastAnswer, remedy };
    }
    const elapsed = clock.now() - started;
    const left = Math.max(0, deadline - clock.now());
    if (passes > 0) await clock.sleep(wait.passIntervalMs ?? wait.intervalMs);
    if (passes === 0) await pause(Math.min(adaptivePause(elapsed, wait.intervalMs), left));
  }
}

/** Counts the passes in a row; one that differs from the pass before it is the first of a new row. */
function passCounter<T>({ sameIn }: Pick<Wait<T>, "sameIn">): (answer: Look<T>) => number {
  let passes = 0;
  let seen: string | undefined;
  return (answer) => {
    if (answer.kind !== "passed") return (passes = 0);
    const now = sameIn?.(answer.value);
    passes = now === seen ? passes + 1 : 1;
    seen = now;
    return passes;
  };
}

/** Whether fewer things are missing than in all answers before; the first one is no progress. */
function progressWatch(): (answer: Look<unknown>) => boolean {
  let fewest: number | undefined;
  return (answer) => {
    if (answer.kind !== "waiting" || answer.missing === undefined) return false;
    const before = fewest ?? answer.missing;
    fewest = Math.min(before, answer.missing);
    return answer.missing < before;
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

async function lookOnce<T>(look: Wait<T>["look"]): Promise<Look<T>> {
  try {
    return await look();
  } catch (error) {
    if (!(error instanceof PortError) && !(error instanceof UpgradeError)) throw error;
    if (isForGood(error)) throw error;
    return { kind: "waiting", reason: reasonOf(error) };
  }
}

/** No look changes that. */
const forGood: readonly ErrorCode[] = ["LEASE_LOST", "NODE_LEFT_KUBERNETES"];

function isForGood(error: Error): boolean {
  return error instanceof UpgradeError && forGood.includes(error.code);
}

/** Why it failed: the second line of our own errors says so, and ports have one line only. */
export function reasonOf(error: Error): string {
  const [title, why] = error.message.split("\n");
  return why?.replace(/^Why: /, "") ?? title ?? error.message;
}

function createTeller(
  ports: { readonly clock: Clock; readonly reporter: Reporter },
  wait: { readonly node?: string; readonly what: string },
  started: number,
): (answer: string) => void {
  const subject = wait.node === undefined ? "" : `${wait.node}: `;
  let told: string | undefined;
  let toldAt = started;
  return (answer) => {
    const now = ports.clock.now();
    if (answer !== told) {
      ports.reporter.status(`${subject}waiting for ${wait.what}: ${shorten(answer)}`);
    } else if (now - toldAt >= heartbeatMs) {
      const since = describeDuration(now - started);
      ports.reporter.status(
        `${subject}still waiting for ${wait.what} (${since}): ${shorten(answer)}`,
      );
    } else {
      return;
    }
    told = answer;
    toldAt = now;
  };
}

// A line must fit a row of the terminal; the error at the end says everything.
function shorten(whole: string): string {
  // Before it is cut: half a secret would not be known for one.
  const answer = redact(whole);
  return answer.length <= longestAnswer ? answer : `${answer.slice(0, longestAnswer)}…`;
}

/** A look costs the cluster a call. */
const shortestMs = 250;

const share = 0.1;

/** How long to wait until the next look: a tenth of what has been waited so far, in milliseconds. */
export function adaptivePause(elapsedMs: number, longestMs: number): number {
  return Math.min(longestMs, Math.max(shortestMs, Math.round(elapsedMs * share)));
}

const answerMs = 120_000;
const askAgainMs = 5_000;

/**
 * Asks until an answer comes, for two minutes: an API server that is just being replaced does not answer each call.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, and what no further call would change: LEASE_LOST and NODE_LEFT_KUBERNETES.
 */
export async function withRetry<T>(
  ports: Pick<Ports, "clock" | "reporter">,
  { node, what, ask }: { node: string; what: string; ask: () => Promise<T> },
): Promise<T> {
  const result = await waitFor(ports, {
    node,
    what,
    deadlineMs: answerMs,
    intervalMs: askAgainMs,
    look: async () => ({ kind: "passed", value: await ask() }),
  });
  if (result.kind === "passed") return result.value;
  const reason = `${node}: waited for ${what}: ${result.lastAnswer}`;
  throw new UpgradeError("CLUSTER_CALL_FAILED", {
    values: { reason },
    cause: new PortError({ kind: "unreachable", message: reason }),
  });
}
