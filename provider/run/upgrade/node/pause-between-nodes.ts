import { clusterNow } from "../../job/cluster-time";
import type { RunState } from "../../job/run-state";
import { beforeDown } from "../../job/stopping";
import { watchUntil } from "./watch-until";
import { readNodesWithRetry } from "../../job/connection/retried-reads";

const intervalMs = 10_000;

export function startPause(run: RunState): void {
  run.waits.noteRecovery(clusterNow(run));
}

/**
 * Waits until `drain.pauseSeconds` have passed since the previous node recovered.
 *
 * @throws UpgradeError RUN_STOPPED, CLUSTER_CALL_FAILED.
 */
export async function pauseBefore(run: RunState, node: string): Promise<void> {
  const { nodePauseMs } = run.request;
  if (nodePauseMs === undefined) return;
  const since = run.waits.lastRecoveryAt ?? (await lastReadyTransition(run, node));
  await watchUntil(run, {
    wait: { node, what: "drain.pauseSeconds to pass after the previous node" },
    durationMs: nodePauseMs,
    until: since + nodePauseMs,
    intervalMs,
    where: beforeDown(node),
  });
}

/** When another node last became Ready, so that a retry neither skips the pause nor starts it again. */
async function lastReadyTransition(run: RunState, node: string): Promise<number> {
  const nodes = [...(await readNodesWithRetry(run, {})).values()];
  const others = nodes.filter(({ name, ready }) => name !== node && ready);
  return Math.max(...others.flatMap(({ times }) => times?.readyChanged ?? []));
}
