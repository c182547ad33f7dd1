import { hasCode, reasonOf, UpgradeError } from "../../../errors/upgrade-error";
import { hasPart, isInPlace, isPatch } from "../../../model/changes/parts";
import type { UpgradeNode } from "../../../model/plan";
import { listed, nameOf } from "../../../model/text";
import { timeOfDay } from "../../../ports";
import { asWaiting } from "../../../verify/wait-for";
import { describeWorkload, workloadName, type WorkloadRef } from "../../../workloads/workload";
import { recordActivation } from "../../job/hop/begun-hop";
import { awaitNodeConditions, observeHookEffects } from "../../cluster/conditions/node-conditions";
import { warnOfRemainingWork } from "../../cluster/drain/await-work";
import { cordon } from "../../cluster/cordon/cordon";
import { awaitOtherReplicas, unavailableWorkloads } from "../../cluster/drain/last-replicas";
import { pullingAhead, pullReplicaImages } from "../../cluster/drain/pull-replica-images";
import { leavePodsWithoutKubelet, leavingStrandedPods } from "../../cluster/drain/stranded-pods";
import { certainOutages, countingDetachedPods, reattachPods } from "../../cluster/drain/surge";
import { watchPauses } from "../../cluster/drain/watch-pauses";
import { renewBackup, renewBackupBeforeDrain } from "../../cluster/etcd/backup";
import { isOfBoot } from "../../job/error-kinds";
import { concludeRegression } from "../../job/regressions";
import { factsOfNode, runHooks } from "../../job/notify/hooks";
import { requireImage } from "../../cluster/images/pull-image";
import { countServingApiServers } from "../../cluster/control-plane/serving-api-servers";
import type { RunState } from "../../job/run-state";
import { beforeDown, isStop, throwIfStopped } from "../../job/stopping";
import { locatePrimaries } from "../../cluster/workloads/primaries";
import { removeTerminatedPods } from "../../cluster/workloads/terminated-pods";
import { recordBaseline } from "../../cluster/workloads/workload-baseline";
import { awaitSafe, bootImage } from "./boot-image";
import { changeKubelet, testKubelet, verifyWithoutReboot } from "./change-kubelet";
import { keepPreviousConfiguration } from "./changed-turns";
import { settleService } from "./containment";
import { checkDrainAllowed, drainUnlessSingle } from "./drain-node";
import { saveEvidence } from "./evidence";
import { clearAfterUpgrade, recordFailedAttempt } from "./fallback";
import { install } from "./install";
import { copyEntriesToNodes } from "./node-copies";
import { startNodeEvents } from "./node-events";
import { kubeletPatch, type NodeTurn, startTurn } from "./node-turn";
import { pauseBefore, startPause } from "./pause-between-nodes";
import { closeHooks, returnToService, successOutcome, uncordon, verify } from "./return-to-service";
import { explainFailure, requireNotReverted } from "./reverted";
import { awaitNodeReady } from "./verify-node";
import { requireDataConsent } from "../../cluster/drain/local-data";
import { requireEtcdImage } from "../../cluster/images/etcd-image";
import { openKubeletWatch } from "./watch-kubelet";

/**
 * Upgrades one node, after naming the workloads whose last ready replica runs on it.
 *
 * @throws UpgradeError from `awaitOtherReplicas` and `upgradeNode`.
 */
export async function upgradeNodeAlone(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const last = isInPlace(change) ? [] : await awaitOtherReplicas(run, change.node);
  await upgradeAndAwaitReplicas(run, change, { last, deadlineMs });
}

/** Like `upgradeNodeAlone`, for a caller that already knows the last replicas. */
export async function upgradeAndAwaitReplicas(
  run: RunState,
  change: UpgradeNode,
  { last, deadlineMs }: { last: readonly WorkloadRef[]; deadlineMs: number },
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
    return upgradeAndWatch(run, change, { last: leaving, deadlineMs });
  }).finally(stopLeavingPods);
}

async function upgradeAndWatch(
  run: RunState,
  change: UpgradeNode,
  { last, deadlineMs }: { last: readonly WorkloadRef[]; deadlineMs: number },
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
    { ports: countingDetachedPods(run), request: run.request },
    workloads,
    () => run.snapshot.nodes.length === 1 && run.progress.nodes.inFlight.has(node),
  );
  const endPodWatch = run.analysis.watchPodsDuringTurn(run, node);
  try {
    await pullReplicaImages(run, node, workloads);
    await upgradeNode(run, change, deadlineMs);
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
export async function upgradeNode(
  run: RunState,
  change: UpgradeNode,
  deadlineMs: number,
): Promise<void> {
  const { ports, progress } = run;
  const turn = startTurn(run, change, deadlineMs);
  ports.reporter.emit({ kind: "phase-started", of: "node", name: change.node, does: "waits" });
  await pauseBefore(run, change.node);
  const started = timeOfDay(ports.clock);

  await check(turn);
  const events = startNodeEvents(ports, change);
  try {
    await takeTurn(turn);
  } catch (thrown) {
    const error = await explainFailure(turn, thrown);
    await undo(turn, error).catch((failure: unknown) => {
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
  if (kubelet !== undefined) await openKubeletWatch(run, node.name);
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

/** Call before each part. Another worker may have met a regression, which this change would spread. */
function requireNoObstacle({ run, node }: NodeTurn): void {
  if (run.regressions.error !== undefined) throw run.regressions.error;
  throwIfStopped(run, beforeDown(node.name));
}

/** The one verification of all parts. */
async function verifyAndReturn(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  let hasAllPods = true;
  if (!isInPlace(turn.change)) {
    const verification = await verify(turn);
    // Until its own pods are ready, its network agent may not be. It is then compared once it is in service.
    if (verification.hasOwnPods && turn.hasBooted)
      await run.analysis.requireNoLoss(run, node.name, turn.change.address);
    await requireNotReverted(turn);
    await returnToService(turn, verification);
    ({ hasAllPods } = verification);
  }
  if (isPatch(turn.change)) await testKubelet(turn, turn.change);
  else await run.analysis.startObservation(run, node.name);
  if (!hasAllPods) {
    await run.analysis.requireEvictedWorkloads(turn);
    await requireNotReverted(turn);
  }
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

async function check(turn: NodeTurn): Promise<void> {
  const { run, node, change, deadlineMs } = turn;
  await requireImage(run, change, deadlineMs);
  // A missing image must stop the run while the node is in service.
  const kubelet = kubeletPatch(turn);
  if (kubelet !== undefined && kubelet !== change) await requireImage(run, kubelet, deadlineMs);
  await run.analysis.awaitTestablePods(run, node.name);
  await run.analysis.requireChangedNodesHealthy(run);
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
  await run.analysis.recordNodeBaseline(run, node);
  await countServingApiServers(run, node);
  await run.analysis.recordApiServer(run, node);
}

async function takeOutOfService(turn: NodeTurn): Promise<void> {
  const { run, node, change, deadlineMs } = turn;
  turn.openHooks = "all";
  await runHooks(run, { moment: "beforeNode", ...factsOfNode(change) });
  await observeHookEffects(turn);
  await renewBackupBeforeDrain(run, node);
  // Talos removes an image that it has not used for an hour, and the waits may have taken longer (v1.13.0
  // controllers/cri/image_gc.go).
  await requireImage(run, change, deadlineMs);
  await requireEtcdImage(run, change, deadlineMs);

  while (!(await cordonAndDrain(turn))) await tryWayBack(turn);
  await run.analysis.requireChangedNodesHealthy(run);

  await renewBackup(run);
  await awaitSafe(turn);
  await warnOfRemainingWork(run, node.name);
  requireNoObstacle(turn);
}

/** Returns false if a pod that it has evicted fails on a node that was changed earlier. */
async function cordonAndDrain(turn: NodeTurn): Promise<boolean> {
  const { run, node } = turn;
  run.progress.nodes.startUpgrade(node.name);
  // A request that fails may still have cordoned the node.
  turn.cordon = { wasCordoned: true };
  turn.cordon = { wasCordoned: await cordon(run.ports, node.name) };
  try {
    turn.replaced = await drainUnlessSingle(turn);
    run.turns.drained.add(node.name);
  } catch (error) {
    if (hasCode(error, "CHANGED_NODE_UNHEALTHY")) return false;
    throw error;
  }
  return turn.run.analysis.awaitMovedPods(turn);
}

/** Returns the drained node to service, so that the failing pod can be tried on it. Throws unless the change is innocent. */
async function tryWayBack(turn: NodeTurn): Promise<void> {
  const { run, node } = turn;
  run.turns.drained.delete(node.name);
  run.ports.reporter.warn(
    `${node.name}: returns to service for now, because one of its pods fails on a changed node`,
  );
  try {
    await uncordon(turn, { staysProtected: false });
    await turn.run.analysis.testMovedPods(turn);
  } finally {
    // Until the verdict, the pod that a surge has detached keeps serving.
    await reattachPods(run.ports, node.name).catch((error: unknown) => void asWaiting(error));
  }
  await awaitNodeConditions(turn, "before");
}

/** Everything that happens after a phase has failed. A failure in here must not replace that error. */
async function undo(turn: NodeTurn, error: unknown): Promise<void> {
  await recordFailedAttempt(turn, error);
  const hasBooted = turn.hasBooted || isOfBoot(error);
  const isUnverified = turn.kubelet !== undefined && !turn.kubelet.isVerified;
  // A drained node stays cordoned unless its new kubelet was verified. The rest is left to `rollBackAfter`.
  if (isPatch(turn.change) || (isUnverified && !hasBooted))
    await settleService(turn, isUnverified && turn.cordon !== undefined && !isStop(error));
  else await settleBoot(turn, error);
  await closeHooks(turn, error instanceof UpgradeError ? error.code : "failed");
}

async function settleBoot(turn: NodeTurn, error: unknown): Promise<void> {
  const { run, node } = turn;
  const regression = await turn.run.analysis.blameFailedTurn(turn, error);
  if (regression !== undefined) concludeRegression(run, regression);
  const isChanged = turn.hasBooted || isOfBoot(error);
  const isContained = run.regressions.judgedNodes("contained").includes(node.name);
  const isSuspected = isContained || run.regressions.judgedNodes("suspected").includes(node.name);
  // The logs also explain a failed installation.
  if (!isStop(error) && (isChanged ? isSuspected : turn.isAttemptOpen))
    await saveEvidence(run, node.name);
  const awaitsRollback =
    isChanged &&
    run.request.rollbackOnFailure &&
    run.regressions.judgedNodes("reverted").includes(node.name);
  if (isChanged) run.turns.end(turn, awaitsRollback ? "awaits-rollback" : "failed");
  if (!awaitsRollback) await settleService(turn, isContained);
}
