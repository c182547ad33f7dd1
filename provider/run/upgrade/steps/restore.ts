import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { patchChanges } from "../../../model/changes/hop-changes";
import { isContained } from "../../../model/containment";
import type { Node } from "../../../model/node";
import type { ClearFallback, RestoreCordon } from "../../../model/plan";
import { counted } from "../../../model/text";
import { cordonsRestored, coredns, machinesRunning, nodesReady } from "../../../verify/checks";
import { waitForChecks } from "../../cluster/checks/checks";
import { releaseWorkers } from "../../cluster/cordon/autoscalers";
import { restoreCordon } from "../../cluster/cordon/cordon";
import { removeTaints } from "../../cluster/cordon/taints";
import { reattachPods } from "../../cluster/drain/surge";
import { hopPolicy } from "../../job/hop/hop-policy";
import { pendingTurns } from "../../job/progress";
import { requireBackup, type RunState, type Step, withShortWaits } from "../../job/run-state";
import { clearFallback } from "../node/fallback";
import { releaseNodes } from "../node/release";
import { runHooks } from "../../job/notify/hooks";
import { awaitRecovery } from "./await-recovery";

/** After the backup, because it is a change, and before any drain, which needs these nodes to be schedulable. */
export const restoreCordons: Step = {
  name: "restore-cordons",
  title: "Undo the cordons of an interrupted run",
  changesCluster: true,
  isDue: (run) => leftoverCordons(run).length > 0,
  precondition: requireBackup,
  action: async (run) => {
    await restoreAll(run);
    await waitForChecks(run, {
      what: "evicted pods to be scheduled again",
      checks: [nodesReady, machinesRunning, coredns, cordonsRestored],
      deadlineMs: run.request.timeouts.verifyMs,
    });
  },
};

function leftoverCordons({ planned }: Pick<RunState, "planned">): readonly RestoreCordon[] {
  return planned.plan.changes.filter((change) => change.kind === "restore-cordon");
}

/** Also runs the afterNode hooks that the interrupted run missed. */
async function restoreAll(run: RunState): Promise<void> {
  const contained: Node[] = [];
  for (const { node } of leftoverCordons(run)) {
    await reattachPods(run.ports, node);
    const facts = run.snapshot.nodes.find(({ name }) => name === node);
    const hasNewKubelet = patchChanges(run.hopRecord.current, "kubelet").some(
      (each) => each.node === node,
    );
    if (facts !== undefined && (isContained(facts) || hasNewKubelet)) {
      contained.push(facts);
      run.progress.nodes.contain(node);
      continue;
    }
    await restoreCordon(run.ports, node);
    run.progress.nodes.returnToService(node);
    await runHooks(run, { moment: "afterNode", node, outcome: "interrupted" });
  }
  try {
    await releaseNodes(run, contained);
  } catch (error) {
    // The error must name every node that is still broken, or its rollback commands would miss some.
    const mayHaveOthers = contained.length > 1 || run.unresolved.failure === "SOAK_FAILED";
    if (mayHaveOthers && hasCode(error, "NODE_HAS_LESS"))
      await awaitRecovery.action(withShortWaits(run, confirmationMs));
    throw error;
  }
}

/** Enough to confirm that a workload is ready. The wait that has timed out has given every other pod its time too. */
const confirmationMs = 30_000;

/** Also if this run will taint the same nodes again: its plan or its settings may differ. */
export const removeLeftoverTaints: Step = {
  name: "remove-taints",
  title: "Remove the taints of an interrupted run",
  changesCluster: true,
  isDue: (run) => leftoverTaints(run).length > 0,
  precondition: requireBackup,
  action: async (run) => {
    const nodes = leftoverTaints(run);
    // A taint that stays has been reported, and is no reason to stop.
    if (await removeTaints(run, nodes))
      run.progress.notes.add(
        `removed the taint of an interrupted run from ${counted(nodes.length, "node")}`,
      );
  },
};

function leftoverTaints({ planned }: Pick<RunState, "planned">): readonly string[] {
  return planned.plan.changes.flatMap((change) =>
    change.kind === "remove-taints" ? change.nodes : [],
  );
}

export const restoreAutoscalerAnnotations: Step = {
  name: "restore-autoscaler-annotations",
  title: "Restore the autoscaler annotations of an interrupted run",
  changesCluster: true,
  // If a worker is pending, its drain fills the protected ones first, and then releases them.
  isDue: (run) =>
    run.planned.plan.changes.some(({ kind }) => kind === "restore-autoscaler-annotations") &&
    pendingTurns(run, "upgrade-worker").length === 0,
  precondition: requireBackup,
  action: async (run) => {
    await releaseWorkers(run);
    run.progress.notes.add("restored the autoscaler annotations of an interrupted run");
  },
};

/** Removes the annotations of a killed run's attempts, and of fallbacks that are resolved or cleared by name. */
export const clearFallbacks: Step = {
  name: "lift-fallbacks",
  title: "Clear the annotations of earlier upgrades",
  changesCluster: true,
  // The baseline of a node that has not recovered must outlast the repair of another.
  isDue: (run) => pendingClears(run).length > 0 && hopPolicy(run).verifiesEarlierRunsFirst,
  precondition: requireBackup,
  action: clearAll,
};

function pendingClears({ planned }: Pick<RunState, "planned">): readonly ClearFallback[] {
  return planned.plan.changes.filter((change) => change.kind === "lift-fallback");
}

async function clearAll(run: RunState): Promise<void> {
  for (const { node } of pendingClears(run)) {
    const keepsAttempt = run.planned.plan.installations?.some((each) => each.node === node);
    const reason = await clearFallback(run, node, { keepsAttempt });
    if (reason !== undefined) {
      throw new UpgradeError("CLUSTER_CALL_FAILED", { values: { reason } });
    }
    run.progress.notes.add(`removed the annotations of an earlier upgrade from ${node}`);
  }
}
