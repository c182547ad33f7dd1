import { UpgradeError } from "../errors/upgrade-error";
import { type Clock, isPortError, PortError } from "../ports";
import { retryTransient } from "../ports/back-off";
import { wrapMethods } from "../ports/requests";
import type { FailedRead } from "./facts";

/** What a read is for. */
interface Purpose extends Pick<FailedRead, "what" | "finds"> {
  /** The node name, if the read is for one node. */
  readonly node?: string;
}

/** Runs a read. If the port fails, records the failure and returns undefined. */
export type Attempts = <Result>(
  attempt: Purpose & { readonly read: () => Promise<Result> | Result },
) => Promise<Result | undefined>;

interface Recorder {
  /** Receives the failures. */
  readonly unread: FailedRead[];
  readonly clock: Pick<Clock, "sleep">;
}

/** The adapters retry a refused connection, but not a timeout, and not for as long as an API server restarts. */
const retryDelaysMs: readonly number[] = [2_000, 10_000];

/** Whether the failure says nothing about the cluster, so that the same request may succeed later. */
function isTransient(error: unknown): error is PortError {
  return isPortError(error, "unreachable", "conflict", "other");
}

function withRetries<Result>(
  clock: Recorder["clock"],
  read: () => Promise<Result> | Result,
): Promise<Result> {
  return retryTransient(clock, { delaysMs: retryDelaysMs, isTransient }, read);
}

function failedRead({ what, node, finds }: Purpose, error: PortError | UpgradeError): FailedRead {
  if (error instanceof UpgradeError)
    return { what, node, finds, kind: "other", reason: `error ${error.code}` };
  return { what, node, finds, kind: error.kind, reason: error.message.replace(/\.$/, "") };
}

/** A read that could find a blocker is retried first. */
export function recordFailedReads({ unread, clock }: Recorder): Attempts {
  return async ({ read, ...purpose }) => {
    try {
      return await (purpose.finds.length === 0 ? read() : withRetries(clock, read));
    } catch (error) {
      if (!(error instanceof PortError || error instanceof UpgradeError)) throw error;
      unread.push(failedRead(purpose, error));
      return undefined;
    }
  };
}

/**
 * For a check that sends many requests, and decides by itself what a missing permission or object means. Its reads
 * are retried, and one that keeps failing is recorded even if the check goes on without it.
 */
export function watchReads<Port extends object>(
  port: Port,
  purpose: Purpose,
  { unread, clock }: Recorder,
): Port {
  let failure: PortError | undefined;
  // A webhook that hangs would fail every dry run, for good. The run repeats them before each cordon.
  return wrapMethods(port, ["dryRunCreation"], (_name, call) => async (...args) => {
    // The check is incomplete already, and each further timeout would only delay the refusal.
    if (failure !== undefined) throw failure;
    try {
      return await withRetries(clock, () => call(...args));
    } catch (error) {
      if (isTransient(error)) unread.push(failedRead(purpose, (failure = error)));
      throw error;
    }
  });
}
