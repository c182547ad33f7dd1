import { catalogue } from "../../errors/catalogue";
import { redact } from "../../errors/redact";
import { render } from "../../errors/render";
import { type UpgradeError, hasCode, withValues } from "../../errors/upgrade-error";
import { begunRollouts } from "../../model/changes/kubernetes-change";
import { type Diagnosis, maxCauseLength } from "../../model/diagnosis";
import { isFailing } from "../../model/regression";
import { boundedLine } from "../../model/text";
import type { BegunHop, ChangedNode } from "../../model/unresolved";
import { upgradesOf } from "../../state/way-back";
import { recordFailure, recordSuspectRollouts } from "../begun-hop";
import { hasKind, causesOf } from "../failure/error-kinds";
import { isConfirmed } from "../failure/judge";
import { areAllApiServersFailing } from "../failure/only-api-server";
import { concludedRegressions, failedNodes } from "../failure/regressions";
import type { RunState } from "../run-state";
import { isStop } from "../stopping";
import { suspectsEarlierHop } from "./explain-failure";
import { type FailureFacts, mayBeOfChange } from "./failure-facts";
import { failsOnUnchangedNodes } from "./unchanged-nodes";

/** What the run record keeps of this failure. */
export async function diagnose(run: RunState, error: UpgradeError): Promise<Diagnosis> {
  const cause = boundedLine(causesOf(error).map(describeCause).join(" "), maxCauseLength);
  const own = { code: error.code, cause };
  const earlier = run.progress.begun.length === 0 ? run.unresolved.diagnosis : undefined;
  if (isStop(error)) return own;
  // A retry that fails on its backup, for example, has learned nothing about the change.
  if (!mayBeOfChange(own) || hasKind(error, "refused"))
    return earlier !== undefined && mayBeOfChange(earlier) ? earlier : own;
  if (error.code === "ROLLED_BACK" || concludedRegressions(run).some(isConfirmed)) return own;
  const persists =
    earlier?.failsWithoutChange === true ||
    hasPersisted(run, error) ||
    (await failsOnUnchangedNodes(run));
  return persists ? { ...own, failsWithoutChange: true } : own;
}

export async function recordDiagnosis(
  run: RunState,
  error: UpgradeError,
  diagnosis: Diagnosis,
): Promise<void> {
  // The error prints how to undo these rollouts, and the next run must then not apply them again.
  if (suspectsEarlierHop(factsOfFailure(run, error, { diagnosis, isObserved: true })))
    recordSuspectRollouts(run, begunRollouts(run.progress.recordedHop?.kubernetes));
  // The removal of a failed node holds its version, and autoscalers remove a node that its rollback has emptied.
  const isReleased = (node: string): boolean =>
    error.values["released"] !== undefined && run.progress.cleared.has(node);
  const nodes = failedNodes(run).filter((node) => !isReleased(node));
  await recordFailure(run, error, { diagnosis, nodes });
}

/** Lets the error of a rollback start with the version that has failed. */
export function withFailedVersion({ progress }: RunState, error: UpgradeError): UpgradeError {
  const { recordedHop: hop, restoredVersions } = progress;
  if (!hasCode(error, "ROLLED_BACK") || !hop?.isUpgrade) return error;
  // A Talos hop undoes Kubernetes only after its own rollback has not helped.
  const isOfKubernetes = hop.kind === "kubernetes" || restoredVersions.size > 0;
  const change = isOfKubernetes ? `Kubernetes ${(hop.kubernetes ?? hop).to}` : `Talos ${hop.to}`;
  return withValues(error, { change });
}

function describeCause({ code, explanation }: UpgradeError): string {
  const { title } = catalogue[code];
  // Anyone who may read the Lease would see a hook's output. A refusal is derived again, with its own commands.
  if (code === "HOOK_FAILED" || code === "PLAN_REFUSED") return title;
  const why = redact(render(explanation));
  return code === "ROLLED_BACK" ? why : `${title} ${why}`;
}

/** Whether the failure has outlasted a counter-test, an automatic rollback or a requested one. */
function hasPersisted(run: RunState, error: UpgradeError): boolean {
  const { recordedHop: hop } = run.progress;
  const regressions = concludedRegressions(run).filter(isFailing);
  // Any node that still has the change can fail a health check.
  const isOfCheck = regressions.some(({ signal }) => signal === "health-check");
  if (isOfCheck && error.values["remaining"] !== undefined) return false;
  if (error.code === "ROLLBACK_DID_NOT_HELP" && error.values["released"] !== undefined) return true;
  if (
    regressions.length > 0 &&
    regressions.every(({ evidence }) => evidence.withoutChange === "keeps-failing")
  )
    return true;
  if (hop?.kind !== "talos" || hop.isUpgrade || hop.failure === undefined) return false;
  const isBack = upgradesOf(hop).some(({ kind, from }) => kind === "talos" && from === hop.to);
  return isBack && hasKind(error, "workloads", "regression");
}

/** The facts as later jobs will find them, with what only this run knows. */
export function factsOfFailure(
  run: RunState,
  error: UpgradeError,
  { diagnosis, isObserved }: { readonly diagnosis: Diagnosis; readonly isObserved: boolean },
): FailureFacts {
  const { request, snapshot, before, planned, progress } = run;
  return {
    request,
    snapshot,
    before,
    plan: planned.plan,
    hop: progress.recordedHop && withFailure(progress.recordedHop, run, error),
    diagnosis,
    failedNow: failedNodes(run),
    isUnreachable: !isObserved || areAllApiServersFailing(run),
  };
}

/** A stop and a refusal record no failure, and neither does a run that has met a new request. */
function withFailure(hop: BegunHop, run: RunState, error: UpgradeError): BegunHop {
  if (hop.kind === "reboot" || isStop(error) || error.code === "PLAN_REFUSED") return hop;
  const isRequested = hop.goal[hop.kind] === run.request[`${hop.kind}Version`];
  const failure = hop.failure ?? (isRequested ? {} : undefined);
  const failed = failedNodes(run);
  const nodes = hop.nodes.map((each): ChangedNode =>
    failed.includes(each.node) ? { ...each, hasFailed: true } : each,
  );
  return { ...hop, failure, nodes };
}
