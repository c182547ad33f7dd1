import { isServingReplica } from "../../../disruption/surge/plan-surge";
import { groupBy } from "../../../model/text";
import type { Ports, ReadSource } from "../../../ports";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import { isStalled } from "../../../workloads/failing-pods";

/** A ReplicaSet that has created no pod by then cannot, for example because of a quota. */
const creationMs = 20_000;

interface TurnTask {
  readonly node: string;
  readonly settings: { readonly timeoutMs: number };
  /** UIDs of the pods that were evicted. */
  readonly evicted: ReadonlySet<string>;
}

/** The replica of a Deployment that may leave, or has left last. */
interface Turn {
  readonly uid: string;
  /** The replicas of the Deployment before its first eviction. */
  readonly before: readonly PodFacts[];
  /** When an eviction was last offered. */
  readonly offeredAt: number;
}

/** The state of one drain. */
export interface ReplicaTurns {
  readonly ports: Ports;
  readonly task: TurnTask;
  readonly startedAt: number;
  readonly byWorkload: Map<string, Turn>;
}

/** The ready replicas of one Deployment that are still on the node. */
type Replicas = readonly [PodFacts, ...PodFacts[]];

/**
 * Which replicas wait for a replacement. Many replicas must not use up the drain's timeout, so `each` waits during its
 * first half, only the `last` during the second, and `none` after it.
 */
type Waiting = "each" | "last" | "none";

export function createReplicaTurns(ports: Ports, task: TurnTask): ReplicaTurns {
  return { ports, task, startedAt: ports.clock.now(), byWorkload: new Map() };
}

/**
 * Narrows the pods that have yet to be evicted to those that may go now. The ready replicas of a Deployment leave one at
 * a time, each when the replacement of the previous one is ready. Throws PortError.
 */
export async function podsInTurn(
  turns: ReplicaTurns,
  staying: readonly PodFacts[],
): Promise<readonly PodFacts[]> {
  // The replacement of a pod that tolerates the cordon may start on the same node.
  const replicas = staying.filter((pod) => isServingReplica(pod) && !pod.toleratesCordon);
  const waiting = new Set(replicas);
  for (const [workload, pods] of groupBy(replicas, workloadName)) {
    const turn = turns.byWorkload.get(workload);
    const leaving =
      turn === undefined ? await startTurns(turns, pods) : await continueTurns(turns, turn, pods);
    for (const pod of leaving) waiting.delete(pod);
  }
  return staying.filter((pod) => !waiting.has(pod));
}

async function startTurns(turns: ReplicaTurns, pods: Replicas): Promise<readonly PodFacts[]> {
  if (pods.length === 1) return pods;
  const first = nextToLeave(pods);
  const all = await readReplicas(turns.ports, first, "watch");
  const before = [...pods, ...all.filter(({ node }) => node !== turns.task.node)];
  recordOffer(turns, pods, { uid: first.uid, before });
  return [first];
}

async function continueTurns(
  turns: ReplicaTurns,
  turn: Turn,
  pods: Replicas,
): Promise<readonly PodFacts[]> {
  const waiting = whoWaits(turns);
  if (waiting !== "each" && pods.length > 1) {
    recordOffer(turns, pods, turn);
    return withoutLast(pods, waiting);
  }
  // A replica whose eviction was refused keeps its turn.
  const refused = pods.find(({ uid }) => uid === turn.uid);
  const next = refused ?? nextToLeave(pods);
  if (refused === undefined && !(await mayFollow(turns, turn, next))) return [];
  recordOffer(turns, pods, { ...turn, uid: next.uid });
  return [next];
}

function recordOffer(
  { ports, byWorkload }: ReplicaTurns,
  [pod]: Replicas,
  turn: Omit<Turn, "offeredAt">,
): void {
  byWorkload.set(workloadName(pod), { ...turn, offeredAt: ports.clock.now() });
}

function whoWaits({ ports, task, startedAt }: ReplicaTurns): Waiting {
  const elapsedMs = ports.clock.now() - startedAt;
  if (elapsedMs < task.settings.timeoutMs / 2) return "each";
  return elapsedMs < task.settings.timeoutMs ? "last" : "none";
}

/** A detached pod goes last, since it keeps a PDB open for the others. */
function nextToLeave(pods: Replicas): PodFacts {
  return pods.find(({ isDetached }) => !isDetached) ?? pods[0];
}

function withoutLast(pods: Replicas, waiting: Waiting): readonly PodFacts[] {
  const detached = pods.find(({ isDetached }) => isDetached);
  if (detached !== undefined) return pods.filter((pod) => pod !== detached);
  return waiting === "none" ? pods : pods.slice(0, -1);
}

/** A watch may be stale, so a result that lets the pod go is confirmed live. */
async function mayFollow(turns: ReplicaTurns, turn: Turn, next: PodFacts): Promise<boolean> {
  const { ports, task } = turns;
  const readRemaining = async (source: ReadSource): Promise<readonly PodFacts[]> =>
    (await readReplicas(ports, next, source)).filter(({ uid }) => !task.evicted.has(uid));
  if (awaitsReplacement(turns, turn, await readRemaining("watch"))) return false;
  const live = await readRemaining("live");
  if (awaitsReplacement(turns, turn, live)) return false;
  if (countReady(live) <= 1) {
    ports.reporter.warn(
      `${task.node}: runs the last ready replica of ${workloadName(next)}, and no replacement has become ready`,
    );
  }
  return true;
}

/** A replacement that cannot start is not waited for. */
function awaitsReplacement(
  turns: ReplicaTurns,
  { before, offeredAt }: Turn,
  pods: readonly PodFacts[],
): boolean {
  const ready = countReady(pods);
  const readyBefore = countReady(before.filter(({ isDetached }) => !isDetached));
  if (ready >= Math.max(2, readyBefore)) return false;
  const waiting = whoWaits(turns);
  if (waiting === "none" || (waiting === "last" && ready > 1)) return false;
  const known = new Set(before.map(({ uid }) => uid));
  const starting = pods.filter((pod) => !pod.ready && !known.has(pod.uid));
  if (starting.length === 0) return turns.ports.clock.now() - offeredAt < creationMs;
  return starting.some((pod) => !isStalled(pod));
}

function countReady(pods: readonly PodFacts[]): number {
  return pods.filter(({ ready }) => ready).length;
}

async function readReplicas(
  { kubernetes }: Ports,
  sibling: PodFacts,
  source: ReadSource,
): Promise<readonly PodFacts[]> {
  const workload = workloadName(sibling);
  const pods = await kubernetes.podsIn(sibling.namespace, source);
  return pods.filter((pod) => isActive(pod) && workloadName(pod) === workload);
}
