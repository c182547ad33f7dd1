// The kubelet of a node whose turn in a Talos hop changes both.
import { deferredPatch } from "../../../model/changes/node-patches";
import type { StopCause } from "../../../ports/external";
import { requireImage } from "../../cluster/images/pull-image";
import { applyKubelet } from "./change-kubelet";
import type { NodeTurn } from "./node-turn";
import { verify } from "./return-to-service";
import { requireNotReverted } from "./reverted";
import { awaitApiServer } from "./verify-node";
import { openKubeletWatch } from "./watch-kubelet";
import { ignoringGracefulStops } from "../../job/stopping";

/** These let a turn finish, or its node would need a second drain. After any other stop, the node is only verified. */
const scheduledStops: readonly StopCause[] = ["deadline", "window-closed", "gate-closed"];

/** Call before the drain, so that a missing image stops the run while the node is in service. Throws as `requireImage`. */
export async function requireDeferredImage({
  run,
  node,
  change,
  deadlineMs,
}: NodeTurn): Promise<void> {
  const patch = deferredPatch(change, node);
  if (patch !== undefined) await requireImage(run, patch, deadlineMs);
}

/**
 * Gives a node its kubelet once it is ready on its new Talos, and before it returns to service. So a node that falls back
 * never has the new kubelet, and what fails before this point is not the kubelet's fault.
 *
 * @throws UpgradeError of `verify` and `applyKubelet`.
 */
export async function changeDeferredKubelet(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  const patch = deferredPatch(turn.change, node);
  if (patch === undefined) return;
  if (isFirstOfHop(turn)) await verifyWithOldKubelet(turn);
  else await awaitApiServer(turn);
  const { cause } = run.stopping.reason() ?? {};
  if (cause !== undefined && !scheduledStops.includes(cause)) return;
  // Another worker has met a regression, which this kubelet could spread.
  if (run.regressions.error !== undefined) return;
  await applyKubelet(
    { ...turn, run: ignoringGracefulStops(run) },
    { ...patch, address: turn.change.address },
  );
  await openKubeletWatch(run, node.name);
  const event = { node: node.name, version: patch.to, component: "kubelet" } as const;
  run.ports.reporter.emit({ kind: "node-upgraded", ...event });
}

function isFirstOfHop({ run }: NodeTurn): boolean {
  return run.hopRecord.current?.nodes.every(({ verified }) => verified === undefined) ?? true;
}

async function verifyWithOldKubelet(turn: NodeTurn): Promise<void> {
  const { run, node, change } = turn;
  const { hasOwnPods } = await verify(turn);
  if (hasOwnPods) await run.analysis.requireNoLoss(run, node.name, change.address);
  await requireNotReverted(turn);
}
