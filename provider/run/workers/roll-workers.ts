import { UpgradeError } from "../../errors/upgrade-error";
import { isSameMachine } from "../../model/node";
import type { UpgradeNode } from "../../model/plan";
import { noteAdded, replan } from "../replan";
import { upgradeWithLast } from "../node/upgrade-node";
import { pendingNodes, requireAllowed } from "../progress";
import type { RunState } from "../run-state";
import { releaseWorkers } from "../drain/autoscalers";
import { isDeleted } from "../drain/cordon";
import { isStop, throwIfStopped } from "../stopping";
import { groupReader } from "../../plan/requested";
import { askForTurn, nextWorker, soak, workerLimit } from "./worker-turns";

/**
 * Between two questions whether a node may start beside others; twice as long each time, until something
 * happens.
 */
const shortestPauseMs = 1_000;

const longestPauseMs = 10_000;

/** A roll between two starts. */
interface Roll {
  readonly run: RunState;
  /** For each node from its upgrade until it is back, in milliseconds. */
  readonly deadlineMs: number;
  lanes: readonly Lane[];
  readonly failures: RollFailure[];
  /** Images that a worker has booted. */
  readonly booted: Set<string>;
  /** System UUIDs by name of the machines that are done. */
  readonly done: Map<string, string>;
  /** Names of workers whose Node was deleted before or during their upgrade. */
  readonly gone: Set<string>;
  /** Images with which a worker was deleted before it came back. */
  readonly lost: Set<string>;
  /** Why a worker waits for its turn, by name, as it was told. */
  readonly told: Map<string, string>;
  pauseMs: number;
  /** Groups of which a worker has soaked. */
  readonly soaked: Set<number>;
}

/**
 * Upgrades the workers of the hop, never more at once than allowed. Whenever one has ended, the plan is made
 * anew, and only nodes of the newest plan are started. The first failure or a request to stop ends new
 * starts; what runs is brought to its end. Gives every failure.
 */
export async function rollWorkers(
  run: RunState,
  deadlineMs: number,
): Promise<readonly RollFailure[]> {
  const roll: Roll = {
    run,
    deadlineMs,
    lanes: [],
    failures: [],
    booted: new Set(),
    done: new Map(),
    gone: new Set(),
    lost: new Set(),
    told: new Map(),
    pauseMs: shortestPauseMs,
    soaked: new Set(),
  };
  for (;;) {
    const isBlocked = await unlessFailed(roll, () => startAll(roll));
    if (roll.lanes.length === 0) return finish(roll);
    await somethingHappens(roll, isBlocked === true);
    if (takeEnded(roll))
      await unlessFailed(roll, async () => {
        await replan(run);
        requireAllowed(run.planned);
      });
    await unlessFailed(roll, () => soakWhereDue(roll));
  }
}

/** However the roll has ended, no worker stays protected from autoscalers. */
async function finish({ run, failures }: Roll): Promise<readonly RollFailure[]> {
  try {
    await releaseWorkers(run.ports);
  } catch (error) {
    if (failures.length === 0) return [{ node: undefined, error }];
    run.ports.reporter.warn(
      "An upgraded worker may still be protected from autoscalers. The next pulumi up restores its annotations.",
    );
  }
  return failures;
}

/** A failure of what is done between the lanes counts like that of a lane, so that none is left alone. */
async function unlessFailed<T>(roll: Roll, action: () => Promise<T>): Promise<T | undefined> {
  if (roll.failures.length > 0) return undefined;
  try {
    return await action();
  } catch (error) {
    roll.failures.push({ node: undefined, error });
    return undefined;
  }
}

/** Starts every worker whose turn it is, and gives whether one waits for others to get out of its way. */
async function startAll(roll: Roll): Promise<boolean> {
  const waiting: UpgradeNode[] = [];
  for (let next = chooseNext(roll, waiting); next !== undefined; next = chooseNext(roll, waiting)) {
    throwIfStopped(roll.run, `before ${next.node} went down`);
    refuseRepeat(roll, next);
    const running = roll.lanes.map(({ change }) => change.node);
    const turn = await askForTurn(roll.run, next.node, running);
    if (turn.kind === "wait") {
      waiting.push(next);
      tellWaiting(roll, next.node, turn.reason);
      continue;
    }
    start(roll, next, turn.last);
  }
  return waiting.length > 0;
}

function tellWaiting({ run, told }: Roll, node: string, reason: string): void {
  if (told.get(node) === reason) return;
  told.set(node, reason);
  run.ports.reporter.status(`${node}: waiting for its turn: ${reason}`);
}

/** After the first worker of each group, and after each group, where others wait. */
async function soakWhereDue(roll: Roll): Promise<void> {
  const { run, lanes, done, soaked } = roll;
  const [next] = pendingNodes(run, "upgrade-worker");
  const last = [...done.keys()].at(-1);
  if (run.request.soakMs === 0 || lanes.length > 0) return;
  if (next === undefined || last === undefined) return;
  const groupOf = groupOfNode(run);
  const group = groupOf(last);
  if (soaked.has(group) && groupOf(next.node) === group) return;
  soaked.add(group);
  await soak(run, last);
}

function groupOfNode({ request, snapshot }: RunState): (name: string) => number {
  const groupOf = groupReader(request.workerGroups);
  return (name) => groupOf(snapshot.nodes.find((node) => node.name === name) ?? { labels: {} });
}

function chooseNext(
  { run, lanes, booted, soaked }: Roll,
  waiting: readonly UpgradeNode[],
): UpgradeNode | undefined {
  if (lanes.some(({ isLast }) => isLast)) return undefined;
  const { request, snapshot } = run;
  const [first] = pendingNodes(run, "upgrade-worker");
  // The first of a group that is to soak goes alone.
  const isAlone =
    request.soakMs > 0 && first !== undefined && !soaked.has(groupOfNode(run)(first.node));
  const limit = isAlone ? 1 : workerLimit(request.workersParallel, snapshot.nodes);
  // No more workers ask than may run.
  if (waiting.length >= limit) return undefined;
  return nextWorker({
    pending: pendingNodes(run, "upgrade-worker"),
    running: lanes.map(({ change }) => change),
    waiting,
    limit,
    nodes: snapshot.nodes,
    booted,
    groups: request.workerGroups,
  });
}

/** A node that is done and pending again is another machine by the same name, or its upgrade had no effect. */
function refuseRepeat({ run, done, gone }: Roll, next: UpgradeNode): void {
  if (gone.delete(next.node)) noteAdded(run, [next]);
  const systemUuid = done.get(next.node);
  if (systemUuid === undefined) return;
  done.delete(next.node);
  if (!isSameMachine({ systemUuid }, { systemUuid: uuidOf(run, next.node) })) {
    noteAdded(run, [next]);
    return;
  }
  const lines = run.planned.plan.lines.join("; ");
  throw new UpgradeError("STEP_WITHOUT_EFFECT", {
    values: { step: `${next.node}'s upgrade`, lines },
  });
}

function start(
  roll: Roll,
  change: UpgradeNode,
  last: Parameters<typeof upgradeWithLast>[2]["last"],
): void {
  const { run, deadlineMs } = roll;
  const lane = startLane(change, {
    isLast: last.length > 0,
    upgrade: () =>
      upgradeWithLast(run, change, { last, deadlineMs }).catch(async (error: unknown) => {
        if (isStop(error) || !(await isDeleted(run.ports.kubernetes, change.node))) throw error;
        throw new UpgradeError("NODE_LEFT_KUBERNETES", {
          values: { node: change.node },
          cause: error,
        });
      }),
  });
  roll.lanes = [...roll.lanes, lane];
  roll.pauseMs = shortestPauseMs;
}

async function somethingHappens(roll: Roll, isBlocked: boolean): Promise<void> {
  const { run, lanes, pauseMs } = roll;
  const news = lanes.map(({ over }) => over);
  await Promise.race(isBlocked ? [...news, run.ports.clock.sleep(pauseMs)] : news);
  roll.pauseMs = Math.min(longestPauseMs, 2 * pauseMs);
}

/**
 * Takes out the lanes that are over and gives whether there was one. One that ends during the next
 * observation stays until after it: that plan may be older than its end.
 */
function takeEnded(roll: Roll): boolean {
  const ended = roll.lanes.filter(({ isOver }) => isOver());
  roll.lanes = roll.lanes.filter((lane) => !ended.includes(lane));
  if (ended.length > 0) roll.pauseMs = shortestPauseMs;
  for (const { change, failure } of ended) {
    const found = failure();
    if (isGone(found) && !isImageSuspect(roll, change)) {
      roll.gone.add(change.node);
      continue;
    }
    if (found !== undefined) {
      roll.failures.push(found);
      continue;
    }
    roll.booted.add(change.image);
    roll.done.set(change.node, uuidOf(roll.run, change.node));
  }
  return ended.length > 0;
}

/**
 * Autoscalers also delete a worker because it does not come back. If that happens twice with an image that no worker
 * has booted, the roll stops before it costs every worker.
 */
function isImageSuspect({ run, booted, lost }: Roll, change: UpgradeNode): boolean {
  const { begun, upgraded } = run.record;
  const hasBooted = booted.has(change.image) || upgraded.get(change.node) === change.to;
  if (hasBooted || !begun.includes(change)) return false;
  const isSecond = lost.has(change.image);
  lost.add(change.image);
  return isSecond;
}

/** Its Node was deleted. The next plan shows whether the machine has gone as well. */
function isGone(failure: RollFailure | undefined): boolean {
  const { error } = failure ?? {};
  return error instanceof UpgradeError && error.code === "NODE_LEFT_KUBERNETES";
}

function uuidOf({ snapshot }: RunState, name: string): string {
  return snapshot.nodes.find((node) => node.name === name)?.systemUuid ?? "";
}

/** One worker's upgrade while it runs beside others. */
interface Lane {
  readonly change: UpgradeNode;
  /** It runs the last ready replica of a workload: no other node is started until that serves again. */
  readonly isLast: boolean;
  readonly isOver: () => boolean;
  /** Of an upgrade that is over; undefined where it ended well. */
  readonly failure: () => RollFailure | undefined;
  /** Resolves, and never rejects, when it is over. */
  readonly over: Promise<void>;
}

/** What went wrong; about a node, where it is about one. */
export interface RollFailure {
  readonly node: string | undefined;
  readonly error: unknown;
}

export function startLane(
  change: UpgradeNode,
  { isLast, upgrade }: { isLast: boolean; upgrade: () => Promise<void> },
): Lane {
  let isOver = false;
  let failure: RollFailure | undefined;
  const over = upgrade()
    .catch((error: unknown) => {
      failure = { node: change.node, error };
    })
    .finally(() => {
      isOver = true;
    });
  return { change, isLast, isOver: () => isOver, failure: () => failure, over };
}
