import { knownAddOns } from "../add-ons/catalogue";
import {
  findEmptiedPool,
  findLastDaemonSet,
  type PoolView,
  spansZones,
} from "../disruption/waves/node-pools";
import { podsWithoutRoom } from "../disruption/waves/room";
import { statefulGroups } from "../disruption/waves/stateful-groups";
import { getOrCreate } from "../model/memoize";
import { takesPods } from "../model/node";
import { groupBy, nameOf } from "../model/text";
import { waveSizes, waveWidth, workerLimit } from "../model/waves";
import { paceOf, planDuration, workerTurns } from "../plan/lines/estimate";
import type { PdbFacts } from "../ports";
import { assessNodes } from "./assess-nodes";
import type { Facts } from "./facts";
import { strandedPodFinder } from "./placement";

/** An assumption: the part of a worker's turn until its evicted pods are ready elsewhere. */
const drainShare = 0.22;

/** How many turns the workers take one after another. */
interface Rounds {
  readonly workers: number;
  /** In the plan's estimate, which knows no pods. */
  readonly planned: number;
  readonly expected: number;
}

const roundsOf = new WeakMap<Facts, Rounds>();

/** What the workers that cannot go together add to the plan's estimate, in milliseconds. */
export function waveTime(facts: Facts): number {
  const { workers, planned, expected } = getOrCreate(roundsOf, facts, countRounds);
  if (expected <= planned) return 0;
  const request = { ...facts.request, workersParallel: { kind: "count", count: 1 } } as const;
  const savedMs = planDuration(facts.plan, { ...facts, request }) - planDuration(facts.plan, facts);
  return (savedMs * (expected - planned)) / (workers - planned);
}

/** The part of a wait in the node's turn that does not overlap the turns of others. */
export function serialShare(facts: Facts, node: string): number {
  const { workers, expected } = getOrCreate(roundsOf, facts, countRounds);
  const isWorker = facts.snapshot.nodes.some(
    ({ name, role }) => name === node && role === "worker",
  );
  return isWorker && workers > 0 ? expected / workers : 1;
}

function countRounds(facts: Facts): Rounds {
  const { plan, request, snapshot } = facts;
  const pace = paceOf(facts);
  const [names = []] = plan.hops
    .map((hop) => workerTurns(hop, pace))
    .toSorted((left, right) => right.length - left.length);
  const workers = names.length;
  const limit = workerLimit(request.workersParallel, snapshot.nodes);
  const planned = waveSizes(workers, limit).length;
  if (planned === workers || facts.waveStorage?.needsOneAtATime)
    return { workers, planned, expected: workers };
  const waves = countWaves(names, limitWithRoom(facts, names, limit), conflictCheck(facts));
  const drains = 1 + drainShare * serialDrains(facts, new Set(names));
  return { workers, planned, expected: Math.min(workers, Math.max(waves, drains)) };
}

/** Whether a worker cannot join a wave that has at least one other. */
type Conflict = (worker: string, wave: readonly string[]) => boolean;

/** Fills each wave with the first pending workers that may join it. */
export function countWaves(workers: readonly string[], limit: number, conflicts: Conflict): number {
  let pending = workers;
  let waves = 0;
  while (pending.length > 0) {
    const width = waveWidth(workers.length - pending.length, limit);
    const wave: string[] = [];
    // The run also gives up after as many blocked workers as its limit.
    for (const worker of pending.slice(0, 2 * limit))
      if (wave.length === 0 || (wave.length < width && !conflicts(worker, wave))) wave.push(worker);
    pending = pending.filter((worker) => !wave.includes(worker));
    waves += 1;
  }
  return waves;
}

function conflictCheck(facts: Facts): Conflict {
  const addOns = knownAddOns(facts.request);
  const byNode = groupBy(facts.pods ?? [], ({ node }) => node);
  const groups = new Map(
    facts.snapshot.nodes.map(({ name }) => {
      const volumes = facts.waveStorage?.volumes.get(name) ?? [];
      return [name, new Set([...statefulGroups(addOns, byNode.get(name) ?? []), ...volumes])];
    }),
  );
  const sharesGroup = (left: string, right: string): boolean =>
    [...(groups.get(left) ?? [])].some((group) => groups.get(right)?.has(group));
  const alone = hostsOfPinnedReplicas(facts);
  const exhausted = (facts.pdbs ?? []).filter(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  const blocked = new Set(hostsOfPdbs(facts, exhausted).flatMap((hosts) => [...hosts]));
  const nodes = facts.snapshot.nodes.map((node) => ({ ...node, ready: true }));
  const pods = (facts.pods ?? []).filter(({ controller }) => controller?.kind === "DaemonSet");
  const pools: PoolView = { nodes, loadBalancers: [], pods };
  const named = new Map(nodes.map((node) => [node.name, node]));
  const nodesOf = (names: readonly string[]) => names.flatMap((name) => named.get(name) ?? []);
  return (worker, wave) =>
    blocked.has(worker) ||
    [worker, ...wave].some((each) => alone.has(each)) ||
    wave.some((other) => sharesGroup(worker, other)) ||
    spansZones(nodesOf([worker, ...wave]), facts.request.workersParallel) ||
    findEmptiedPool(new Set([worker, ...wave]), pools) !== undefined ||
    findLastDaemonSet(worker, wave, pools) !== undefined;
}

/** Their last replicas are down for their whole turns. */
function hostsOfPinnedReplicas(facts: Facts): ReadonlySet<string> {
  const findStranded = strandedPodFinder(facts);
  const hosts = assessNodes(facts).filter(
    ({ outages }) => outages.size > 0 && findStranded([...outages.values()].flat()).length > 0,
  );
  return new Set(hosts.map(({ node }) => node));
}

/** The most workers whose pods fit on the others together, judging by the first ones. */
function limitWithRoom(facts: Facts, workers: readonly string[], limit: number): number {
  const { request, snapshot, pods, capacities, persistentVolumes = [] } = facts;
  if (pods === undefined || capacities === undefined) return limit;
  const schedulable = new Set(snapshot.nodes.filter(takesPods).map(({ name }) => name));
  const view = { request, pods, capacities, persistentVolumes, schedulable };
  const hasRoom = (count: number): boolean => {
    const [node = "", ...others] = workers.slice(0, count);
    return podsWithoutRoom({ node, others, last: [], displaced: new Set() }, view).length === 0;
  };
  if (hasRoom(limit)) return limit;
  let [fitting, tooMany] = [1, limit];
  while (tooMany - fitting > 1) {
    const middle = Math.floor((fitting + tooMany) / 2);
    if (hasRoom(middle)) fitting = middle;
    else tooMany = middle;
  }
  return fitting;
}

/** The most drains that must follow each other: those that pause a workload, or those that need one PDB. */
function serialDrains(facts: Facts, workers: ReadonlySet<string>): number {
  const drained = assessNodes(facts).filter(({ node }) => workers.has(node));
  const ofPdbs = hostsOfPdbs(facts, facts.pdbs ?? []).map(
    (hosts) => [...hosts].filter((node) => workers.has(node)).length,
  );
  return Math.max(drained.filter(({ outages }) => outages.size > 0).length, ...ofPdbs);
}

/** For each PDB, the nodes whose drains evict one of its pods. */
function hostsOfPdbs(facts: Facts, pdbs: readonly PdbFacts[]): readonly ReadonlySet<string>[] {
  const evicted = assessNodes(facts).flatMap((assessment) => assessment.evicted);
  const nodeOf = new Map(evicted.map((pod) => [nameOf(pod), pod.node]));
  return pdbs.map(
    ({ namespace, pods }) =>
      new Set(pods.flatMap((name) => nodeOf.get(nameOf({ namespace, name })) ?? [])),
  );
}
