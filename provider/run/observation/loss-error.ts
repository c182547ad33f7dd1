import { allowCommand } from "../../errors/commands";
import { UpgradeError } from "../../errors/upgrade-error";
import { acceptLossEntry, allowEntries } from "../../model/allow";
import type { AcceptableLoss, ChangedNode } from "../../model/unresolved";
import type { RunState } from "../run-state";
import { describeChange, runsChange } from "./changed-nodes";

interface LastingLoss {
  readonly changed: ChangedNode;
  readonly signal: AcceptableLoss;
  readonly symptom: string;
  /** A clause that says why the change is the likely cause. */
  readonly detail: string;
  /** Only a pod on the node can show that it has recovered. */
  readonly needsPod?: boolean;
}

export function lossError(
  run: RunState,
  { changed, signal, symptom, detail, needsPod }: LastingLoss,
  state: "open" | "confirmed",
): UpgradeError {
  const entry = acceptLossEntry(signal, run.progress.hop?.to ?? "");
  const isOfChange = state === "confirmed" || runsChange(run, changed);
  const values = {
    node: changed.node,
    change: isOfChange ? describeChange(run, changed) : "its previous system",
    from: changed.from,
    component: changed.patched ? "Kubernetes" : "Talos",
    symptom,
    ...(needsPod && { needsPod: "yes" }),
    accept: allowCommand(allowEntries(run.request), entry),
  };
  if (state === "open") return new UpgradeError("CHANGED_NODE_DEGRADED", { values });
  return new UpgradeError("CHANGE_BREAKS_NODE", { values: { ...values, evidence: detail } });
}
