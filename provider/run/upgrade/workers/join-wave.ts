import { knownAddOns } from "../../../add-ons/catalogue";
import {
  findEmptiedPool,
  findLastDaemonSet,
  spansZones,
} from "../../../disruption/waves/node-pools";
import { podsWithoutRoom } from "../../../disruption/waves/room";
import { statefulGroups } from "../../../disruption/waves/stateful-groups";
import { isInPlace } from "../../../model/changes/parts";
import type { UpgradeNode } from "../../../model/plan";
import { listed, nameOf } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { watched } from "../../../ports/requests";
import { findSharedVolume, readLonghornVolumes } from "../../../storage/wave-storage";
import { withRetry } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { describeWorkload, type WorkloadRef } from "../../../workloads/workload";
import { viewOfNodes } from "../../cluster/drain/assess";
import { awaitOtherReplicas, findLastReplicas, namesOf } from "../../cluster/drain/last-replicas";
import { currentLoadBalancers } from "../../cluster/drain/withdraw-traffic";
import { parallelStorageRisks } from "../../cluster/workloads/protect-storage";
import { sharedResource } from "../../cluster/workloads/workload-health";
import { jobCache, type RunState } from "../../job/run-state";
import { parallelPdbObstacle } from "./parallel-pdbs";
import { areReplacedFirst, findSharedQuota } from "./surging-workers";
import { nodesOf, type WaveMember } from "./wave-member";

export type WorkerTurn =
  | { readonly kind: "go"; readonly member: WaveMember }
  | { readonly kind: "wait"; readonly reason: string };

/** A worker that would join the ones in flight. */
export interface Candidate {
  readonly change: UpgradeNode;
  readonly wave: readonly WaveMember[];
  /** All pods of the cluster. */
  readonly pods: readonly PodFacts[];
}

/**
 * A worker may always start alone. `mayBeJoined` is false if no other worker can follow during its turn.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, and those of `awaitOtherReplicas`.
 */
export async function startAlone(
  run: RunState,
  change: UpgradeNode,
  { mayBeJoined }: { readonly mayBeJoined: boolean },
): Promise<WaveMember> {
  const { node } = change;
  const last = isInPlace(change) ? [] : await awaitOtherReplicas(run, node);
  if (!mayBeJoined) return { change, last, pausesWorkloads: last.length > 0, groups: new Set() };
  const request = async (): Promise<WaveMember> => ({
    change,
    last,
    pausesWorkloads: last.length > 0 && !(await areReplacedFirst(run, { node, last, running: [] })),
    groups: statefulGroups(knownAddOns(run.request), await run.ports.kubernetes.podsOnNode(node)),
  });
  return withRetry(run.ports, { node, what: "its workloads to be listed", request });
}

/**
 * Decides whether a worker may join the ones in flight. The rules that cost the fewest requests come first.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export function joinWave(run: RunState, candidate: Candidate): Promise<WorkerTurn> {
  const { change, wave } = candidate;
  const { node } = change;
  const running = nodesOf(wave);
  const request = async (): Promise<WorkerTurn> => {
    const groups = groupsOn(run, node, candidate.pods);
    const reason =
      sharedGroupObstacle(run, candidate, groups) ??
      (await poolObstacle(run, candidate)) ??
      (await parallelPdbObstacle(run.ports.kubernetes, node, running)) ??
      (await dataObstacle(run, node, running));
    if (reason !== undefined) return { kind: "wait", reason };
    return checkMoves(run, candidate, groups);
  };
  return withRetry(run.ports, { node, what: "its workloads to be listed", request });
}

function groupsOn(run: RunState, node: string, pods: readonly PodFacts[]): ReadonlySet<string> {
  const own = pods.filter((pod) => pod.node === node);
  return statefulGroups(knownAddOns(run.request), own);
}

function sharedGroupObstacle(
  run: RunState,
  { wave, pods }: Candidate,
  groups: ReadonlySet<string>,
): string | undefined {
  if (groups.size === 0) return undefined;
  for (const { change, groups: atStart } of wave) {
    // A member may have arrived between the start of that turn and its cordon.
    const theirs = [...atStart, ...groupsOn(run, change.node, pods)];
    const shared = theirs.find((group) => groups.has(group));
    if (shared !== undefined) return `${shared} must recover from the upgrade of ${change.node}`;
  }
  return undefined;
}

async function poolObstacle(
  run: RunState,
  { change, wave, pods }: Candidate,
): Promise<string | undefined> {
  const running = nodesOf(wave);
  const nodes = await watched(run.ports.kubernetes).nodes();
  const together = new Set([change.node, ...running]);
  const workers = nodes.filter(({ name }) => together.has(name));
  if (spansZones(workers, run.request.workersParallel))
    return `no worker of another zone starts ${whileDown(running)}`;
  const view = { nodes, pods, loadBalancers: await currentLoadBalancers(run) };
  const pool = findEmptiedPool(together, view) ?? findLastDaemonSet(change.node, running, view);
  return pool && `${pool} would have no node left ${whileDown(running)}`;
}

async function dataObstacle(
  run: RunState,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  const risks = await parallelStorageRisks(run, node, running);
  if (risks !== undefined) return `${risks} ${whileDown(running)}`;
  const volume = await sharedVolume(run, node, running);
  if (volume !== undefined)
    return `the Longhorn volume ${volume} would lose a second replica ${whileDown(running)}`;
  const shared = await sharedResource(run, node, running);
  return shared && `${shared} must recover from the upgrade of ${listed(running)}`;
}

async function sharedVolume(
  { ports, request }: RunState,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  if (request.storage === "off") return undefined;
  return findSharedVolume(await readLonghornVolumes(ports.kubernetes), node, running);
}

/** The rules on the worker's last replicas, and on where its pods go. Throws PortError. */
async function checkMoves(
  run: RunState,
  candidate: Candidate,
  groups: ReadonlySet<string>,
): Promise<WorkerTurn> {
  const { change, wave } = candidate;
  const { node } = change;
  const running = nodesOf(wave);
  const last = await findLastReplicas(run, node, running);
  const waitsForReplicas = {
    kind: "wait",
    reason: `it has the last ready replica of ${namesOf(last)} ${whileDown(running)}`,
  } as const;
  const isShared = last.length > 0 && (await findLastReplicas(run, node, [])).length < last.length;
  if (isShared) return waitsForReplicas;
  if (isInPlace(change))
    return { kind: "go", member: { change, last, pausesWorkloads: false, groups } };

  const lacksRoom = await roomObstacle(run, candidate, last);
  if (lacksRoom !== undefined) return { kind: "wait", reason: lacksRoom };
  const draining = wave.filter((member) => !run.turns.drained.has(member.change.node));
  const quota = await findSharedQuota(run, last, draining);
  if (quota !== undefined) return { kind: "wait", reason: `another drain needs ${quota}` };
  const pausesWorkloads =
    last.length > 0 && !(await areReplacedFirst(run, { node, last, running }));
  // Another replica may be ready soon. And the pods that other drains are moving may need the paused ones to start.
  if (pausesWorkloads && (last.some(({ hasMore }) => hasMore) || draining.length > 0))
    return waitsForReplicas;
  return { kind: "go", member: { change, last, pausesWorkloads, groups } };
}

/** The prediction lists all pods, so a worker that waits does not repeat it until the wave has changed. */
const knownRoomObstacles = jobCache(() => new Map<string, string>());

async function roomObstacle(
  run: RunState,
  { change, wave }: Candidate,
  last: readonly WorkloadRef[],
): Promise<string | undefined> {
  const { kubernetes } = run.ports;
  const others = nodesOf(wave.filter((member) => !isInPlace(member.change)));
  const key = JSON.stringify([change.node, change.to, others]);
  const known = knownRoomObstacles(run).get(key);
  if (known !== undefined) return known;
  const facts = await unlessPortError(kubernetes.scheduling(), "not-permitted");
  if (facts === undefined) return "the room on the other nodes cannot be read";
  const nodes = viewOfNodes(await watched(kubernetes).nodes(), undefined);
  const schedulable = new Set(nodes.filter(({ takesPods }) => takesPods).map(({ name }) => name));
  const displaced = new Set(
    others.flatMap((node) => Object.keys(run.progress.workloadBaselines.get(node)?.ready ?? {})),
  );
  const pods = podsWithoutRoom(
    { node: change.node, last: last.map(describeWorkload), others, displaced },
    { ...facts, schedulable, request: run.request },
  );
  if (pods.length === 0) return undefined;
  const reason = `no other node has room for ${listed(pods.map(nameOf))} ${whileDown(nodesOf(wave))}`;
  knownRoomObstacles(run).set(key, reason);
  return reason;
}

function whileDown(running: readonly string[]): string {
  return `while ${listed(running)} ${running.length === 1 ? "is" : "are"} being upgraded`;
}
