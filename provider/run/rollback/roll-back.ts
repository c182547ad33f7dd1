import type { Message } from "../../errors/message";
import { UpgradeError } from "../../errors/upgrade-error";
import { isContained, runsWrongSystem } from "../../model/containment";
import { attemptAnnotation } from "../../model/fallback";
import type { Node } from "../../model/node";
import type { OpenRollback } from "../../model/unresolved";
import { listed } from "../../model/text";
import { nextRollbackStep, openRollbacks } from "../../state/rollbacks";
import { asWaiting, withRetry } from "../../verify/wait-for";
import { recordActivation, recordRollback, updateChangedNode } from "../begun-hop";
import { requireHealthChecks } from "../checks";
import { containOrWarn, settleService } from "../node/containment";
import { saveEvidence } from "../node/evidence";
import { annotate, recordAttempt } from "../node/fallback";
import type { NodeTurn } from "../node/node-turn";
import { closeHooks, returnToService, successOutcome, verify } from "../node/return-to-service";
import { baselinePatch, releaseBaseline } from "../workloads/stored-baselines";
import { recordBaseline, requireRecovery } from "../workloads/workload-baseline";
import { toUpgradeError } from "../run-result";
import type { RunState } from "../run-state";
import { backUpEtcd } from "../steps/back-up";
import {
  describeTarget,
  newRollback,
  type NodeRollback,
  readMachine,
  revertNode,
  stagePrevious,
} from "./roll-back-node";
import { findEtcdObstacle } from "../etcd/minor-rollback";
import { removeTaints } from "../drain/taints";
import { hasOldSystem } from "../follow-node";
import { releaseNodes } from "../node/release";
import { evacuateIsolatedNodes } from "../node/evacuate";
import { requireNoLoss } from "../observation/observe-changes";
import { judge } from "../failure/judge";
import { concludeRegression, recordedRegressions, reportRegression } from "../failure/regressions";
import { withoutEvidence } from "../../model/regression";
import { observeChangedNodes } from "../node/observe-failure";
import { setTaints } from "../observation/move-pods";
import { isChangeCleared, releaseHolds, retestSignals } from "./rollback-test";
import { listSuspects, type Suspect } from "./suspects";
import { outcomeOf } from "../node/changed-turns";
import { noteRefusal, problemOf, summarize } from "./outcomes";
import { finishPatchRollbacks, rollBackPatches } from "./roll-back-patches";

/** Applies what the judge has decided for the changed nodes. Returns the error with which the run ends. */
export async function rollBackAfter(failed: RunState, error: UpgradeError): Promise<UpgradeError> {
  const run = withoutDeadlines(failed);
  // `finishRollbacks` has done all of this.
  if (run.planned.plan.changes.some(({ kind }) => kind === "roll-back")) return error;
  if (run.progress.hop?.kind === "kubernetes") return rollBackPatches(run, error);
  await observeChangedNodes(run, error);
  const rollbacks = await applyRemedies(run, error);
  return rollbacks.length === 0 ? error : rollBack(run, rollbacks, summarize(error));
}

/** Saves the logs of the suspected nodes, and contains each or records its rollback. */
async function applyRemedies(run: RunState, error: UpgradeError): Promise<readonly NodeRollback[]> {
  // Nothing changes without a backup.
  if (run.progress.backup === undefined) return [];
  const suspects = listSuspects(run);
  const rollbacks: NodeRollback[] = [];
  for (const suspect of suspects) {
    const { name } = suspect.turn.node;
    await saveEvidence(run, name);
    const isDue = suspect.isReverted && run.request.rollbackOnFailure;
    const rollback = isDue ? await begin(run, suspect, error) : undefined;
    if (typeof rollback === "string") noteRefusal(run, name, rollback);
    if (typeof rollback === "object") rollbacks.push(rollback);
    else await leave(suspect);
  }
  await evacuateIsolatedNodes(run);
  if (rollbacks.length === 0) return [];
  // A node that cannot be rolled back must not hold up the others.
  const excused = suspects.map(({ turn }) => turn.node).filter(({ role }) => role === "worker");
  for (const { name } of excused) run.progress.nodes.excuse(name);
  return rollbacks;
}

/** A node that breaks after its verification, such as during a soak, is contained too. */
async function leave({ turn, isBroken, hasPassed }: Suspect): Promise<void> {
  const { run, node } = turn;
  if (hasPassed) updateChangedNode(run, node.name, { isSuspect: true });
  const isSettled = outcomeOf(run, node.name) !== "awaits-rollback";
  if (isSettled && (!isBroken || run.progress.nodes.outOfService.has(node.name))) return;
  if (isBroken && hasPassed) await markUnverified(turn);
  await settleService(turn, isBroken);
}

/** A verified node has lost the annotations from which a later run knows what must recover. */
function markUnverified(turn: NodeTurn): Promise<void> {
  return recordAttempt(turn, turn.installation).catch(() => undefined);
}

/** Finishes the rollbacks of an earlier run, if the plan has any. Throws the UpgradeError that says how they ended. */
export async function finishRollbacks(started: RunState): Promise<void> {
  const run = withoutDeadlines(started);
  const planned = run.planned.plan.changes.filter((change) => change.kind === "roll-back");
  if (planned.length === 0) return;
  const { nodes } = run.snapshot;
  await backUpEtcd.action(run, run.request.timeouts.backupMs);
  run.record.note({ kind: "step-started", step: "roll-back" });
  // No later run would, because the plan is refused from now on.
  const tainted = nodes.filter((node) => node.hasWaitingTaint).map(({ name }) => name);
  await removeTaints(run, tainted);
  const names = nodes.map(({ name }) => name);
  await recordBaseline(run, names, { isRetry: true });
  if (run.progress.hop?.kind === "kubernetes")
    throw await finishPatchRollbacks(
      run,
      planned.map(({ node }) => node),
    );
  const rollbacks: NodeRollback[] = [];
  const cancelled: OpenRollback[] = [];
  for (const open of openRollbacks(run.progress.hop)) {
    const node = nodes.find(({ name }) => name === open.node);
    if (node === undefined || planned.every((change) => change.node !== open.node)) continue;
    if (await hasLostItsReason(run, open, node)) {
      recordRollback(run, open.node, undefined);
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
  for (const regression of recordedRegressions(run)) concludeRegression(run, regression);
  const codes = new Set(rollbacks.map(({ open }) => open.rollback.code));
  throw await rollBack(run, rollbacks, `An earlier run failed with ${listed([...codes])}.`);
}

/** Whether a node that still runs the change now passes everything that it would have to pass after a rollback. */
async function hasLostItsReason(run: RunState, open: OpenRollback, node: Node): Promise<boolean> {
  const { isRequested, hasPassed } = open.rollback;
  const hasBegun = isRequested || (open.staged !== undefined && node.staged !== undefined);
  if (hasBegun || nextRollbackStep(open, node) !== "reboot") return false;
  // What failed on it may have moved to other nodes, where it works, or may fail only now and then.
  if (recordedRegressions(run).some((each) => judge(each).reverted.length > 0)) return false;
  if (hasPassed && node.cordonState !== undefined) return false;
  if (!node.machineReady || !node.kubernetesReady) return false;
  return (await problemOf(verifyWorkloads(run, [node.name], "before the rollback"))) === undefined;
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

/** A rollback ends a change that has begun, so a maintenance window or a deadline does not stop it. A person does. */
function withoutDeadlines(run: RunState): RunState {
  const { stopping } = run;
  const reason = () => (stopping.signal.aborted ? stopping.reason() : undefined);
  return { ...run, stopping: { ...stopping, reason } };
}

/** Records the rollback of a node. Returns the reason if there can be none. */
async function begin(
  run: RunState,
  { turn, isBroken, hasPassed }: Suspect,
  { code }: UpgradeError,
): Promise<NodeRollback | string> {
  const { name } = turn.node;
  const changed = run.progress.hop?.nodes.find(({ node }) => node === name);
  if (changed === undefined) return "the run has begun another hop since";
  const obstacle = run.stopping.reason()?.reason ?? findObstacle(turn) ?? (await findEtcdObstacle(run, changed));
  if (obstacle !== undefined) return obstacle;
  const request = () => readMachine(run, { ...turn.node, address: turn.change.address });
  const live = await withRetry(run.ports, { node: name, what: "it to respond", request }).catch(
    (error: unknown) => void asWaiting(error),
  );
  if (live === undefined) return "it does not respond to the Talos API";
  const change = findChangeSince(turn, live);
  if (change !== undefined) return change;
  const { bootId, talosVersion: version, configurationDigest: configuration } = live;
  const record = { code, bootId, version, configuration, hasPassed, isRequested: false };
  const rollback = await newRollback(run, { ...changed, rollback: record }, live);
  rollback.turn.cordon = turn.cordon;
  rollback.turn.hasPinnedPods = turn.hasPinnedPods;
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
  if (runsWrongSystem(node) || run.progress.hop?.replaces === change.from)
    return "its previous system had failed too";
  if (node.staged !== undefined && turn.previousConfiguration === undefined)
    return "its previous machine configuration is not known";
  return undefined;
}

/** The rollbacks of a run, and what they have found. */
interface Rollbacks {
  readonly all: NodeRollback[];
  /** Why a node is unhealthy on its previous system too. */
  readonly unhealthy: Map<string, UpgradeError>;
  failure: Message;
}

async function rollBack(
  run: RunState,
  first: readonly NodeRollback[],
  failure: Message,
): Promise<UpgradeError> {
  const rollbacks: Rollbacks = { all: [], unhealthy: new Map(), failure };
  run.ports.reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: "Roll back" });
  let problem: UpgradeError | undefined;
  try {
    problem = await revertAndVerify(run, first, rollbacks);
  } catch (error) {
    for (const { turn } of rollbacks.all) {
      await settleService(turn, turn.cordon !== undefined);
      await closeHooks(turn, "ROLLBACK_UNFINISHED");
    }
    const nodes = namesOf(rollbacks.all).join(", ");
    const values = { nodes, failure: rollbacks.failure, reason: summarize(toUpgradeError(error)) };
    return new UpgradeError("ROLLBACK_UNFINISHED", { values, cause: error });
  }
  return endRollbacks(run, rollbacks, problem);
}

function namesOf(rollbacks: readonly NodeRollback[]): readonly string[] {
  return rollbacks.map(({ open }) => open.node);
}

/**
 * If the first rollback confirms a regression, the other nodes follow. Workloads and health checks are required at the
 * end, because any of the nodes may break them. Returns what still fails.
 */
async function revertAndVerify(
  run: RunState,
  first: readonly NodeRollback[],
  rollbacks: Rollbacks,
): Promise<UpgradeError | undefined> {
  const { unhealthy } = rollbacks;
  await revertInTurn(run, first, rollbacks);
  const { confirmed, unconfirmed } = await retestSignals(run, namesOf(first));
  if (confirmed !== undefined) {
    rollbacks.failure = summarize(confirmed);
    await revertInTurn(run, await applyRemedies(run, confirmed), rollbacks);
  }
  const [ofNode] = unhealthy.values();
  if (ofNode !== undefined || unconfirmed !== undefined) return ofNode ?? unconfirmed;
  const names = namesOf(rollbacks.all);
  const problem = await problemOf(verifyWorkloads(run, names, "after the rollback"));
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

async function endRollbacks(
  run: RunState,
  { all, unhealthy, failure }: Rollbacks,
  problem: UpgradeError | undefined,
): Promise<UpgradeError> {
  const turns = all.map(({ turn }) => turn);
  const isCleared = problem !== undefined && (await isChangeCleared(run, turns));
  for (const turn of turns) await end(turn, unhealthy.has(turn.node.name));
  const undone = listed(all.map(({ open }) => `${open.node} to ${describeTarget(open)}`));
  if (problem === undefined) {
    // From now on the rejected change holds the hop back, and that has its own way to be accepted.
    for (const each of recordedRegressions(run)) reportRegression(run, withoutEvidence(each));
    return new UpgradeError("ROLLED_BACK", { values: { undone, failure } });
  }
  const isReleased = isCleared && (await problemOf(releaseHolds(turns))) === undefined;
  const values = {
    undone,
    failure,
    reason: summarize(problem),
    ...(isReleased && { released: "yes" }),
  };
  return new UpgradeError("ROLLBACK_DID_NOT_HELP", { values, cause: problem });
}

/** Returns the error if the node is unhealthy on its previous system too. */
async function rollBackNode(rollback: NodeRollback): Promise<UpgradeError | undefined> {
  const { open, turn } = rollback;
  const { node } = open;
  const { progress, ports } = turn.run;
  progress.confirmed = undefined;
  progress.nodes.startUpgrade(node);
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

async function verifyWorkloads(
  run: RunState,
  nodes: readonly string[],
  when: string,
): Promise<void> {
  await requireRecovery(run, nodes);
  for (const node of nodes) await requireNoLoss(run, node);
  await requireHealthChecks(run, when);
}

/** The fallback annotation stays, because it holds the version back. */
async function end(turn: NodeTurn, isBroken: boolean): Promise<void> {
  const { run } = turn;
  const { node, to } = turn.change;
  if (isBroken) {
    // A configuration that the rollback has activated may be the cause, and must then reach no other node.
    recordActivation(run, turn.node);
    await saveEvidence(run, node);
    await settleService(turn, true);
  } else {
    await releaseBaseline(run, node).catch(() => undefined);
    await annotate(run.ports, node, { ...baselinePatch(run, node), [attemptAnnotation]: null });
  }
  await closeHooks(turn, isBroken ? "ROLLBACK_DID_NOT_HELP" : successOutcome(to));
  recordRollback(run, node, undefined);
}
