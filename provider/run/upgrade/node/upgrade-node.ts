import { reasonOf } from "../../../errors/upgrade-error";
import { hasPart, isInPlace, isPatch } from "../../../model/changes/parts";
import type { UpgradeNode } from "../../../model/plan";
import { listed, nameOf } from "../../../model/text";
import { timeOfDay } from "../../../ports";
import { describeWorkload, workloadName, type WorkloadRef } from "../../../workloads/workload";
import { recordActivation } from "../../job/hop/begun-hop";
import { awaitOtherReplicas, unavailableWorkloads } from "../../cluster/drain/last-replicas";
import { pullingAhead, pullReplicaImages } from "../../cluster/drain/pull-replica-images";
import { leavePodsWithoutKubelet, leavingStrandedPods } from "../../cluster/drain/stranded-pods";
import { certainOutages } from "../../cluster/drain/surge";
import { watchPauses } from "../../cluster/drain/watch-pauses";
import type { RunState } from "../../job/run-state";
import { locatePrimaries } from "../../cluster/workloads/primaries";
import { removeTerminatedPods } from "../../cluster/workloads/terminated-pods";
import { awaitSafe, bootImage } from "./boot-image";
import { changeKubelet, testKubelet, verifyWithoutReboot } from "./change-kubelet";
import { clearAfterUpgrade } from "./fallback";
import { install } from "./install";
import { startNodeEvents } from "./node-events";
import { kubeletPatch, type NodeTurn, startTurn } from "./node-turn";
import { pauseBefore, startPause } from "./pause-between-nodes";
import { closeHooks, returnToService, successOutcome, verify } from "./return-to-service";
import { explainFailure, requireNotReverted } from "./reverted";
import { awaitNodeReady } from "./verify-node";
import { watchBootedKubelet } from "./watch-kubelet";
import { checkNode, requireNoObstacle, takeOutOfService } from "./prepare-node";
import { undoTurn } from "./undo-turn";

/**
 * Upgrades one node, after naming the workloads whose last ready replica runs on it.
 *
 * @throws UpgradeError from `awaitOtherReplicas` and `upgradeNode`.
 */
export async function upgradeNodeAlone(run: RunState, change: UpgradeNode): Promise<void> {
  const last = isInPlace(change) ? [] : await awaitOtherReplicas(run, change.node);
  await upgradeAndAwaitReplicas(run, change, last);
}

/** Like `upgradeNodeAlone`, for a caller that already knows the last replicas. */
export async function upgradeAndAwaitReplicas(
  run: RunState,
  change: UpgradeNode,
  last: readonly WorkloadRef[],
): Promise<void> {
  const drainedForKubelet = isPatch(change) && change.isDrained ? [change.node] : [];
  const stopLeavingPods = await leavePodsWithoutKubelet(run, change.node);
  await leavingStrandedPods(run, drainedForKubelet, ({ stranded, tied }) => {
    const staying = new Set([...stranded, ...tied].map(workloadName));
    if (stranded.length > 0)
      run.ports.reporter.info(
        `${change.node}: no other node can run these pods, so they stay: ${listed(stranded.map(nameOf))}`,
      );
    if (tied.length > 0)
      run.ports.reporter.info(
        `${change.node}: these pods stay with the pods that they serve or share a volume with: ${listed(tied.map(nameOf))}`,
        "progress",
      );
    const leaving = last.filter((workload) => !staying.has(describeWorkload(workload)));
    return upgradeAndWatch(run, change, leaving);
  }).finally(stopLeavingPods);
}

async function upgradeAndWatch(
  run: RunState,
  change: UpgradeNode,
  last: readonly WorkloadRef[],
): Promise<void> {
  const { node } = change;
  const { reporter } = run.ports;
  const workloads = isInPlace(change) ? [] : await unavailableWorkloads(run, node, last);
  const outages = await certainOutages(run, node, workloads);
  // The update has begun with the table of these effects, and the report has the length of each outage.
  if (outages.length > 0) {
    reporter.info(
      `${node}: runs the last ready replica of ${listed(outages.map(describeWorkload))}, which will be unavailable until a replacement is ready`,
      "progress",
    );
  }
  const endWatch = watchPauses(
    run,
    workloads,
    () => run.snapshot.nodes.length === 1 && run.progress.nodes.inFlight.has(node),
  );
  const endPodWatch = run.analysis.watchTurn(run, node);
  try {
    await pullReplicaImages(run, node, workloads);
    await upgradeNode(run, change);
  } finally {
    run.turns.drained.delete(node);
    endWatch();
    endPodWatch();
    reporter.emit({ kind: "phase-started", of: "node", name: node, does: undefined });
  }
  // Counts the switchovers that this node has caused.
  await locatePrimaries(run);
}

/**
 * Upgrades one node, from the first safety check until the cluster is healthy again.
 *
 * @throws UpgradeError from any failed check, or RUN_STOPPED until the upgrade is requested. A node that has failed stays
 * cordoned.
 */
export async function upgradeNode(run: RunState, change: UpgradeNode): Promise<void> {
  const { ports, progress } = run;
  const turn = startTurn(run, change);
  ports.reporter.emit({ kind: "phase-started", of: "node", name: change.node, does: "waits" });
  await pauseBefore(run, change.node);
  const started = timeOfDay(ports.clock);

  await checkNode(turn);
  const events = startNodeEvents(ports, change);
  try {
    await takeTurn(turn);
  } catch (thrown) {
    const error = await explainFailure(turn, thrown);
    await undoTurn(turn, error).catch((failure: unknown) => {
      ports.reporter.warn(`${change.node}: the clean-up did not finish: ${reasonOf(failure)}`);
    });
    events.failed(error);
    throw error;
  }
  events.succeeded();

  const kind = turn.node.role === "controlplane" ? "controlPlaneNodeMs" : "workerMs";
  // A reboot says little about how long the next upgrade will take.
  if (hasPart(turn.parts, "system"))
    progress.timings.add({ kind, ms: timeOfDay(ports.clock) - started });
}

async function takeTurn(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  if (!isInPlace(turn.change)) await takeOutOfService(turn);
  const kubelet = kubeletPatch(turn);
  if (kubelet !== undefined) await changeKubelet(turn, kubelet);
  if (isPatch(turn.change)) return verifyAndReturn(turn);
  await changeSystem(turn).catch(async (error: unknown) => {
    throw await verifyWithoutReboot(turn, error);
  });
  // It can pull once it is ready, and its pods take a while longer.
  await awaitNodeReady(run, turn.change, turn.bootId);
  if (kubelet !== undefined) await watchBootedKubelet(run, kubelet);
  // Workers that take their turns together would pull for the same next one.
  if (node.role === "worker" && run.progress.nodes.inFlight.size > 1) return verifyAndReturn(turn);
  await pullingAhead(run, node.name, () => verifyAndReturn(turn));
}

/** Only a reboot shows whether an unconfirmed installation has happened. If not, the new boot allows another. */
async function changeSystem(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  if (turn.kubelet !== undefined) requireNoObstacle(turn);
  await install(turn);
  recordActivation(run, node);
  if ((await bootImage(turn)) === "booted") return;
  turn.installation = undefined;
  turn.isSecondInstallation = true;
  await awaitNodeReady(run, turn.change, turn.bootId);
  await awaitSafe(turn);
  await install(turn);
  await bootImage(turn);
}

/** The one verification of all parts. */
async function verifyAndReturn(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  let hasAllPods = true;
  if (!isInPlace(turn.change)) {
    const verification = await verify(turn);
    // Until its own pods are ready, its network agent may not be. It is then compared once it is in service.
    if (verification.hasOwnPods && turn.hasBooted)
      await run.analysis.verifyChange(run, node.name, "boot", turn.change.address);
    await requireNotReverted(turn);
    await returnToService(turn, verification);
    ({ hasAllPods } = verification);
  }
  if (isPatch(turn.change)) await testKubelet(turn, turn.change);
  await run.analysis.verifyReturn(turn, { hasAllPods });
  await endTurn(turn);
}

async function endTurn(turn: NodeTurn): Promise<void> {
  const { run, change } = turn;
  const { node, to } = change;
  const component = isPatch(change) ? "kubelet" : undefined;
  if (isInPlace(change))
    run.ports.reporter.emit({ kind: "node-upgraded", node, version: to, component });
  await closeHooks(turn, successOutcome(to, component));
  if (hasPart(turn.parts, "configuration")) run.record.note({ kind: "activation-verified", node });
  startPause(run);
  if (turn.hasBooted) {
    await clearAfterUpgrade(run, node);
    await removeTerminatedPods(run, node, turn.undrainedPods);
  }
  run.turns.end(turn, "passed");
}
