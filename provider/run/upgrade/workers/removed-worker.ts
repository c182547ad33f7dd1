import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { isDeleted } from "../../cluster/cordon/cordon";
import type { RunState } from "../../job/run-state";
import { isStop } from "../../job/stopping";
import { hasStoredBaseline, releaseBaseline } from "../../cluster/workloads/stored-baselines";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";

/**
 * Runs a worker's turn. If it fails because the worker was removed, for example by an autoscaler, the error says so.
 *
 * @throws UpgradeError NODE_LEFT_KUBERNETES, and those of the turn and of `requireRecovery`.
 */
export async function detectingRemoval(
  run: RunState,
  node: string,
  turn: () => Promise<void>,
): Promise<void> {
  try {
    await turn();
  } catch (error) {
    if (isStop(error) || !(await isDeleted(run.ports.kubernetes, node))) throw error;
    // The applications that its drain disrupted must recover all the same.
    if (hasStoredBaseline(run, node)) {
      if (hasCode(error, "NODE_HAS_LESS", "LAST_REPLICA_NOT_BACK")) throw error;
      await requireRecovery(run, [node]);
      await releaseBaseline(run, node);
    }
    throw new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node }, cause: error });
  }
}
