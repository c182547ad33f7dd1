// The kubelet of a node whose turn in a Talos hop changes both.
import { deferredPatch } from "../../../model/changes/node-patches";
import { requireImage } from "../../cluster/images/pull-image";
import { applyKubelet } from "./change-kubelet";
import type { NodeTurn } from "./node-turn";
import { verify } from "./return-to-service";
import { requireNotReverted } from "./reverted";
import { awaitApiServer } from "./verify-node";
import { openKubeletWatch } from "./watch-kubelet";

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
  await applyKubelet(turn, { ...patch, address: turn.change.address });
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
