import type { Message } from "../../../errors/message";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { Hop } from "../../../model/plan";
import { type Regression, withoutEvidence } from "../../../model/regression";
import { listed } from "../../../model/text";
import { mayHaveReturned } from "../../../model/watches";
import { recordFutileTests } from "../../job/hop/begun-hop";
import { reportRegression } from "../../job/regressions";
import { isCleared, isConfirmed, type ObservedRegression, originOf } from "../../job/owners/judge";
import { toUpgradeError } from "../../job/run-result";
import type { RunState } from "../../job/run-state";
import { problemOf, summarize } from "./outcomes";

/** What is known of one version after its rollback. */
export interface HoldFacts {
  /** Those that the rollback was for, as they were seen afterwards. */
  readonly regressions: readonly ObservedRegression[];
  /** What still runs the version, such as `the control plane`. */
  readonly remaining: readonly string[];
  /** It has had another try already. */
  readonly wasRetried: boolean;
  /** A machine configuration is held by its digest until it is staged again or accepted. */
  readonly isAlwaysHeld?: boolean;
}

/**
 * - `held`: later runs refuse the version.
 * - `retried`: the recovery may have been a coincidence, so the version gets another try.
 * - `suspected`: the failure persists, and so does a part of the change. It stops later runs for as long as it lasts.
 * - `cleared`: the failure persists without any of the change.
 */
export type Verdict = "held" | "retried" | "suspected" | "cleared";

export function decideHold(facts: HoldFacts): Verdict {
  const { regressions, remaining, wasRetried, isAlwaysHeld } = facts;
  const holds = (each: ObservedRegression): boolean => {
    const isLate = each.evidence.withoutChange === "recovers-late";
    // Without a hold after the second rollback, jobs could install it and roll it back every hour. One that has not
    // helped is not repeated.
    if (originOf(each) === "system") return !isCleared(each) && (wasRetried || !isLate);
    return wasRetried ? hasRecovered(each) : isConfirmed(each) && !each.mayBeTransient;
  };
  if (isAlwaysHeld || regressions.length === 0 || regressions.some(holds)) return "held";
  if (regressions.every(({ evidence }) => evidence.withoutChange !== "keeps-failing"))
    return "retried";
  return remaining.length > 0 ? "suspected" : "cleared";
}

/** A test that did not run says nothing, but is repeated only once. */
export function wasFutile(
  regression: Regression,
  { wasRetried }: Pick<HoldFacts, "wasRetried">,
): boolean {
  return !hasRecovered(regression) && (wasRetried || isCleared(regression));
}

function hasRecovered(regression: Regression): boolean {
  return isConfirmed(regression) || regression.evidence.withoutChange === "recovers-late";
}

/** The rollback of one hop. */
export interface UndoneChange extends HoldFacts {
  /** The hop that would make the change again. */
  readonly hop?: Pick<Hop, "kind" | "to"> | undefined;
  /** Such as `w-1 to Talos 1.13.0`. */
  readonly undone: readonly string[];
  readonly withdrawHold: (verdict: Verdict) => Promise<void>;
}

export interface RollbackResult {
  /** The error that has caused the rollback. */
  readonly failure: Message;
  /** In the order in which they were undone. */
  readonly changes: readonly UndoneChange[];
  /** What still fails. */
  readonly problem: UpgradeError | undefined;
  /** The failed workloads that work elsewhere, and were not tried on a node that has gone back. */
  readonly untested?: readonly string[];
}

/** Withdraws the holds that the evidence does not support. Returns the error with which the run ends. */
export async function endRollback(run: RunState, result: RollbackResult): Promise<UpgradeError> {
  const { failure, problem, untested = [] } = result;
  const hop = run.hopRecord.current;
  const changes = result.changes.map((change) => ({
    ...change,
    wasRetried: change.wasRetried && change.regressions.some((each) => mayHaveReturned(hop, each)),
  }));
  const verdicts: Verdict[] = [];
  for (const change of changes) verdicts.push(await applyVerdict(change));
  recordSecondTry(run, changes[verdicts.lastIndexOf("retried")]?.hop);
  const futile = changes.flatMap(({ regressions, wasRetried }) =>
    regressions.filter((each) => wasFutile(each, { wasRetried })),
  );
  const isHeld = verdicts.includes("held");
  if (!isHeld) {
    recordFutileTests(run, futile.map(originOf));
    const signals = changes.flatMap(({ regressions }) => regressions.map(({ signal }) => signal));
    run.hopRecord.amend({
      retriedSignals: [...new Set(signals.concat(hop?.retriedSignals ?? []))],
    });
  }
  const remaining = changes.flatMap((change) => change.remaining);
  const hasHelped = problem === undefined;
  run.regressions.rollback = { hasHelped, isHeld, isPartial: remaining.length > 0 };
  const values = {
    failure,
    undone: changes.flatMap(({ undone }) => undone).join(", and ") || "nothing",
    ...(!isHeld && { released: "yes" }),
  };
  if (problem === undefined) {
    // From now on the rejected change holds the hop back, and that has its own way to be accepted.
    for (const each of run.regressions.recorded()) reportRegression(run, withoutEvidence(each));
    return new UpgradeError("ROLLED_BACK", {
      values: { ...values, ...(untested.length > 0 && { untested: listed(untested) }) },
    });
  }
  return new UpgradeError("ROLLBACK_DID_NOT_HELP", {
    values: {
      ...values,
      reason: summarize(problem),
      ...(remaining.length > 0 && { remaining: listed(remaining) }),
    },
    cause: problem,
  });
}

function recordSecondTry({ hopRecord }: RunState, hop: UndoneChange["hop"]): void {
  const { secondTry } = hopRecord.current ?? {};
  hopRecord.amend({
    secondTry: secondTry && hop && { ...secondTry, hop: { kind: hop.kind, to: hop.to } },
  });
}

async function applyVerdict(change: UndoneChange): Promise<Verdict> {
  const verdict = decideHold(change);
  if (verdict === "held") return verdict;
  return (await problemOf(change.withdrawHold(verdict))) === undefined ? verdict : "held";
}

export function unfinishedError(
  nodes: readonly string[],
  failure: Message,
  cause: unknown,
): UpgradeError {
  const values = { nodes: nodes.join(", "), failure, reason: summarize(toUpgradeError(cause)) };
  return new UpgradeError("ROLLBACK_UNFINISHED", { values, cause });
}
