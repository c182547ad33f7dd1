import { UpgradeError } from "../../../errors/upgrade-error";
import type { Change } from "../../../model/changes/hop-changes";
import type { AcceptableLoss } from "../../../model/unresolved";
import { overruleCommand } from "../../job/allow/overruling";
import { describeChange, runsChange } from "../../job/hop/changed-nodes";
import type { KnownFacts } from "../../job/run-state";
import type { ObservedRegression } from "../../job/owners/judge";
import type { SignalReport } from "./signal";
import type { Evidence, Regression } from "../../../model/regression";

interface LastingLoss {
  readonly changed: Change;
  readonly signal: AcceptableLoss;
  /** A clause that says why the change is the likely cause. */
  readonly detail: string;
  /** Only a pod on the node can show that it has recovered. */
  readonly needsPod?: boolean;
}

export function lossReport(
  run: KnownFacts,
  regression: ObservedRegression,
  loss: LastingLoss,
): SignalReport {
  return { ...regression, toError: (state) => lossError(run, regression, loss, state) };
}

/** For an address that has stopped responding. */
export function noResponseReport(
  run: KnownFacts,
  regression: Regression,
  { withoutChange, ...loss }: Omit<LastingLoss, "detail"> & Pick<Evidence, "withoutChange">,
): SignalReport {
  const evidence = { withChange: "keeps-failing", withoutChange } as const;
  const detail = "it responds again after the rollback";
  return lossReport(run, { ...regression, evidence }, { ...loss, detail });
}

function lossError(
  run: KnownFacts,
  { symptom }: ObservedRegression,
  { changed, signal, detail, needsPod }: LastingLoss,
  state: "open" | "confirmed",
): UpgradeError {
  const isOfChange = state === "confirmed" || runsChange(run, changed);
  const values = {
    node: changed.node,
    change: isOfChange ? describeChange(run, changed) : "its previous system",
    from: changed.from,
    component: changed.patched ? "Kubernetes" : "Talos",
    symptom,
    ...(needsPod && { needsPod: "yes" }),
    accept: overruleCommand(run, [signal]),
  };
  if (state === "open") return new UpgradeError("CHANGED_NODE_DEGRADED", { values });
  return new UpgradeError("CHANGE_BREAKS_NODE", { values: { ...values, evidence: detail } });
}
