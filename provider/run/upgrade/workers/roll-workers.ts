import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { isSameMachine } from "../../../model/node";
import type { UpgradeNode } from "../../../model/plan";
import { isFailing } from "../../../model/regression";
import { workerLimit } from "../../../model/waves";
import { groupReader } from "../../../plan/requested";
import type { PodFacts } from "../../../workloads/pod";
import { releaseWorkers, releaseWorkersOrWarn } from "../../cluster/cordon/autoscalers";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { hopPolicy } from "../../job/hop/hop-policy";
import { changeKey, containedFirst, pendingTurns, requireAllowed } from "../../job/progress";
import { recordAdded, replan } from "../../job/replan";
import type { RunState } from "../../job/run-state";
import { isGracefulStop, throwIfStopped } from "../../job/stopping";
import { findFirstFailed, watchSecondTry } from "../node/second-try";
import { upgradeAndAwaitReplicas } from "../node/upgrade-node";
import { locatePrimaries } from "../../cluster/workloads/primaries";
import { joinWave, startAlone, type WorkerTurn } from "./join-wave";
import { isAnyPaused } from "./paused-replicas";
import { detectingRemoval } from "./removed-worker";
import { dueSoak, hasUnsoakedPods, lacksSoakWithPods, soak } from "./soak";
import { nodesOf, type WaveMember } from "./wave-member";
import { allowedWidth, readWorkerLimit } from "./wave-width";
import { nextWorker } from "./worker-turns";

/** Initial delay between checks whether a blocked worker may start. It doubles until a worker starts or finishes. */
const minPauseMs = 1_000;

const maxPauseMs = 10_000;

/** While all workers wait for the same thing, one read of the watch shows whether that has ended. */
const heldPauseMs = 2_000;

/** A kubelet that takes longer to start may be failing, so no further worker starts until it runs. */
const kubeletStartMs = 20_000;

/** The state of a rolling upgrade of the workers. */
interface Roll {
  readonly run: RunState;
  /** The most workers in flight. It is read again whenever none is. */
  limit: number;
  lanes: readonly Lane[];
  readonly failures: RollFailure[];
  /** Images that a worker has booted. */
  readonly booted: Set<string>;
  /** The system UUID of each finished worker, by name. */
  readonly done: Map<string, string>;
  /** Names of finished workers that have run workloads. */
  readonly exercised: Set<string>;
  /** Names of workers whose Node was deleted before or during their upgrade. */
  readonly gone: Set<string>;
  /** Images with which a worker was deleted before it came back. */
  readonly lost: Set<string>;
  /** The last reported reason why each blocked worker waits, by name. */
  readonly waitReasons: Map<string, string>;
  pauseMs: number;
  /** Groups in which a worker has completed its soak. */
  readonly soaked: Set<number>;
}

/**
 * Upgrades the hop's workers, in waves that grow up to the allowed number. It plans again whenever one finishes, and starts
 * only nodes of the latest plan. After a failure or a stop request no new worker is started, and running ones are
 * allowed to finish. Returns every failure.
 */
export async function rollWorkers(run: RunState): Promise<readonly RollFailure[]> {
  const roll: Roll = {
    run,
    limit: 1,
    lanes: [],
    failures: [],
    booted: new Set(),
    done: new Map(),
    exercised: new Set(),
    gone: new Set(),
    lost: new Set(),
    waitReasons: new Map(),
    pauseMs: minPauseMs,
    soaked: new Set(),
  };
  await unlessFailed(roll, () => resumeSoak(roll));
  for (;;) {
    const isBlocked = await unlessFailed(roll, () => startAll(roll));
    if (roll.lanes.length === 0) return finish(roll);
    await waitForChange(roll, isBlocked === true);
    if (takeEnded(roll)) await unlessFailed(roll, () => replanFor(run, upcomingWorkers(roll)));
    await unlessFailed(roll, () => soakWhereDue(roll));
  }
}

/** Plans again from a new reading of these workers. Without any, the hop is over, and all nodes are read. */
async function replanFor(run: RunState, nodes: readonly string[]): Promise<void> {
  await replan(run, nodes.length === 0 ? undefined : { nodes });
  // A worker that was read just before its patch looks as if someone had reverted that.
  if (run.planned.kind === "refused" && run.plannedHop?.kind === "kubernetes") await replan(run);
  requireAllowed(run.planned);
}

/** The workers that are running, or will probably start next. */
function upcomingWorkers({ run, done, gone }: Roll): readonly string[] {
  return pendingTurns(run, "upgrade-worker")
    .map(({ node }) => node)
    .filter((node) => !done.has(node) && !gone.has(node))
    .slice(0, workerLimit(run.request.workersParallel, run.snapshot.nodes));
}

/** Removes the autoscaler protection from all workers. After a graceful stop, `abandonProtection` decides on that. */
async function finish({ run, failures }: Roll): Promise<readonly RollFailure[]> {
  if (failures.length > 0) {
    if (!failures.every(({ error }) => isGracefulStop(run, error))) await releaseWorkersOrWarn(run);
    return failures;
  }
  try {
    await releaseWorkers(run);
    return [];
  } catch (error) {
    return [{ node: undefined, error }];
  }
}

/** Records an error instead of throwing it, so that running upgrades are still awaited. */
async function unlessFailed<T>(roll: Roll, action: () => Promise<T>): Promise<T | undefined> {
  if (roll.failures.length > 0) return undefined;
  try {
    return await action();
  } catch (error) {
    roll.failures.push({ node: undefined, error });
    return undefined;
  }
}

/** Starts every worker that may start. Returns whether any worker is blocked by running ones. */
async function startAll(roll: Roll): Promise<boolean> {
  const { run } = roll;
  const waiting: UpgradeNode[] = [];
  if (roll.lanes.length === 0) await watchSecondTry(run);
  const primaries = await locatePrimaries(run);
  if (roll.lanes.length === 0) roll.limit = await readWorkerLimit(run);
  const choose = (): UpgradeNode | undefined => chooseNext(roll, waiting, primaries);
  for (let next = choose(); next !== undefined; next = choose()) {
    throwIfStopped(run, `before ${next.node} went down`);
    refuseRepeat(roll, next);
    const turn = await checkTurn(roll, next);
    if (turn.kind === "hold") {
      roll.pauseMs = Math.min(roll.pauseMs, heldPauseMs);
      return true;
    }
    if (turn.kind === "wait") {
      waiting.push(next);
      reportWaiting(roll, next.node, turn.reason);
      continue;
    }
    // Its configuration may have changed since it was last read.
    if (run.snapshot.settledWorkers?.has(next.node)) await replanFor(run, [next.node]);
    else start(roll, turn.member);
  }
  return waiting.length > 0;
}

/** With `hold`, no later worker may start either. */
async function checkTurn(
  roll: Roll,
  change: UpgradeNode,
): Promise<WorkerTurn | { readonly kind: "hold" }> {
  const { run, lanes, limit } = roll;
  if (lanes.length === 0)
    return { kind: "go", member: await startAlone(run, change, { mayBeJoined: limit > 1 }) };
  const pods = await listPodsWithRetry(run, {}, "watch");
  if (isHeld(roll, change, pods)) return { kind: "hold" };
  return joinWave(run, { change, wave: lanes, pods });
}

function isHeld(roll: Roll, next: UpgradeNode, pods: readonly PodFacts[]): boolean {
  const { run, lanes, limit, exercised } = roll;
  const { drained } = run.turns;
  if (mayBeFailing(roll)) return true;
  if (isAnyPaused(lanes, { drained, inFlight: run.progress.nodes.inFlight, pods })) return true;
  const done = new Set(roll.done.keys());
  const view = { limit, running: nodesOf(lanes), done, exercised, pods };
  return lanes.length >= allowedWidth(run, next, view);
}

/** Whether a worker in progress may be failing. A repair goes on with what had failed before it. */
function mayBeFailing({ run, lanes }: Roll): boolean {
  const excused = hopPolicy(run).excused?.regressions ?? [];
  const open = run.regressions.recorded().filter(({ subject }) => !excused.includes(subject));
  const since = nodesOf(lanes).flatMap((node) => run.turns.startingKubelets.get(node) ?? []);
  return open.some(isFailing) || run.ports.clock.now() - Math.min(...since) > kubeletStartMs;
}

function reportWaiting({ run, waitReasons }: Roll, node: string, reason: string): void {
  if (waitReasons.get(node) === reason) return;
  waitReasons.set(node, reason);
  run.ports.reporter.emit({ kind: "waiting", wait: { node, what: "its turn" }, reason });
}

async function resumeSoak({ run, soaked }: Roll): Promise<void> {
  const due = dueSoak(run);
  if (run.snapshot.nodes.find(({ name }) => name === due?.node)?.role !== "worker" || !due) return;
  soaked.add(groupOfNode(run)(due.node));
  await soak(run, due.node, due.since);
}

/** Soaks after the first worker of each group and after each group, if more workers are pending. See also `hasUnsoakedPods`. */
async function soakWhereDue(roll: Roll): Promise<void> {
  const { run, lanes, done, soaked } = roll;
  const [next] = pendingTurns(run, "upgrade-worker");
  const last = [...done.keys()].at(-1);
  if (run.request.soakMs === 0 || lanes.length > 0) return;
  if (last === undefined) return;
  const groupOf = groupOfNode(run);
  const group = groupOf(last);
  const isDue = next !== undefined && (!soaked.has(group) || groupOf(next.node) !== group);
  if (!isDue && !(await hasUnsoakedPods(run))) return;
  soaked.add(group);
  await soak(run, last);
}

function groupOfNode({
  request,
  snapshot,
}: Pick<RunState, "request" | "snapshot">): (name: string) => number {
  const groupOf = groupReader(request.workerGroups);
  return (name) => groupOf(snapshot.nodes.find((node) => node.name === name) ?? { labels: {} });
}

function chooseNext(
  roll: Roll,
  waiting: readonly UpgradeNode[],
  primaries: ReadonlyMap<string, number>,
): UpgradeNode | undefined {
  const { run, lanes, booted, soaked } = roll;
  const { request, snapshot } = run;
  const pending = containedFirst(run, pendingTurns(run, "upgrade-worker"));
  const firstFailed = findFirstFailed(run, pending);
  // A second try starts with that worker alone, which stays in its lane until it has left the plan.
  const hasContained = pending.some(({ node }) => run.progress.nodes.outOfService.has(node));
  if (firstFailed !== undefined && lanes.length > 0) return undefined;
  if (firstFailed !== undefined && !hasContained) return firstFailed;
  const [first] = pendingTurns(run, "upgrade-worker");
  // With a soak, the first worker of a group is upgraded alone.
  const isAlone =
    request.soakMs > 0 && first !== undefined && !soaked.has(groupOfNode(run)(first.node));
  // Workers may have left since the limit was read.
  const most = Math.min(roll.limit, workerLimit(request.workersParallel, snapshot.nodes));
  const limit = isAlone || lacksSoakWithPods(run) ? 1 : most;
  // Do not evaluate more candidates than may run in parallel.
  if (waiting.length >= limit) return undefined;
  return nextWorker({
    pending,
    running: lanes.map(({ change }) => change),
    waiting,
    limit,
    parallel: request.workersParallel,
    nodes: snapshot.nodes,
    booted,
    groups: request.workerGroups,
    primaries,
  });
}

/** A finished node that is pending again is either a new machine with the same name, or its upgrade had no effect. */
function refuseRepeat({ run, done, gone }: Roll, next: UpgradeNode): void {
  if (gone.delete(next.node)) recordAdded(run, [next]);
  const systemUuid = done.get(next.node);
  if (systemUuid === undefined) return;
  done.delete(next.node);
  if (!isSameMachine({ systemUuid }, { systemUuid: uuidOf(run, next.node) })) {
    recordAdded(run, [next]);
    return;
  }
  const lines = run.planned.plan.lines.join("; ");
  throw new UpgradeError("STEP_WITHOUT_EFFECT", {
    values: { step: `${next.node}'s upgrade`, lines },
  });
}

function start(roll: Roll, member: WaveMember): void {
  const lane: Lane = {
    ...member,
    over: upgradeWorker(roll, member).then(
      () => (lane.end = {}),
      (error: unknown) => (lane.end = { failure: { node: member.change.node, error } }),
    ),
  };
  roll.lanes = [...roll.lanes, lane];
  roll.pauseMs = minPauseMs;
}

function upgradeWorker({ run }: Roll, { change, last }: WaveMember): Promise<void> {
  return detectingRemoval(run, change.node, () => upgradeAndAwaitReplicas(run, change, last));
}

async function waitForChange(roll: Roll, isBlocked: boolean): Promise<void> {
  const { run, lanes, pauseMs } = roll;
  const endings = lanes.map(({ over }) => over);
  await Promise.race(isBlocked ? [...endings, run.ports.clock.sleep(pauseMs)] : endings);
  roll.pauseMs = Math.min(maxPauseMs, 2 * pauseMs);
}

/**
 * Removes the finished upgrades and returns whether there were any. One that finishes during the next observation stays
 * until after it, because that plan may predate its end.
 */
function takeEnded(roll: Roll): boolean {
  const ended = roll.lanes.filter(({ end }) => end !== undefined);
  roll.lanes = roll.lanes.filter((lane) => !ended.includes(lane));
  if (ended.length > 0) roll.pauseMs = minPauseMs;
  for (const { change, end: { failure } = {} } of ended) {
    // The next plan shows whether the machine has gone along with its Node.
    const isGone = hasCode(failure?.error, "NODE_LEFT_KUBERNETES");
    if (isGone && !isImageSuspect(roll, change)) roll.gone.add(change.node);
    else if (failure !== undefined) roll.failures.push(failure);
    else {
      roll.booted.add(change.image);
      roll.done.set(change.node, uuidOf(roll.run, change.node));
    }
  }
  return ended.length > 0;
}

/**
 * Autoscalers also delete a worker because it does not come back. If that happens twice with an image that no worker
 * has booted, the roll stops before it costs every worker.
 */
function isImageSuspect({ run, booted, lost }: Roll, change: UpgradeNode): boolean {
  const { begun, upgraded } = run.changes;
  const hasBooted = booted.has(change.image) || upgraded.get(change.node)?.to === change.to;
  if (hasBooted || !begun.some((each) => changeKey(each) === changeKey(change))) return false;
  const isSecond = lost.has(change.image);
  lost.add(change.image);
  return isSecond;
}

function uuidOf({ snapshot }: Pick<RunState, "snapshot">, name: string): string {
  return snapshot.nodes.find((node) => node.name === name)?.systemUuid ?? "";
}

/** One running worker upgrade. */
interface Lane extends WaveMember {
  /** Set when the upgrade has ended. */
  end?: { readonly failure?: RollFailure };
  /** Resolves when the upgrade has ended. Never rejects. */
  readonly over: Promise<unknown>;
}

/** An error, and the node that it concerns, if any. */
export interface RollFailure {
  readonly node: string | undefined;
  readonly error: unknown;
}
