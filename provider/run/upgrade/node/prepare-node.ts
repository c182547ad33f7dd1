// The phases of a turn before its first change.
import { hasCode } from "../../../errors/upgrade-error";
import { isInPlace, isPatch } from "../../../model/changes/parts";
import { awaitNodeConditions, observeHookEffects } from "../../cluster/conditions/node-conditions";
import { warnOfRemainingWork } from "../../cluster/drain/await-work";
import { cordon } from "../../cluster/cordon/cordon";
import { renewBackup, renewBackupBeforeDrain } from "../../cluster/etcd/backup";
import { factsOfNode, runHooks } from "../../job/notify/hooks";
import { requireImage } from "../../cluster/images/pull-image";
import { countServingApiServers } from "../../cluster/control-plane/serving-api-servers";
import { beforeDown, throwIfStopped } from "../../job/stopping";
import { recordBaseline } from "../../cluster/workloads/workload-baseline";
import { awaitSafe } from "./boot-image";
import { keepPreviousConfiguration } from "./changed-turns";
import { checkDrainAllowed, drainUnlessSingle } from "./drain-node";
import { copyEntriesToNodes } from "./node-copies";
import { kubeletPatch, type NodeTurn } from "./node-turn";
import { requireDataConsent } from "../../cluster/drain/local-data";
import { requireEtcdImage } from "../../cluster/images/etcd-image";

/** Waits until the node may change, and records what it has. Changes nothing on it. */
export async function checkNode(turn: NodeTurn): Promise<void> {
  const { run, node, change } = turn;
  await requireImage(run, change);
  // A missing image must stop the run while the node is in service.
  const kubelet = kubeletPatch(turn);
  if (kubelet !== undefined && kubelet !== change) await requireImage(run, kubelet);
  await run.analysis.verifyEarlierTurns(run, node.name);
  const clearEarlierNodes = run.turns.prepareClearance();
  const reads = await awaitNodeConditions(turn, isInPlace(change) ? "in-place" : "before");
  clearEarlierNodes();
  throwIfStopped(run, beforeDown(node.name));
  await copyEntriesToNodes(run);
  if (isInPlace(change)) return;
  await recordBaseline(run, [node.name], { withReplicas: true, isRetry: true, reads });
  await checkDrainAllowed(run, node.name);
  await requireDataConsent(run, { node: node.name, reboots: !isPatch(change) });
  if (isPatch(change)) return;
  await keepPreviousConfiguration(turn);
  await run.analysis.recordBaseline(run, node, "boot");
  await countServingApiServers(run, node);
}

export async function takeOutOfService(turn: NodeTurn): Promise<void> {
  const { run, node, change } = turn;
  turn.openHooks = "all";
  await runHooks(run, { moment: "beforeNode", ...factsOfNode(change) });
  await observeHookEffects(turn);
  await renewBackupBeforeDrain(run, node);
  // Talos removes an image that it has not used for an hour, and the waits may have taken longer (v1.13.0
  // controllers/cri/image_gc.go).
  await requireImage(run, change);
  await requireEtcdImage(run, change);

  while (!(await run.analysis.verifyDrain(turn, await cordonAndDrain(turn))))
    await awaitNodeConditions(turn, "before");

  await renewBackup(run);
  await awaitSafe(turn);
  await warnOfRemainingWork(run, node.name);
  requireNoObstacle(turn);
}

/** It is interrupted if a pod that it has evicted fails on a node that was changed earlier. */
async function cordonAndDrain(turn: NodeTurn): Promise<"finished" | "interrupted"> {
  const { run, node } = turn;
  run.progress.nodes.startUpgrade(node.name);
  // A request that fails may still have cordoned the node.
  turn.cordon = { wasCordoned: true };
  turn.cordon = { wasCordoned: await cordon(run.ports, node.name) };
  try {
    turn.replaced = await drainUnlessSingle(turn);
    run.turns.drained.add(node.name);
    return "finished";
  } catch (error) {
    if (hasCode(error, "CHANGED_NODE_UNHEALTHY")) return "interrupted";
    throw error;
  }
}

/** Call before each part. Another worker may have met a regression, which this change would spread. */
export function requireNoObstacle({ run, node }: NodeTurn): void {
  if (run.regressions.error !== undefined) throw run.regressions.error;
  throwIfStopped(run, beforeDown(node.name));
}
