import type { UpgradeError } from "../../../errors/upgrade-error";
import { requireChecksOfChange } from "../../cluster/checks/checks";
import { toUpgradeError } from "../../job/run-result";
import type { RunState } from "../../job/run-state";
import { ignoringGracefulStops, isGracefulStop } from "../../job/stopping";
import { requirePaths, requirePodNetwork } from "../manifests/data-path";
import { finishKubeletWatches } from "../node/watch-kubelet";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import { checkRemainingFailures } from "./remaining-failures";
import { awaitPods, unsteadiness } from "../../cluster/workloads/await-pods";
import { excuseOf } from "../../cluster/workloads/excuses";
import { clusterWideChange } from "../../../model/changes/kubernetes-change";
import { provenMs } from "../../../model/watches";
import { pacedMs } from "../../../ports";

/**
 * A window, a deadline or a pause can end a run between a change and the checks before the next one. This makes those
 * checks, and returns their failure in place of the stop. Any other error is returned as it is.
 */
export async function verifyBeforeStop(run: RunState, error: UpgradeError): Promise<UpgradeError> {
  if (!isGracefulStop(run, error) || run.changes.begun.length === 0) return error;
  try {
    await verifyLastChange(ignoringGracefulStops(run));
    return error;
  } catch (failure) {
    return toUpgradeError(failure);
  }
}

async function verifyLastChange(run: RunState): Promise<void> {
  const { hopRecord, progress } = run;
  await finishKubeletWatches(run);
  // No later round will reach the nodes whose test is not due.
  run.comparisons.paths.expire();
  await run.analysis.requireChangedNodesHealthy(run, { stage: "ending" });
  // The turn of a node that reboots has verified these.
  if (hopRecord.current?.kind === "kubernetes") {
    await requirePodNetwork(run);
    await requireRecovery(run, [...progress.workloadBaselines.keys()]);
    await awaitRestartedPods(run);
  }
  await requireChecksOfChange(run, "after the last change");
  // A pod may have crashed during those waits, and is ready again between its crashes.
  await run.analysis.requireChangedNodesHealthy(run, { stage: "ending" });
  // A repair or a way back may not have reached what still fails.
  if (!hopRecord.current?.isUpgrade || hopRecord.current.isRepair) return;
  // kube-proxy and the add-ons also run on the nodes that still wait for their turn.
  if (clusterWideChange(hopRecord.current) !== undefined) await requirePaths(run);
  await checkRemainingFailures(run);
}

/** One exit is routine when an API server restarts. This gives a second one time to show, as the next changes would. */
async function awaitRestartedPods(run: RunState): Promise<void> {
  await awaitPods(run, {
    what: "the pods that have restarted to keep running",
    deadlineMs: pacedMs(run.ports.clock, provenMs),
    problemOf: (pod) =>
      run.pods.hasTemplateRestarted(pod) && excuseOf(run, pod) === undefined
        ? unsteadiness(run, pod, provenMs)
        : undefined,
  });
}
