import { allChanges } from "../../../model/changes/hop-changes";
import { isRebootOnly } from "../../../model/plan";
import { isOlder } from "../../../model/version";
import { hasUnverifiedAttempt } from "../../../state/fallbacks";
import { begunRepair } from "../../job/hop/begun-hop";
import { hopPolicy } from "../../job/hop/hop-policy";
import type { KnownFacts, RunState, Step } from "../../job/run-state";
import { clearBaselines, hasStoredBaseline } from "../../cluster/workloads/stored-baselines";
import { recordBaseline, requireRecovery } from "../../cluster/workloads/workload-baseline";
import { backUpUnlessRetry } from "../../cluster/etcd/backup";

/** What an unfinished run has broken must recover before another node goes down, and before a run succeeds. */
export const awaitRecovery: Step = {
  name: "await-belongings",
  title: "Wait for pods and resources to recover",
  // A run with nothing pending has not read the baselines yet.
  isDue: (run) => unverifiedNodes(run).length > 0 || needsBaselines(run),
  action: requireAll,
};

function needsBaselines({
  unresolved,
  progress,
}: Pick<RunState, "progress" | "unresolved">): boolean {
  return unresolved.isUnverified && progress.workloadBaselines.size === 0;
}

async function requireAll(run: RunState): Promise<void> {
  const names = run.snapshot.nodes.map(({ name }) => name);
  if (needsBaselines(run)) await recordBaseline(run, names);
  const nodes = unverifiedNodes(run);
  if (nodes.length === 0) return;
  // The pods that an earlier run has moved may fail on a changed node, where waiting does not help them.
  const mayFail =
    run.unresolved.failure === undefined ||
    run.regressions
      .recorded()
      .some(({ signal, evidence }) => signal === "pods" && evidence.withChange === "keeps-failing");
  const observesPods =
    mayFail &&
    hopPolicy(run).verifiesEarlierRunsFirst &&
    allChanges(run.hopRecord.current).length > 0;
  if (observesPods) await run.analysis.requirePodsHealthy(run, { stage: "ending" });
  const code = run.unresolved.failure === "SOAK_FAILED" ? "SOAK_FAILED" : "NODE_HAS_LESS";
  await requireRecovery(run, nodes, code);
  // A pod may have crashed during that wait.
  if (observesPods) await run.analysis.requirePodsHealthy(run, { stage: "ending" });
  // Removing an annotation is a change too, and a run with nothing pending has taken no backup.
  if (run.progress.backup === undefined) await backUpUnlessRetry(run);
  await clearBaselines(run, nodes);
}

/**
 * Excludes nodes that fell back or are rolled back: their next image may restore what they are missing. A repair waits
 * only for the nodes that it has changed itself.
 */
function unverifiedNodes(run: KnownFacts): readonly string[] {
  const { snapshot, planned } = run;
  const rolledBack = new Set(
    planned.plan.changes.flatMap((change) =>
      "image" in change && !isRebootOnly(change) && !isOlder(change.from, change.to)
        ? change.node
        : [],
    ),
  );
  const repaired = hopPolicy(run).verifiesEarlierRunsFirst
    ? undefined
    : (begunRepair(run)?.nodes ?? []);
  return snapshot.nodes
    .filter((node) => hasUnverifiedAttempt(node) || hasStoredBaseline(run, node.name))
    .filter(({ name, fallback }) => fallback === undefined && !rolledBack.has(name))
    .filter(({ name }) => repaired?.some(({ node }) => node === name) ?? true)
    .map(({ name }) => name);
}
