import { unlessPortError } from "../../../ports";
import type { RunState } from "../../job/run-state";
import { readDisplacement, type RecoveryOptions, requireRecovery } from "./workload-baseline";
import { newCachedReads } from "./cached-reads";
import { failedDaemonPodRemover } from "./failed-daemon-pods";

/** How long pods that can run only on a node wait for its DaemonSets, which may in turn need one of them. */
const pinnedWaitMs = 180_000;

/** Waits for a node's DaemonSet pods, static pods and resources. Throws the errors of `requireRecovery`. */
export async function requireOwnPods(run: RunState, node: string): Promise<void> {
  await requireRecovery(run, [node], "NODE_HAS_LESS", {
    isNodeOnly: true,
    whileWaiting: failedDaemonPodRemover(run.ports, node),
  });
}

/** Like `requireOwnPods`, for a cordoned node. Returns false if the node must be uncordoned before they are ready. */
export async function awaitOwnPods(
  run: RunState,
  node: string,
  confirmation: Pick<RecoveryOptions, "whileConfirming" | "isSteady"> = {},
): Promise<boolean> {
  const { clock, reporter } = run.ports;
  const limit = clock.now() + Math.min(pinnedWaitMs, run.request.timeouts.recoveryMs);
  const endsEarly = async (): Promise<boolean> => {
    if (clock.now() < limit || !(await hasPendingPods(run, node))) return false;
    reporter.warn(
      `${node}: returns to service before its own pods are ready, because pods that it ran can run nowhere else`,
    );
    return true;
  };
  const result = await requireRecovery(run, [node], "NODE_HAS_LESS", {
    isNodeOnly: true,
    endsEarly,
    whileWaiting: failedDaemonPodRemover(run.ports, node),
    ...confirmation,
  });
  return result === "recovered";
}

/** Whether a workload that the node ran lacks a pod for which there is no other node. False if that cannot be read. */
export async function hasPendingPods(run: RunState, node: string): Promise<boolean> {
  return (
    (await unlessPortError(readDisplacement(run, newCachedReads(run), node))) === "unscheduled"
  );
}
