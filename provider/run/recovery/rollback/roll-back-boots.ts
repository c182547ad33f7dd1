import type { Message } from "../../../errors/message";
import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { findPart, hasPart } from "../../../model/changes/parts";
import { isContained, runsWrongSystem } from "../../../model/containment";
import { attemptAnnotation, fallbackAnnotation } from "../../../model/fallback";
import type { Node } from "../../../model/node";
import { listed } from "../../../model/text";
import type { OpenRollback } from "../../../model/unresolved";
import { nextRollbackStep } from "../../../state/rollbacks";
import { asWaiting, callFailedError } from "../../../verify/wait-for";
import { needsEviction } from "../../../workloads/pod";
import { recordActivation } from "../../job/hop/begun-hop";
import { requireHealthChecks } from "../../cluster/checks/checks";
import { findEtcdObstacle } from "../../cluster/etcd/minor-rollback";
import { hasOldSystem } from "../../job/connection/follow-node";
import { reportWorking } from "../../job/regressions";
import { clusterNow } from "../../job/cluster-time";
import { isBrokenVersion } from "../../job/hop/hop-policy";
import { confirmSideBySide } from "../../analysis/blame/blame-nodes";
import { outcomeOf } from "../../upgrade/node/changed-turns";
import { containOrWarn, hasFailingPinnedPod, settleService } from "../../upgrade/node/containment";
import { evacuateIsolatedNodes } from "../../upgrade/node/evacuate";
import { saveEvidence } from "../../upgrade/node/evidence";
import { annotate, recordAttempt } from "../../upgrade/node/fallback";
import { copyEntriesToNodes } from "../../upgrade/node/node-copies";
import { findFault, isHealthyNow } from "../../analysis/blame/node-faults";
import type { NodeTurn } from "../../upgrade/node/node-turn";
import { releaseNodes } from "../../upgrade/node/release";
import {
  closeHooks,
  returnToService,
  successOutcome,
  verify,
} from "../../upgrade/node/return-to-service";
import {
  nodesRunningChange,
  nodesWithChange,
  nodesWithOnlyKubelet,
} from "../../job/hop/changed-nodes";
import { requireNoLoss } from "../../analysis/signals/detect-regressions";
import { moveFailingPods, setTaints } from "../../cluster/drain/move-pods";
import { listTemplate } from "../../analysis/signals/pod-signal";
import {
  mayBeOfMachine,
  isConfirmed,
  isConfirmedOfPods,
  judge,
  type ObservedRegression,
} from "../../job/owners/judge";
import type { RunState } from "../../job/run-state";
import { baselinePatch, releaseBaseline } from "../../cluster/workloads/stored-baselines";
import { removeTerminatedPods } from "../../cluster/workloads/terminated-pods";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import type { UndoneChange } from "./end-rollback";
import { noteRefusal, problemOf, summarize } from "./outcomes";
import {
  describeTarget,
  newRollback,
  type NodeRollback,
  readMachineWithRetry,
  recordRollback,
  revertNode,
  stagePrevious,
} from "./roll-back-node";
import {
  awaitScheduling,
  concludeTests,
  requireEnded,
  requireLossesStayAway,
  requireRelief,
  retestHealthChecks,
  retestSignals,
  testedRegressions,
} from "./rollback-test";
import { listSuspects, type Suspect } from "./suspects";
import { tryRestoredNodes } from "./try-restored-nodes";
import { requireSteadyComponents } from "../../cluster/control-plane/failed-components";

/** Saves the logs of the suspected nodes, and contains each or records its rollback. */
export async function applyRemedies(
  run: RunState,
  error: Pick<Rollbacks, "code">,
): Promise<readonly NodeRollback[]> {
  // Nothing changes without a backup.
  if (run.progress.backup === undefined) return [];
  const suspects = listSuspects(run);
  const rollbacks: NodeRollback[] = [];
  if (run.request.rollbackOnFailure) noteUnrecordedSuspects(run, suspects);
  for (const suspect of suspects) {
    const { name } = suspect.turn.node;
    await saveEvidence(run, name);
    const isDue = suspect.isReverted && run.request.rollbackOnFailure;
    const rollback = isDue ? await begin(run, suspect, error) : undefined;
    if (typeof rollback === "string") noteRefusal(run, name, rollback);
    if (typeof rollback === "object") rollbacks.push(rollback);
    else await leave(suspect);
  }
  if (!rollbacks.some(({ isOffline }) => isOffline)) await copyEntriesToNodes(run);
  await evacuateIsolatedNodes(run);
  if (rollbacks.length === 0) return [];
  // A node that cannot be rolled back must not hold up the others.
  const excused = suspects.map(({ turn }) => turn.node).filter(({ role }) => role === "worker");
  for (const { name } of excused) run.progress.nodes.excuse(name);
  return rollbacks;
}

function noteUnrecordedSuspects(run: RunState, suspects: readonly Suspect[]): void {
  const changed = nodesRunningChange(run);
  const withOldTalos = nodesWithOnlyKubelet(run);
  const names = run.regressions
    .judgedNodes("reverted")
    .filter((node) => !withOldTalos.includes(node))
    .filter((node) => changed.has(node) && suspects.every(({ turn }) => turn.node.name !== node));
  for (const name of names) noteRefusal(run, name, "no record says what it had before");
}

/** A node that breaks after its verification, such as during a soak, is contained too. */
async function leave({ turn, isBroken, hasPassed }: Suspect): Promise<void> {
  const { run, node } = turn;
  if (hasPassed) run.changes.amend(node.name, { isSuspect: true });
  const isSettled = outcomeOf(run, node.name) !== "awaits-rollback";
  if (isSettled && (!isBroken || run.progress.nodes.outOfService.has(node.name))) return;
  if (isBroken && hasPassed) await markUnverified(turn);
  await settleService(turn, isBroken);
}

/** A verified node has lost the annotations from which a later run knows what must recover. */
function markUnverified(turn: NodeTurn): Promise<void> {
  return recordAttempt(turn, turn.installation).catch(() => undefined);
}

/** The rollbacks that an earlier run has begun on these nodes. Throws UpgradeError ROLLBACK_CANCELLED if none is due. */
export async function resumeRollbacks(
  run: RunState,
  opened: readonly OpenRollback[],
): Promise<readonly NodeRollback[]> {
  const { nodes } = run.snapshot;
  const rollbacks: NodeRollback[] = [];
  const cancelled: OpenRollback[] = [];
  for (const open of opened) {
    const node = nodes.find(({ name }) => name === open.node);
    if (node === undefined) continue;
    if (await hasLostItsReason(run, open, node)) {
      recordRollback(run, open.node);
      cancelled.push(open);
      continue;
    }
    const rollback = await newRollback(run, open, node);
    if (node.cordonState !== undefined) rollback.turn.cordon = { wasCordoned: nodes.length > 1 };
    rollbacks.push(rollback);
  }
  if (rollbacks.length === 0) throw await cancel(run, cancelled);
  // Other workers of the killed run may be cordoned too.
  for (const { name, cordonState } of nodes)
    if (cordonState !== undefined) run.progress.nodes.contain(name);
  return rollbacks;
}

/** Whether a node that still runs the change now passes everything that it would have to pass after a rollback. */
async function hasLostItsReason(run: RunState, open: OpenRollback, node: Node): Promise<boolean> {
  const { isRequested, hasPassed } = open.rollback;
  const hasBegun = isRequested || (open.staged !== undefined && node.staged !== undefined);
  if (hasBegun || nextRollbackStep(open, node) !== "reboot") return false;
  // What failed on it may have moved to other nodes, where it works, or may fail only now and then.
  if (run.regressions.recorded().some((each) => judge(each).reverted.length > 0)) return false;
  if (hasPassed && node.cordonState !== undefined) return false;
  if (!node.machineReady || !node.kubernetesReady) return false;
  const problem =
    (await problemOf(verifyNodes(run, [node.name]))) ??
    (await problemOf(requireHealthChecks(run, "before the rollback")));
  return problem === undefined;
}

/** The run cannot go on with the upgrade, because the preflight checks have seen only the rollback. */
async function cancel(run: RunState, cancelled: readonly OpenRollback[]): Promise<UpgradeError> {
  const names = cancelled.map(({ node }) => node);
  const contained = run.snapshot.nodes.filter(
    (node) => names.includes(node.name) && isContained(node),
  );
  await releaseNodes(run, contained);
  const codes = listed([...new Set(cancelled.map(({ rollback }) => rollback.code))]);
  return new UpgradeError("ROLLBACK_CANCELLED", { values: { nodes: listed(names), codes } });
}

/** Records the rollback of a node. Returns the reason if there can be none. */
async function begin(
  run: RunState,
  { turn, isBroken, hasPassed }: Suspect,
  { code }: Pick<Rollbacks, "code">,
): Promise<NodeRollback | string> {
  const { name } = turn.node;
  const changed = run.changes.of(name);
  if (changed === undefined) return "the run has begun another hop since";
  const obstacle =
    run.stopping.reason()?.reason ?? findObstacle(turn) ?? (await findEtcdObstacle(run, changed));
  if (obstacle !== undefined) return obstacle;
  const live = await readMachineWithRetry(turn).catch((error: unknown) => void asWaiting(error));
  if (live === undefined) return "it does not respond to the Talos API";
  const change = findChangeSince(turn, live);
  if (change !== undefined) return change;
  const { bootId, talosVersion: version, configurationDigest: configuration } = live;
  const record = { code, bootId, version, configuration, hasPassed, isRequested: false };
  const rollback = await newRollback(run, { ...changed, rollback: record }, live);
  rollback.turn.cordon = turn.cordon;
  rollback.turn.hasPinnedPods = turn.hasPinnedPods;
  rollback.turn.undrainedPods = turn.undrainedPods;
  rollback.turn.previousConfiguration = turn.previousConfiguration;
  rollback.turn.change = { ...rollback.turn.change, rebootMode: turn.change.rebootMode };
  run.record.note({ kind: "step-started", step: "roll-back" });
  recordRollback(run, name, record);
  if (!hasPassed || rollback.isOffline) return rollback;
  await markUnverified(turn);
  // Before any wait, so that a rollback that is blocked or killed leaves no broken node in service.
  if (isBroken) await containOrWarn(rollback.turn);
  return rollback;
}

/** What someone else has done to the node since its reboot, if that rules out a rollback. */
function findChangeSince(turn: NodeTurn, live: Node): string | undefined {
  const runs = { version: live.talosVersion, schematic: live.schematic?.id };
  if (live.bootId === turn.bootId || runs.version !== turn.change.to || hasOldSystem(runs, turn))
    return "it does not run what this run has installed";
  if (turn.node.staged !== undefined && live.staged !== undefined)
    return "another machine configuration has been staged on it since";
  return undefined;
}

function findObstacle(turn: NodeTurn): string | undefined {
  const { run, node, change } = turn;
  if (change.noRollback !== undefined) return change.noRollback;
  if (turn.parts.length === 0) return "its reboot changed nothing";
  const hasBrokenVersion = hasPart(turn.parts, "system") && isBrokenVersion(run, change.from);
  if (runsWrongSystem(node) || hasBrokenVersion) return "its previous system had failed too";
  if (node.staged !== undefined && turn.previousConfiguration === undefined)
    return "its previous machine configuration is not known";
  return undefined;
}

/** The rollbacks of a run, and what they have found. */
export interface Rollbacks {
  readonly all: NodeRollback[];
  /** Why a node is unhealthy on its previous system too. */
  readonly unhealthy: Map<string, UpgradeError>;
  readonly untested: string[];
  /** Of the error that has caused them. */
  readonly code: string;
  failure: Message;
}

export function namesOf(rollbacks: readonly NodeRollback[]): readonly string[] {
  return rollbacks.map(({ open }) => open.node);
}

/**
 * If the first rollback confirms a regression, the other nodes follow. Workloads and health checks are required at the
 * end, because any of the nodes may break them. Returns what still fails.
 */
export async function revertAndVerify(
  run: RunState,
  first: readonly NodeRollback[],
  rollbacks: Rollbacks,
): Promise<UpgradeError | undefined> {
  const { all, unhealthy } = rollbacks;
  const since = clusterNow(run);
  await revertInTurn(run, first, rollbacks);
  if (unhealthy.size === 0) rollbacks.untested.push(...(await awaitScheduling(run)));
  const { confirmed, unconfirmed } = await retestSignals(run, testedOn(run, namesOf(first)));
  if (confirmed !== undefined) rollbacks.failure = summarize(confirmed);
  const restored = first.map(({ turn }) => turn);
  if (confirmed !== undefined || (await confirmSideBySide(run, restored)))
    await revertInTurn(run, await applyRemedies(run, confirmed ?? rollbacks), rollbacks);
  const [ofNode] = unhealthy.values();
  const problem = ofNode ?? unconfirmed ?? (await verifyWorkloads(run, rollbacks));
  for (const { turn } of all) {
    const ofTurn = testedOn(run, [turn.node.name]).filter(
      ({ signal }) => signal === "node" || signal === "workloads",
    );
    const persists = problem !== undefined && (await findFault(turn)) !== undefined;
    concludeTests(run, ofTurn, persists ? "keeps-failing" : "works");
  }
  const ofOthers = problem ?? (await problemOf(requireEnded(run, onKeptNodes(run))));
  return ofOthers ?? (await retestHealthChecks(run)) ?? watchRestored(run, rollbacks, since);
}

/** A node that has failed its verification with the change has passed the same one now, and needs no watch. */
async function watchRestored(
  run: RunState,
  { all, unhealthy }: Rollbacks,
  since: number,
): Promise<UpgradeError | undefined> {
  const late = namesOf(all.filter(({ open }) => open.rollback.hasPassed));
  try {
    await requireLossesStayAway(run, late, since);
    return undefined;
  } catch (error) {
    // A failed request does not show that the loss has returned.
    if (!hasCode(error, "CHECKS_FAILED")) throw error;
    for (const node of late) if (node === error.values["node"]) unhealthy.set(node, error);
    return error;
  }
}

/** The confirmed regressions of nodes that could not go back. The rollback of other nodes does not show that they have ended. */
function onKeptNodes(run: RunState): readonly ObservedRegression[] {
  return run.regressions
    .concluded()
    .filter(
      (each) => isConfirmed(each) && each.nodes.some((node) => !run.changes.isRolledBack(node)),
    );
}

function testedOn(
  run: Pick<RunState, "regressions">,
  nodes: readonly string[],
): readonly ObservedRegression[] {
  return testedRegressions(run).filter((each) =>
    judge(each).reverted.some((node) => nodes.includes(node)),
  );
}

async function verifyWorkloads(
  run: RunState,
  { all, unhealthy, untested }: Rollbacks,
): Promise<UpgradeError | undefined> {
  const names = namesOf(all);
  let problem = await problemOf(verifyNodes(run, names));
  if (problem === undefined) {
    const test = await tryRestoredNodes(run, run.regressions.concluded(), names);
    untested.push(...test.untested);
    problem = test.problem;
  }
  if (problem !== undefined) for (const name of names) unhealthy.set(name, problem);
  return problem;
}

async function revertInTurn(
  run: RunState,
  next: readonly NodeRollback[],
  { all, unhealthy }: Rollbacks,
): Promise<void> {
  all.push(...next);
  for (const name of namesOf(next)) run.progress.nodes.excuse(name);
  if (!next.some(({ isOffline }) => isOffline)) await run.record.flush();
  for (const rollback of next) await stagePrevious(rollback);
  for (const rollback of next) {
    const problem = await rollBackNode(rollback);
    if (problem !== undefined) unhealthy.set(rollback.open.node, problem);
  }
}

/** Call if the rollbacks have stopped half-way. */
export async function abandonRollbacks({ all }: Rollbacks, error: unknown): Promise<void> {
  for (const { turn } of all) {
    await settleService(turn, turn.cordon !== undefined);
    await closeHooks(turn, "ROLLBACK_UNFINISHED");
  }
  const [only, other] = all;
  if (only && !other && hasCode(error, "NODE_LEFT_KUBERNETES")) await releaseRemovedNode(only.turn);
}

/** An autoscaler may remove the node that its rollback has emptied. If that machine may be the cause, the second try decides. */
async function releaseRemovedNode(turn: NodeTurn): Promise<void> {
  const { run } = turn;
  const regressions = run.regressions.due();
  if (!regressions.every(mayBeOfMachine) || !isOnlySystem(turn)) return;
  if (regressions.length === 0 || run.hopRecord.current?.wasCleared) return;
  if ((await problemOf(withdrawHold(turn))) !== undefined) return;
  run.changes.forget([turn.node.name]);
  for (const each of regressions) reportWorking(run, each);
}

function isOnlySystem({ parts }: NodeTurn): boolean {
  return parts.length === 1 && hasPart(parts, "system");
}

/** Contains the nodes that are still unhealthy. `regressions` are those that the rollbacks were for. */
export async function closeRollbacks(
  run: RunState,
  { all, unhealthy }: Rollbacks,
  regressions: readonly ObservedRegression[],
): Promise<UndoneChange> {
  const turns = all.map(({ turn }) => turn);
  for (const turn of turns) await end(turn, unhealthy.has(turn.node.name));
  // A pod that has tested a node must not stay where it cannot work.
  for (const { subject } of regressions.filter(isConfirmedOfPods)) {
    const contained = run.progress.nodes.outOfService;
    const pods = contained.size === 0 ? [] : await listTemplate(run, subject);
    await moveFailingPods(
      run,
      pods.filter((pod) => !pod.ready && contained.has(pod.node) && needsEviction(pod)),
    );
  }
  const hop = run.hopRecord.current;
  const upgraded = [...nodesWithChange(run)];
  return {
    hop,
    regressions,
    undone: [listed(all.map(({ open }) => `${open.node} to ${describeTarget(open)}`))],
    remaining: upgraded.length === 0 ? [] : [`the change on ${listed(upgraded)}`],
    wasRetried: hop?.wasCleared === true,
    isAlwaysHeld: !turns.every(isOnlySystem),
    withdrawHold: async () => {
      for (const turn of turns) {
        // The node stays unverified, so the next run waits for its recovery.
        await recordAttempt(turn, undefined);
        await withdrawHold(turn);
      }
    },
  };
}

async function withdrawHold({ run, parts, node: { name: node } }: NodeTurn): Promise<void> {
  const reason = await annotate(run.ports, node, { [fallbackAnnotation]: null });
  if (reason !== undefined) throw callFailedError(reason);
  run.progress.fallbacks.clear(node);
  const image = findPart(parts, "system")?.image ?? "";
  run.record.note({ kind: "rejection-withdrawn", node, image });
  run.changes.amend(node, { hasFailed: undefined, isSuspect: undefined, verified: undefined });
  run.hopRecord.amend({ wasCleared: true });
}

/** Returns the error if the node is unhealthy on its previous system too. */
async function rollBackNode(rollback: NodeRollback): Promise<UpgradeError | undefined> {
  const { open, turn } = rollback;
  const { node } = open;
  const { progress, ports } = turn.run;
  progress.health.invalidate();
  progress.nodes.startUpgrade(node);
  ports.reporter.emit({ kind: "node-rolling-back", node });
  try {
    await revertNode(rollback);
    const problem = await problemOf(verify(turn).then((done) => returnToService(turn, done)));
    if (problem === undefined) progress.nodes.returnToService(node);
    else progress.nodes.excuse(node);
    // Only the nodes that still have the change need to keep pods away. The next run removes a taint that stays.
    await problemOf(setTaints(turn.run, [node], "absent"));
    return problem;
  } finally {
    progress.nodes.endTurn(node);
    ports.reporter.emit({ kind: "phase-started", of: "node", name: node, does: undefined });
  }
}

export async function verifyNodes(run: RunState, nodes: readonly string[]): Promise<void> {
  // First, because a pod may fail again during that watch.
  await requireSteadyComponents(run, nodes);
  await requireRecovery(run, nodes);
  for (const node of nodes) await requireNoLoss(run, node);
  await requireRelief(run, nodes);
}

/** The fallback annotation stays, because it holds the version back. */
async function end(turn: NodeTurn, isBroken: boolean): Promise<void> {
  const { run } = turn;
  const { node, to } = turn.change;
  if (isBroken) {
    // A configuration that the rollback has activated may be the cause, and must then reach no other node.
    recordActivation(run, turn.node);
    await saveEvidence(run, node);
    // The fix of a pinned workload creates a pod, which a cordon would keep Pending.
    turn.hasPinnedPods ||= (await isHealthyNow(turn)) && (await hasFailingPinnedPod(run, node));
    await settleService(turn, true);
  } else {
    // It is still cordoned if only the rollback of Kubernetes has repaired it.
    if (turn.cordon !== undefined) await settleService(turn, false);
    await removeTerminatedPods(run, node, turn.undrainedPods);
    await releaseBaseline(run, node).catch(() => undefined);
    await annotate(run.ports, node, { ...baselinePatch(run, node), [attemptAnnotation]: null });
  }
  await closeHooks(turn, isBroken ? "ROLLBACK_DID_NOT_HELP" : successOutcome(to));
  recordRollback(run, node);
}
