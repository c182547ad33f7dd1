import { catalogue } from "../../../errors/catalogue";
import { redact } from "../../../errors/redact";
import { render } from "../../../errors/render";
import { hasCode, type UpgradeError } from "../../../errors/upgrade-error";
import { type Change, withFailedNodes } from "../../../model/changes/hop-changes";
import { begunRollouts } from "../../../model/changes/kubernetes-change";
import { type Diagnosis, maxCauseLength } from "../../../model/diagnosis";
import { isFailing } from "../../../model/regression";
import { boundedLine } from "../../../model/text";
import type { BegunHop } from "../../../model/unresolved";
import { upgradesOf } from "../../../state/way-back";
import { causesOf, distinctCausesOf, hasKind, isOfGuards, isOfPulls } from "../../job/error-kinds";
import { areAllApiServersFailing } from "../../analysis/only-api-server";
import { recordFailure, recordSuspectRollouts } from "../../job/hop/begun-hop";
import type { KnownFacts, RunState } from "../../job/run-state";
import { isStop } from "../../job/stopping";
import { isConfirmed } from "../../job/owners/judge";
import type { RollbackOutcome } from "../../job/owners/regressions";
import { suspectsAllAddOns } from "./explain-failure";
import { type FailureFacts, hasRolledBack, mayBeOfChange } from "./failure-facts";
import { headlineOf } from "./headline";
import { failsOnUnchangedNodes } from "./unchanged-nodes";

/** What the run record keeps of this failure. */
export async function diagnose(run: RunState, error: UpgradeError): Promise<Diagnosis> {
  const causes = distinctCausesOf(error).map((each) => describeCause(each, error));
  const own: Diagnosis = {
    code: error.code,
    headline: findHeadline(run, error) ?? catalogue[error.code].title,
    cause: boundedLine(causes.join(" "), maxCauseLength),
    ...(causesOf(error).every(isOfGuards) && { isOfGuards: true }),
    ...(causesOf(error).every(isOfPulls) && { isOfPulls: true }),
    ...(run.regressions.kubelets === "reverted" && { isOfKubelets: true }),
  };
  const earlier = run.changes.begun.length === 0 ? run.unresolved.diagnosis : undefined;
  if (isStop(error)) return own;
  // A surge may start the first pod under the new kubelets, before any node has the new Talos.
  if (hasCode(error, "REPLACEMENT_NOT_READY") && (await failsOnUnchangedNodes(run)))
    return { ...own, failsWithoutChange: true };
  // A retry that fails on its backup, for example, has learned nothing about the change.
  if (!mayBeOfChange(own) || hasKind(error, "refused"))
    return earlier !== undefined && mayBeOfChange(earlier) ? earlier : own;
  if (error.code === "ROLLED_BACK" || run.regressions.concluded().some(isConfirmed)) return own;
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
  if (suspectsAllAddOns(factsOfFailure(run, error, { diagnosis, isObserved: true })))
    recordSuspectRollouts(run, begunRollouts(run.hopRecord.current?.kubernetes));
  // The removal of a failed node holds its version, and autoscalers remove a node that its rollback has emptied.
  const isReleased = (node: string): boolean =>
    rollbackOf(run, error)?.isHeld === false && run.progress.fallbacks.cleared.has(node);
  const nodes = run.regressions.failedNodes().filter((node) => !isReleased(node));
  await recordFailure(run, error, { diagnosis, nodes });
}

/** The rollback that the error is the result of. */
function rollbackOf(
  run: Pick<RunState, "regressions">,
  error: UpgradeError,
): RollbackOutcome | undefined {
  return hasRolledBack(error) ? run.regressions.rollback : undefined;
}

/** Undefined if the error is about something else than what the run has observed of its change. */
function findHeadline(run: KnownFacts, error: UpgradeError): string | undefined {
  const hop = run.hopRecord.current;
  const { restoredVersions } = run.progress;
  const rollback = rollbackOf(run, error);
  const isOfRegression = hasCode(error, "CHANGE_BREAKS_NODE", "CHANGE_BREAKS_PODS");
  if (hop === undefined || (rollback === undefined && !isOfRegression)) return undefined;
  const regressions = run.regressions.concluded();
  const { kubelets } = run.regressions;
  // A Talos hop undoes Kubernetes only after its own rollback has not helped.
  if (hop.kind === "kubernetes" || restoredVersions.size > 0 || kubelets === "reverted") {
    const change = `Kubernetes ${(hop.kubernetes ?? hop).to}`;
    return headlineOf({ change, regressions, rollback, restoredNodes: [] });
  }
  const restoredNodes = run.changes.nodes.filter((node) => run.changes.isRolledBack(node));
  const suspects = [...run.regressions.failedNodes(), ...restoredNodes];
  const changed = run.changes.own.find(({ node }) => suspects.includes(node));
  const parts = changed === undefined ? [] : [describeBoot(changed)];
  if (kubelets === "suspected") parts.push(`kubelet ${hop.kubernetes?.to ?? ""}`);
  if (parts.length === 0) return undefined;
  return headlineOf({ change: parts.join(" with "), regressions, rollback, restoredNodes });
}

function describeBoot({ parts, to }: Change): string {
  const names = parts.map(({ kind }) =>
    kind === "system" ? `Talos ${to}` : "a new machine configuration",
  );
  return names.join(" with ") || "a reboot";
}

/** The headline is the title of the run's own error. The failures of parallel workers each need theirs. */
function describeCause({ code, explanation }: UpgradeError, own: UpgradeError): string {
  const title = code === own.code ? "" : catalogue[code].title;
  // Anyone who may read the Lease would see a hook's output. A refusal is derived again, with its own commands.
  if (code === "HOOK_FAILED" || code === "PLAN_REFUSED") return title;
  return `${title} ${redact(render(explanation))}`;
}

/** Whether the failure has outlasted a counter-test, an automatic rollback or a requested one. */
function hasPersisted(run: KnownFacts, error: UpgradeError): boolean {
  const hop = run.hopRecord.current;
  const rollback = rollbackOf(run, error);
  const regressions = run.regressions.concluded().filter(isFailing);
  if (rollback?.hasHelped === false) {
    // Any node that still has the change can fail a health check.
    const isOfCheck = regressions.some(({ signal }) => signal === "health-check");
    if (isOfCheck && rollback.isPartial) return false;
    if (!rollback.isHeld) return true;
  }
  if (
    regressions.length > 0 &&
    regressions.every(({ evidence }) => evidence.withoutChange === "keeps-failing")
  )
    return true;
  if (hop?.kind !== "talos" || hop.isUpgrade || hop.failure === undefined) return false;
  const isBack = upgradesOf(hop).some(({ kind, from }) => kind === "talos" && from === hop.to);
  // Overrides take only some nodes back.
  const failing = run.snapshot.nodes.find(({ name }) => name === error.values["node"]);
  if (failing !== undefined && failing.talosVersion !== hop.to) return false;
  return isBack && hasKind(error, "workloads", "regression");
}

/** The facts as later jobs will find them, with what only this run knows. */
export function factsOfFailure(
  run: KnownFacts,
  error: UpgradeError,
  { diagnosis, isObserved }: { readonly diagnosis: Diagnosis; readonly isObserved: boolean },
): FailureFacts {
  const { request, snapshot, before, planned, hopRecord } = run;
  return {
    request,
    snapshot,
    before,
    plan: planned.plan,
    hop: hopRecord.current && withFailure(hopRecord.current, run, error),
    diagnosis,
    failedNow: run.regressions.failedNodes(),
    isPlanRefused: diagnosis.isOfKubelets === true && planned.kind === "refused",
    isUnreachable: !isObserved || areAllApiServersFailing(run),
  };
}

/** A stop and a refusal record no failure, and neither does a run that has met a new request. */
function withFailure(
  hop: BegunHop,
  run: Pick<RunState, "regressions" | "request">,
  error: UpgradeError,
): BegunHop {
  if (hop.kind === "reboot" || isStop(error) || error.code === "PLAN_REFUSED") return hop;
  const isRequested = hop.goal[hop.kind] === run.request[`${hop.kind}Version`];
  const failure = hop.failure ?? (isRequested ? {} : undefined);
  return { ...withFailedNodes(hop, run.regressions.failedNodes()), failure };
}
