// How long a change must work before its upgrade goes on or ends.
import type { Hop } from "./plan";
import { isMachineSignal, maxSecondTryMs, type RegressionKey } from "./regression";
import type { Request } from "./request";
import type { BegunHop, SecondTry } from "./unresolved";

/** A workload that has run on a change for this long has shown that it starts and stays up there. */
export const provenMs = 120_000;

/** A repeated test must not be weaker than the one that has failed. */
export function secondTryWatchMs(failedAfterMs: number): number {
  return Math.round(Math.min(maxSecondTryMs, 2 * Math.max(0, failedAfterMs)));
}

/** The second try that this hop must make, if any. */
export function secondTryOf(
  recorded: Pick<BegunHop, "secondTry"> | undefined,
  hop: Pick<Hop, "kind" | "to"> | undefined,
): SecondTry | undefined {
  const { secondTry } = recorded ?? {};
  if (hop === undefined || secondTry?.hop === undefined) return undefined;
  return secondTry.hop.kind === hop.kind && secondTry.hop.to === hop.to ? secondTry : undefined;
}

/**
 * Whether a failure of a second try may be the one that ended the first. The fault of a machine says nothing about a
 * workload that has failed before, nor the reverse, so each of the two gets a second try.
 */
export function mayHaveReturned(
  recorded: Pick<BegunHop, "retriedSignals"> | undefined,
  { signal }: Pick<RegressionKey, "signal">,
): boolean {
  const earlier = recorded?.retriedSignals ?? [];
  return earlier.length === 0 || earlier.map(isMachineSignal).includes(isMachineSignal(signal));
}

/** For a workload that first meets the change on the last nodes of a hop. */
export function lastWatchMs({ soakMs }: Pick<Request, "soakMs">): number {
  return Math.max(provenMs, soakMs);
}

/** Times are the cluster's. */
export interface LastWatchFacts {
  /** When the last node returned to service. */
  readonly returnedAt: number;
  /** For each workload on the changed nodes, since when one of its pods has worked there. */
  readonly workingSince: readonly number[];
  readonly provenMs: number;
  readonly watchMs: number;
}

/** When the last watch of a hop ends. That is in the past if no workload needs one. */
export function endOfLastWatch(facts: LastWatchFacts): number {
  const { returnedAt, workingSince, watchMs } = facts;
  const recent = workingSince.filter((since) => since > returnedAt - facts.provenMs);
  return Math.min(returnedAt, Math.max(...recent)) + watchMs;
}
