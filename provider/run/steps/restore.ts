import type { ClearFallback, RestoreCordon } from "../../model/plan";
import { cordonsRestored, coredns, machinesRunning, nodesReady } from "../../verify/checks";
import { UpgradeError } from "../../errors/upgrade-error";
import { restoreCordon } from "../drain/cordon";
import { runHooks } from "../hooks";
import { requireBackup, type RunState, type Step } from "../run-state";
import { waitForChecks } from "../checks";
import { clearFallback } from "../node/fallback";

/** After the backup, since it is a change, and before all else, since every drain misses a cordoned node. */
export const restoreCordons: Step = {
  name: "restore-cordons",
  title: "Undo the cordons of an interrupted run",
  repeats: "once",
  changesCluster: true,
  isDue: (run) => leftCordons(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.verifyMs,
  action: restoreAll,
  proof: (run, deadlineMs) =>
    waitForChecks(run, {
      what: "evicted pods to be scheduled again",
      checks: [nodesReady, machinesRunning, coredns, cordonsRestored],
      deadlineMs,
    }),
};

function leftCordons({ planned }: RunState): readonly RestoreCordon[] {
  return planned.plan.changes.filter((change) => change.kind === "restore-cordon");
}

/** The hooks after such a node are undone as well. */
async function restoreAll(run: RunState): Promise<void> {
  for (const { node } of leftCordons(run)) {
    await restoreCordon(run.ports, node);
    await runHooks(run, { moment: "afterNode", node, outcome: "interrupted" });
  }
}

/** Marks of upgrades whose end a killed run did not see, and fallbacks that are overcome or lifted by name. */
export const clearFallbacks: Step = {
  name: "lift-fallbacks",
  title: "Remove the marks of earlier upgrades",
  repeats: "once",
  changesCluster: true,
  isDue: (run) => pendingLifts(run).length > 0,
  precondition: requireBackup,
  deadlineMs: ({ timeouts }) => timeouts.verifyMs,
  action: clearAll,
  // Kubernetes has taken each patch; the loop observes and plans again.
  proof: () => Promise.resolve(),
};

function pendingLifts({ planned }: RunState): readonly ClearFallback[] {
  return planned.plan.changes.filter((change) => change.kind === "lift-fallback");
}

async function clearAll(run: RunState): Promise<void> {
  for (const { node } of pendingLifts(run)) {
    const reason = await clearFallback(run, node);
    if (reason !== undefined) {
      throw new UpgradeError("CLUSTER_CALL_FAILED", { values: { reason } });
    }
    run.record.notes.push(`removed the mark of an earlier upgrade from ${node}`);
  }
}
