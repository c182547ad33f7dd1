import { isServingReplica } from "../../disruption/surge/plan-surge";
import { groupBy } from "../../model/text";
import type { Ports, ReadSource } from "../../ports";
import { isActive, type PodFacts } from "../../workloads/pod";
import { workloadName } from "../../workloads/workload";
import { isStalled } from "../../workloads/failing-pods";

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
  /** When its eviction was last offered. */
  at: number;
}

/** Narrows the pods that have yet to be evicted to those that may go now. Throws PortError. */
export type ReplicaTurns = (staying: readonly PodFacts[]) => Promise<readonly PodFacts[]>;

/**
 * Lets the ready replicas of a Deployment leave one at a time, each when the replacement of the previous one is ready.
 * A replacement that cannot start is not waited for. Many replicas must not use up the drain's timeout, so after half
 * of it only the last ready one still waits. A detached pod goes last, since it keeps a PDB open for the others.
 */
export function createReplicaTurns(ports: Ports, task: TurnTask): ReplicaTurns {
  const { clock } = ports;
  const started = clock.now();
  const turns = new Map<string, Turn>();

  const choose = async (pods: readonly [PodFacts, ...PodFacts[]]): Promise<readonly PodFacts[]> => {
    const next = pods.find(({ isDetached }) => !isDetached) ?? pods[0];
    const workload = workloadName(next);
    const turn = turns.get(workload);
    if (turn === undefined && pods.length === 1) return pods;
    const elapsed = (clock.now() - started) / task.settings.timeoutMs;
    if (elapsed >= 0.5 && pods.length > 1 && turn !== undefined) {
      let last = pods.find(({ isDetached }) => isDetached);
      if (elapsed < 1) last ??= pods.at(-1);
      turn.at = clock.now();
      return pods.filter((pod) => pod !== last);
    }
    const refused = pods.find(({ uid }) => uid === turn?.uid);
    if (turn !== undefined && refused !== undefined) {
      turn.at = clock.now();
      return [refused];
    }
    if (turn !== undefined && !(await mayFollow(ports, task, { turn, next, elapsed }))) return [];
    let before = turn?.before;
    if (before === undefined) {
      const watched = await readReplicas(ports, next, "watch");
      before = [...pods, ...watched.filter(({ node }) => node !== task.node)];
    }
    turns.set(workload, { uid: next.uid, before, at: clock.now() });
    return [next];
  };

  return async (staying) => {
    // The replacement of a pod that tolerates the cordon may start on the same node.
    const replicas = staying.filter((pod) => isServingReplica(pod) && !pod.toleratesCordon);
    const waiting = new Set(replicas);
    for (const pods of groupBy(replicas, workloadName).values())
      for (const pod of await choose(pods)) waiting.delete(pod);
    return staying.filter((pod) => !waiting.has(pod));
  };
}

interface Succession {
  readonly turn: Turn;
  readonly next: PodFacts;
  /** As a fraction of the drain's timeout. */
  readonly elapsed: number;
}

/** A watch may be stale, so a result that lets the pod go is confirmed live. */
async function mayFollow(
  ports: Ports,
  { node, evicted }: TurnTask,
  { turn, next, elapsed }: Succession,
): Promise<boolean> {
  const known = new Set(turn.before.map(({ uid }) => uid));
  const readyBefore = turn.before.filter(({ ready, isDetached }) => ready && !isDetached).length;
  let isLast = false;
  for (const source of ["watch", "live"] as const) {
    const pods = (await readReplicas(ports, next, source)).filter(({ uid }) => !evicted.has(uid));
    const ready = pods.filter((pod) => pod.ready).length;
    isLast = ready <= 1;
    if (ready >= Math.max(2, readyBefore) || elapsed >= (isLast ? 1 : 0.5)) continue;
    const unready = pods.filter((pod) => !pod.ready && !known.has(pod.uid));
    if (unready.some((pod) => !isStalled(pod))) return false;
    if (unready.length === 0 && ports.clock.now() - turn.at < creationMs) return false;
  }
  if (isLast) {
    ports.reporter.warn(
      `${node}: runs the last ready replica of ${workloadName(next)}, and no replacement has become ready`,
    );
  }
  return true;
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
