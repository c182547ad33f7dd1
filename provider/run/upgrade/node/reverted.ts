import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { unlessPortError } from "../../../ports";
import { withRetry } from "../../../verify/wait-for";
import { followNode, hasOldSystem, ownBootId, readSystem } from "../../job/connection/follow-node";
import { isStop } from "../../job/stopping";
import type { NodeTurn } from "./node-turn";
import { throwIfDeleted } from "../../cluster/cordon/cordon";
import { hasPart } from "../../../model/changes/parts";

/**
 * Call after a wait for the node's health. An operator who runs `talosctl rollback` ends that wait too, but on the old
 * system.
 *
 * @throws UpgradeError NODE_FELL_BACK, NODE_LEFT_KUBERNETES, CLUSTER_CALL_FAILED.
 */
export async function requireNotReverted(turn: NodeTurn): Promise<void> {
  const error = await withRetry(turn.run.ports, {
    node: turn.node.name,
    what: "its Talos version to be read",
    request: () =>
      findReversion(turn).catch(async (failure: unknown) => {
        await throwIfDeleted(turn.run.ports.kubernetes, turn.change);
        throw failure;
      }),
  });
  if (error !== undefined) throw error;
}

/** The error of a failed turn. If the node has left its new system, that explains whatever failed afterwards. */
export async function explainFailure(turn: NodeTurn, error: unknown): Promise<unknown> {
  if (!turn.hasBooted || isStop(error) || hasCode(error, "NODE_FELL_BACK")) return error;
  return (await unlessPortError(findReversion(turn))) ?? error;
}

async function findReversion(turn: NodeTurn): Promise<UpgradeError | undefined> {
  const { run, expected } = turn;
  if (!hasPart(turn.parts, "system")) return undefined;
  const change = await followNode(run.ports, turn.change);
  const runs = await readSystem(run.ports.talos, change.address);
  if (!hasOldSystem(runs, { change, expected })) return undefined;
  const bootId = await ownBootId(run.ports.talos, change);
  const { node, image, to } = change;
  run.changes.forgetBoot(node);
  const fallback = { node, image, bootId, kind: "rolled-back" };
  const values = { ...fallback, to, runs: runs.version, cause: "reverted" };
  return new UpgradeError("NODE_FELL_BACK", { values });
}
