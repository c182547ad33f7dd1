import { readPodOwners } from "../../disruption/pod-owners";
import { findRunningWork, type RunningWork } from "../../disruption/running-work";
import { listed } from "../../model/text";
import { withRetry } from "../../verify/wait-for";
import { perRun, type RunState } from "../run-state";
import type { Node } from "../../model/node";
import type { Condition, Verdict } from "../../verify/await-conditions";
import { getOrCreate } from "../../model/memoize";
import type { PodFacts } from "../../workloads/pod";
import { workloadName } from "../../workloads/workload";

const intervalMs = 10_000;
/** Each record is a write to the Lease. */
const recordIntervalMs = 30_000;

/** When the run first saw each piece of work, less the time for which unfinished runs saw it. */
const firstSeen = perRun(() => new Map<string, number>());

/** How long the run has waited for each top owner, and up to which time that is counted. */
const allowances = perRun(() => new Map<string, { spentMs: number; countedUntil: number }>());

/** UIDs of the pods that run to completion, and had no work when they were last seen. */
const idlePods = perRun(() => new Set<string>());

/** Finds the running work among the pods, and remembers it. Throws PortError. */
export async function observeWork(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<readonly RunningWork[]> {
  const { ports, request } = run;
  const owners = await readPodOwners(ports.kubernetes, request, pods);
  const work = findRunningWork(pods, request, owners);
  for (const { uid, runsToCompletion } of pods) if (runsToCompletion) idlePods(run).add(uid);
  for (const { pod } of work) {
    idlePods(run).delete(pod.uid);
    const key = workKey(pod);
    getOrCreate(firstSeen(run), key, () => ports.clock.now() - spentEarlier(run, key));
  }
  return work;
}

/** The pods that a Job starts one after another do the same work. */
function workKey({ labels, uid }: PodFacts): string {
  return labels["batch.kubernetes.io/controller-uid"] ?? uid;
}

/**
 * An owner gets `drain.waitSeconds` once per run. Work that has run for that long since the run first saw it gets no
 * more, so that all pods that never end share one wait.
 */
function remainingMs(run: RunState, { pod, owner }: RunningWork): number {
  const now = run.ports.clock.now();
  const ageMs = now - (firstSeen(run).get(workKey(pod)) ?? now);
  return run.request.drain.waitMs - Math.max(ageMs, allowances(run).get(owner)?.spentMs ?? 0);
}

/** Time in which several pods or nodes wait for the same owner counts once. */
function spendAllowances(run: RunState, work: readonly RunningWork[], since: number): void {
  const now = run.ports.clock.now();
  for (const { owner } of work) {
    const { spentMs = 0, countedUntil = since } = allowances(run).get(owner) ?? {};
    const addedMs = now - Math.max(since, countedUntil);
    allowances(run).set(owner, { spentMs: spentMs + addedMs, countedUntil: now });
  }
}

/** A window may be shorter than the wait, so a run continues where a stopped or killed one left off. */
function spentEarlier({ unresolved }: RunState, id: string): number {
  return unresolved.workWaits?.find((wait) => wait.id === id)?.spentMs ?? 0;
}

/** How long each node has waited, by boot ID. A CronJob has new work in every window. */
const waitedByBoot = perRun(() => new Map<string, number>());

function recordWaits(run: RunState, bootId: string, waitedMs: number): void {
  const recordedMs = waitedByBoot(run).get(bootId) ?? spentEarlier(run, bootId);
  if (waitedMs - recordedMs < recordIntervalMs) return;
  waitedByBoot(run).set(bootId, waitedMs);
  const now = run.ports.clock.now();
  const ofNodes = [...waitedByBoot(run)].map(([id, spentMs]) => ({ id, spentMs })).reverse();
  const ofWork = [...firstSeen(run)].map(([id, at]) => ({ id, spentMs: now - at }));
  run.record.note({ kind: "waited-for-work", waits: [...ofNodes, ...ofWork] });
}

/** By node and boot ID, so that reading the conditions again does not restart the wait. */
const nodeWaits = perRun(() => new Map<string, Condition>());

/**
 * The work on the node has finished or has used up its allowance. Wait for it after the cordon, which keeps new work
 * away. Where it does not, only the pods that are there at first are waited for.
 */
export function workHasFinished(
  run: RunState,
  { name, bootId }: Pick<Node, "name" | "bootId">,
  { isCordoned }: { readonly isCordoned: boolean },
): Condition {
  const { clock, kubernetes } = run.ports;
  const startedAt = clock.now() - spentEarlier(run, bootId);
  const deadline = startedAt + run.request.drain.waitMs;
  let firstPods: ReadonlySet<string> | undefined;
  let awaited: readonly RunningWork[] = [];
  let polledAt = clock.now();
  const probe = async (): Promise<Verdict> => {
    spendAllowances(run, awaited, polledAt);
    polledAt = clock.now();
    if (firstPods !== undefined && polledAt >= deadline) {
      awaited = [];
      return { kind: "passed" };
    }
    const pods = await kubernetes.podsOnNode(name);
    const work = await observeWork(run, pods);
    const first = (firstPods ??= new Set(pods.map(({ uid }) => uid)));
    awaited = work
      .filter(({ pod }) => first.has(pod.uid) || (isCordoned && !pod.toleratesCordon))
      .filter((each) => each.state === "awaited" && remainingMs(run, each) > 0);
    if (awaited.length === 0) return { kind: "passed" };
    recordWaits(run, bootId, polledAt - startedAt);
    const reason = listed([...new Set(awaited.map(({ pod }) => workloadName(pod)))]);
    const longestMs = Math.max(...awaited.map((each) => remainingMs(run, each)));
    const upToMs = Math.min(longestMs, Math.max(0, deadline - polledAt));
    return { kind: "waiting", reason, upToMs };
  };
  const create = () => ({ what: "running work to finish", intervalMs, probe });
  return getOrCreate(nodeWaits(run), `${name} ${bootId}`, create);
}

/**
 * The UIDs of the pods that run to completion but have no work. Call it just before the drain: a runner may have taken a
 * job during an earlier wait. Throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function readIdlePods(run: RunState, node: string): Promise<ReadonlySet<string>> {
  if (idlePods(run).size > 0) await readWork(run, node);
  return idlePods(run);
}

/** Names the work that no drain has evicted, just before its node goes down. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function warnOfRemainingWork(run: RunState, node: string): Promise<void> {
  for (const { pod } of await readWork(run, node))
    run.ports.reporter.warn(
      `${node}: ${workloadName(pod)} has not finished, and goes down with the node (pod ${pod.name})`,
    );
}

function readWork(run: RunState, node: string): Promise<readonly RunningWork[]> {
  return withRetry(run.ports, {
    node,
    what: "its pods to be listed",
    request: async () => observeWork(run, await run.ports.kubernetes.podsOnNode(node)),
  });
}
