import {
  isFailing,
  isTestableTemplate,
  type Regression,
  type RegressionKey,
  updateEvidence,
} from "../../model/regression";
import { mayHaveReturned } from "../../model/watches";
import { announceEnd, announceRegression } from "./notify/announce-regression";
import { isCleared, type ObservedRegression, originOf } from "./owners/judge";
import { idOf } from "./owners/regressions";
import type { RunState } from "./run-state";

/** Leaves time for a poll before and after it, within two minutes of the failure. */
const announceAfterMs = 75_000;

/**
 * Call with every observation of a regression. It is stored for later jobs until it is cleared, and announced if it lasts.
 * `since` is when it began, by the run's clock.
 */
export function reportRegression(
  run: RunState,
  regression: Regression,
  since: number = run.ports.clock.now(),
): void {
  const id = idOf(regression);
  run.regressions.report(regression, since);
  // After a rollback, the upgrade no longer waits, and the run's error reports the result.
  const { nodes } = regression;
  const isUndone = nodes.length > 0 && nodes.every((node) => run.changes.isRolledBack(node));
  if (isCleared(regression)) {
    if (!isUndone) announceEnd(run, id);
    return;
  }
  const openMs = run.regressions.openMs(regression, run.ports.clock.now());
  if (isFailing(regression) && openMs >= announceAfterMs && !isUndone)
    announceRegression(run, id, regression);
}

/** Reports that something works with the change. It need not have failed. */
export function reportWorking(run: RunState, key: RegressionKey): void {
  const known = run.regressions.find(key);
  if (known !== undefined) reportRegression(run, updateEvidence(known, { withChange: "works" }));
}

/** Call once the run has stopped waiting for a regression. The remedies of a failed run follow from these alone. */
export function concludeRegression(run: RunState, regression: ObservedRegression): void {
  run.regressions.conclude(regression, { isTestable: isTestable(run, regression) });
}

/** A rollback does not test what also fails without the change or began long after it, and one that has not helped is not repeated. */
export function isTestable(
  { hopRecord, workloads }: Pick<RunState, "hopRecord" | "workloads">,
  key: RegressionKey,
): boolean {
  if (hopRecord.current?.futileTests?.includes(originOf(key))) return false;
  return isTestableTemplate(workloads.storedFor(key.subject));
}

/** What it shows that something works after a revert. Unless the system itself has failed, once may be a coincidence. */
export function recoveryAfterRevert(
  { hopRecord: { current: hop } }: Pick<RunState, "hopRecord">,
  regression: ObservedRegression,
): "works" | "recovers-late" {
  const wasRetried = hop?.kind === "kubernetes" ? hop.kubernetes?.wasRetried : hop?.wasCleared;
  const isCertain = originOf(regression) === "system" && !regression.mayBeTransient;
  return isCertain || (wasRetried && mayHaveReturned(hop, regression)) ? "works" : "recovers-late";
}
