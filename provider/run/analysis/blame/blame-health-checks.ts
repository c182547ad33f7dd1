import type { UpgradeError } from "../../../errors/upgrade-error";
import { type FailedCheck, runHealthChecks } from "../../../health-checks/run-health-checks";
import { unlessPortError } from "../../../ports";
import { hasChangedKubernetes } from "../../job/hop/begun-hop";
import { hasKind } from "../../job/error-kinds";
import { concludeRegression } from "../../job/regressions";
import { unchangedNodes } from "../../job/hop/changed-nodes";
import type { ObservedRegression } from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";
import { outcomeOf } from "../../upgrade/node/changed-turns";
import { checkClients } from "../../job/check-clients";

/** Without nodes, it concerns what a Kubernetes hop has changed for the whole cluster. */
export function healthCheckRegression(nodes: readonly string[]): ObservedRegression {
  return {
    signal: "health-check",
    subject: nodes.join(),
    nodes,
    symptom: "a health check fails",
    impact: "cluster",
    evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback" },
  };
}

/**
 * Reports a failing health check against what this run has changed since the checks last passed. The changes of an
 * earlier run may have worked for days, and are not blamed.
 */
export async function blameHealthChecks(run: RunState, error: UpgradeError): Promise<void> {
  // A node that is already known to be broken also fails the checks.
  if (!hasKind(error, "health-check") || run.regressions.judgedNodes("reverted").length > 0) return;
  const hop = run.hopRecord.current;
  const nodes = run.changes.nodes.filter((node) => outcomeOf(run, node) === "passed");
  const suspects = nodes.toReversed().map((node) => [node]);
  if (suspects.length === 0 && hop?.kind === "kubernetes" && hasChangedKubernetes(run))
    suspects.push([]);
  if (suspects.length === 0 || !(await failsHealthCheck(run))) return;
  for (const each of suspects) concludeRegression(run, healthCheckRegression(each));
}

/** The checks that fail, and may count against a change. */
function failingChecks(run: RunState): Promise<readonly FailedCheck[]> {
  const checks = run.request.healthChecks
    .filter(({ guardOnly }) => guardOnly !== true)
    .filter(({ skipAfterHooks }) => !(skipAfterHooks && run.progress.areHooksOpen));
  return runHealthChecks(checks, checkClients(run));
}

/** Whether such a check was evaluated, and its failure has no explanation on an unchanged node. */
export async function failsHealthCheck(run: RunState): Promise<boolean> {
  const isEvaluated = ({ monitoring, isUnreadable }: FailedCheck): boolean =>
    monitoring === undefined && !isUnreadable;
  if (!(await failingChecks(run)).some(isEvaluated)) return false;
  const unchanged = unchangedNodes(run);
  const nodes = await unlessPortError(run.ports.kubernetes.nodes());
  return nodes?.every(({ name, ready }) => ready || !unchanged.includes(name)) === true;
}
