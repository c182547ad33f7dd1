import type { UpgradeError } from "../../errors/upgrade-error";
import { findPart } from "../../model/changes/parts";
import { fallbackAnnotation } from "../../model/fallback";
import { callFailedError } from "../../verify/wait-for";
import { recordClearedChange } from "../begun-hop";
import { isCleared, isConfirmed, judge, type ObservedRegression } from "../failure/judge";
import {
  concludedRegressions,
  concludeRegression,
  judgedNodes,
  reportRegression,
} from "../failure/regressions";
import { annotate, recordAttempt } from "../node/fallback";
import type { NodeTurn } from "../node/node-turn";
import { persistsAfterRollback } from "../node/observe-failure";
import { retestRegression } from "../observation/observe-changes";
import type { RunState } from "../run-state";

/** What the signals have seen after a rollback that was a counter-test. */
export interface Retest {
  /** The error of a regression that is now confirmed. */
  readonly confirmed?: UpgradeError | undefined;
  /** The error of one that is not, so that the rollback is not known to have helped. */
  readonly unconfirmed?: UpgradeError | undefined;
}

/** The open regressions for which the rollback of one of these nodes is the counter-test. */
function testedRegressions(run: RunState, nodes: readonly string[]): readonly ObservedRegression[] {
  return concludedRegressions(run).filter((regression) => {
    const { state, reverted } = judge(regression);
    return state === "open" && reverted.some((node) => nodes.includes(node));
  });
}

/** Call once the nodes are back in service. */
export async function retestSignals(run: RunState, nodes: readonly string[]): Promise<Retest> {
  let result: Retest = {};
  for (const regression of testedRegressions(run, nodes)) {
    const report = await retestRegression(run, regression);
    if (report === undefined) continue;
    reportRegression(run, report);
    concludeRegression(run, report);
    if (isConfirmed(report)) result = { ...result, confirmed: report.toError("confirmed") };
    else result = { ...result, unconfirmed: report.toError("open") };
  }
  return result;
}

/**
 * Call after a rollback that did not help. Returns whether everything that it was to test has been cleared, so that the
 * version need not be held back. That happens once per hop, or jobs could upgrade and roll back a node every hour.
 */
export async function isChangeCleared(run: RunState, turns: readonly NodeTurn[]): Promise<boolean> {
  for (const turn of turns)
    for (const regression of testedRegressions(run, [turn.node.name])) {
      if (!(await persistsAfterRollback(regression, turn))) continue;
      const evidence = { ...regression.evidence, withoutChange: "keeps-failing" } as const;
      concludeRegression(run, { ...regression, evidence });
    }
  // A configuration is held by its digest until it is staged again or accepted.
  const isOnlySystem = turns.every(({ parts }) => parts.length === 1 && findPart(parts, "system"));
  if (!isOnlySystem || run.progress.hop?.wasCleared) return false;
  return concludedRegressions(run).some(isCleared) && judgedNodes(run, "reverted").length === 0;
}

/** Ends the holds that these rollbacks have begun. The nodes stay unverified, so the next run waits for their recovery. */
export async function releaseHolds(turns: readonly NodeTurn[]): Promise<void> {
  for (const turn of turns) await releaseHold(turn);
}

async function releaseHold(turn: NodeTurn): Promise<void> {
  const { run } = turn;
  const node = turn.node.name;
  await recordAttempt(turn, undefined);
  const reason = await annotate(run.ports, node, { [fallbackAnnotation]: null });
  if (reason !== undefined) throw callFailedError(reason);
  run.progress.fallbacks.delete(node);
  run.progress.cleared.add(node);
  run.record.note({
    kind: "rejection-withdrawn",
    node,
    image: findPart(turn.parts, "system")?.image ?? "",
  });
  recordClearedChange(run, node);
}
