import { describeFields, type Node, lockAnnotation } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import { controlPlaneOf } from "../../../model/snapshot";
import type { OpenRollback, RollbackRecord } from "../../../model/unresolved";
import { digestConfiguration } from "../../../observe/staged-configuration";
import { unlessPortError } from "../../../ports";
import { nextRollbackStep, type RollbackStep, revertedParts } from "../../../state/rollbacks";
import { callFailedError, withRetry } from "../../../verify/wait-for";
import { awaitNodeConditions } from "../../cluster/conditions/node-conditions";
import { cordon } from "../../cluster/cordon/cordon";
import { removeTaints } from "../../cluster/cordon/taints";
import { factsOfNode, runHooks } from "../../job/notify/hooks";
import { bootImage } from "../../upgrade/node/boot-image";
import { checkDrainAllowed, drainUnlessSingle } from "../../upgrade/node/drain-node";
import { writeFallback } from "../../upgrade/node/fallback";
import { followNode, ownBootId, readSystem } from "../../job/connection/follow-node";
import { newTurn, type NodeTurn } from "../../upgrade/node/node-turn";
import { readNodesWithRetry } from "../../job/connection/retried-reads";
import type { RunState } from "../../job/run-state";
import { beforeDown, throwIfStopped } from "../../job/stopping";
import { describeRedactedOutcome } from "../../job/connection/talosctl-command";
import { reattachPods } from "../../cluster/drain/surge";
import { readStaged } from "../../../observe/configuration-reader";
import { warnOfRemainingWork } from "../../cluster/drain/await-work";
import { stagedRefusals } from "../../../plan/reboot-refusals";
import { findPart } from "../../../model/changes/parts";
import { describePrevious } from "../../../model/changes/part-traits";
import { findEtcdObstacle } from "../../cluster/etcd/minor-rollback";
import { readPreviousConfiguration } from "../../upgrade/node/resumed-turn";
import { allows } from "../../../model/allow";
import { announceLosses } from "../../cluster/drain/local-data";

/** One node's rollback: a reboot without an installer, through the phases of an upgrade. */
export interface NodeRollback {
  open: OpenRollback;
  readonly turn: NodeTurn;
  /** See `Direction`. */
  readonly isOffline: boolean;
}

/** Records how far the rollback of a node has come, or without `rollback` that it has ended. */
export function recordRollback(run: RunState, node: string, rollback?: RollbackRecord): void {
  run.changes.amend(node, { hasFailed: true, rollback });
}

/** What the Talos API reports of a turn's node. Kubernetes may be down. Throws UpgradeError CLUSTER_CALL_FAILED. */
export function readMachineWithRetry({ run, node, change }: NodeTurn): Promise<Node> {
  const request = () => readMachine(run, { ...node, address: change.address });
  return withRetry(run.ports, { node: node.name, what: "it to respond", request });
}

async function readMachine({ ports }: RunState, known: Node): Promise<Node> {
  const { talos } = ports;
  const target = await followNode(ports, { node: known.name, address: known.address });
  const { address } = target;
  const bootId = await ownBootId(talos, target);
  const { stage, ready } = await talos.machineStatus(address);
  const { version, schematic } = await readSystem(talos, address);
  const active = await talos.machineConfiguration(address);
  const persistent = await talos.persistentConfiguration(address);
  const { staged, stagedEtcd } = readStaged(talos, { active, persistent });
  return {
    ...known,
    address,
    bootId,
    stage,
    machineReady: ready,
    talosVersion: version,
    schematic: schematic === undefined ? undefined : { id: schematic, factory: undefined },
    configurationDigest: digestConfiguration(active),
    staged,
    stagedEtcd,
  };
}

export async function newRollback(
  run: RunState,
  open: OpenRollback,
  live: Node,
): Promise<NodeRollback> {
  const change = rebootBack(open, live);
  // The conditions refuse a reboot into any other configuration than this one.
  const configurationDigest = open.configuration ?? live.configurationDigest;
  // Like any reboot, the rollback of an image activates what someone else has staged, once that has been checked.
  const staged = open.staged === undefined ? live.staged : undefined;
  const node = { ...live, configurationDigest, staged, extensions: [] };
  const plan = { ...run.planned.plan, changes: [change], hops: [], ungated: undefined };
  const isOffline = await hasLostKubernetes(run, live);
  const reverting: RunState = {
    ...run,
    direction: { kind: "revert", node: live.name, hasPassed: open.rollback.hasPassed, isOffline },
    planned: staged === undefined ? run.planned : { kind: "plan", plan },
  };
  const turn = newTurn(reverting, node, { change, parts: revertedParts(open) });
  turn.bootId = open.rollback.bootId;
  return { open, turn, isOffline };
}

/** The rollback's reboot in the plan's format, which the checks of a staged configuration read. */
function rebootBack(open: OpenRollback, { name, address }: Node): UpgradeNode {
  return {
    kind: open.isControlPlane ? "upgrade-control-plane-node" : "upgrade-worker",
    node: name,
    address,
    from: open.rollback.version,
    to: open.from,
    image: "",
    causes: [],
    legacy: false,
  };
}

/** Only where the cluster cannot work without the node. No other run can acquire the Lease then. */
async function hasLostKubernetes({ ports, snapshot }: RunState, node: Node): Promise<boolean> {
  const isNeeded = node.role === "controlplane" && controlPlaneOf(snapshot).length <= 2;
  if (!isNeeded || node.machineReady) return false;
  return (await unlessPortError(ports.kubernetes.nodes(node.name))) === undefined;
}

const stageMs = 60_000;

/**
 * Stages the previous machine configuration, unless someone has staged or applied another. From then on the node has it, also for a run that follows a kill.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function stagePrevious(rollback: NodeRollback): Promise<void> {
  const { open, turn, isOffline } = rollback;
  if (open.staged === undefined) return;
  const { ports, progress } = turn.run;
  const { step, live } = await readStep(rollback);
  const onDisk = live.staged?.digest ?? live.configurationDigest;
  if (step !== "reboot" || onDisk === open.configuration) return;
  const { name: node, address } = live;
  const text = turn.previousConfiguration ?? (await readPreviousConfiguration(turn.run, open));
  if (text === undefined)
    throw callFailedError(`this run cannot read the previous machine configuration of ${node}`);
  const options = { deadlineMs: stageMs, withoutLease: isOffline };
  const result = await ports.talosctl.stageConfiguration(address, text, options);
  if (result.exitCode !== 0)
    throw callFailedError(
      `${node} did not accept its previous machine configuration: ${describeRedactedOutcome(result)}`,
    );
  progress.notes.add(`the previous machine configuration was applied to ${node}`);
}

/**
 * Returns the node to what it ran before, unless it already has. It is still cordoned afterwards.
 *
 * @throws UpgradeError of the conditions, the drain and the reboot; CLUSTER_CALL_FAILED.
 */
export async function revertNode(rollback: NodeRollback): Promise<void> {
  const { turn, isOffline } = rollback;
  const { run } = turn;
  const { node, from } = rollback.open;
  if ((await readStep(rollback)).step === "reboot") {
    requireHarmlessStaged(rollback);
    run.ports.reporter.warn(`${node}: rolling back to ${describeTarget(rollback.open)}`);
    if (!isOffline) await takeOutOfService(turn);
    await reboot(rollback);
  } else if (turn.cordon !== undefined) {
    turn.openHooks = "all";
  }
  const { step, live } = await readStep(rollback);
  const { bootId } = live;
  if (step !== "verify")
    throw callFailedError(`${node} does not run ${describeTarget(rollback.open)}`);
  turn.hasBooted = true;
  const previousBootId = turn.bootId;
  run.changes.noteRollback(node, { to: from, previousBootId });
  run.progress.notes.add(`${node} was rolled back to ${describeTarget(rollback.open)}`);
  const { staged } = turn.node;
  if (staged !== undefined && staged.digest === live.configurationDigest)
    run.progress.notes.add(
      `the rollback of ${node} activated its staged change of ${describeFields(staged)}`,
    );
  const { image } = findPart(turn.parts, "system") ?? {};
  if (image === undefined) return;
  const fallback = { node, kind: "rolled-back", image, bootId, from } as const;
  // An entry that had accepted this change would have prevented the rollback, so this one is left from another.
  const needsOwnName = allows(run.request, "retry-fallback", node) || undefined;
  run.record.note({ kind: "rejected", rejection: { ...fallback, needsOwnName } });
  await writeFallback(run, fallback);
}

/** No plan has checked a change of Kubernetes or etcd, and without the Kubernetes API no condition checks anything. */
function requireHarmlessStaged({ turn: { run, node, change }, isOffline }: NodeRollback): void {
  if (node.staged === undefined) return;
  const movesKubernetes = stagedRefusals({ ...run.snapshot, nodes: [node] }, [change]).length > 0;
  if (!isOffline && !movesKubernetes && node.stagedEtcd === undefined) return;
  throw callFailedError(
    `the reboot of ${node.name} would activate a staged change of ${describeFields(node.staged)}; stage its active machine configuration again`,
  );
}

async function readStep({
  open,
  turn,
}: NodeRollback): Promise<{ readonly step: RollbackStep; readonly live: Node }> {
  const live = await readMachineWithRetry(turn);
  turn.change = { ...turn.change, address: live.address };
  return { step: nextRollbackStep(open, live), live };
}

async function takeOutOfService(turn: NodeTurn): Promise<void> {
  const { run, node, change } = turn;
  await awaitNodeConditions(turn, "before");
  const facts = (await readNodesWithRetry(run, { name: node.name })).get(node.name);
  if (facts?.annotations[lockAnnotation] !== undefined)
    throw callFailedError(`${node.name} is locked`);
  // Without a kubelet, an evicted pod never terminates.
  const isDrained = facts?.ready === true;
  if (isDrained) await checkDrainAllowed(run, node.name);
  // They would keep the evicted pods away from the nodes that still run the old system.
  await removeTaints(run);
  turn.openHooks = "all";
  await runHooks(run, { moment: "beforeNode", ...factsOfNode(change) });
  turn.cordon = { wasCordoned: true };
  turn.cordon = { wasCordoned: await cordon(run.ports, node.name) };
  await reattachPods(run.ports, node.name);
  await announceLosses(run, node.name);
  if (isDrained) turn.replaced = await drainUnlessSingle(turn);
  await awaitNodeConditions(turn, "drained");
  if (isDrained) await warnOfRemainingWork(run, node.name);
}

async function reboot(rollback: NodeRollback): Promise<void> {
  const { turn, open } = rollback;
  throwIfStopped(turn.run, beforeDown(open.node));
  // The drain takes time, in which someone may have rolled the node back.
  const { step, live } = await readStep(rollback);
  const { bootId } = live;
  if (step !== "reboot") return;
  const obstacle = await findEtcdObstacle(turn.run, open);
  if (obstacle !== undefined) throw callFailedError(obstacle);
  turn.bootId = bootId;
  rollback.open = { ...open, rollback: { ...open.rollback, bootId, isRequested: true } };
  recordRollback(turn.run, open.node, rollback.open.rollback);
  await bootImage(turn);
}

/** Such as `Talos 1.13.0 and its previous machine configuration`. */
export function describeTarget(open: OpenRollback): string {
  return describePrevious(revertedParts(open));
}
