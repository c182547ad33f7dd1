import { lossSignals, type Regression, updateEvidence } from "../../../model/regression";
import { changesSince } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { lossReport } from "./loss-error";
import { observeLoss } from "./loss-signal";
import type { SignalReport } from "./signal";

/** Compares a node with its baseline again, after a rollback. Undefined for a regression of another signal. */
export async function retestLoss(
  run: RunState,
  regression: Regression,
): Promise<SignalReport | undefined> {
  const signal = lossSignals.find((each) => each === regression.signal);
  const changed = run.changes.of(regression.subject);
  if (signal === undefined || changed === undefined) return undefined;
  const failing = run.regressions.concluded().filter((each) => each.signal === signal);
  const persists = (await observeLoss(run, changed.node)).some((each) => each.signal === signal);
  const tested = updateEvidence(regression, {
    withoutChange: persists ? "keeps-failing" : "works",
  });
  const nodes = failing.flatMap((each) => each.nodes);
  const exposed = changesSince(run, nodes);
  return lossReport(run, { ...tested, exposed }, { changed, signal, detail: "it has ended" });
}
