import { readPodOwners } from "../../../disruption/pod-owners";
import { findRunningWork, type RunningWork } from "../../../disruption/running-work";
import type { Node } from "../../../model/node";
import { listed } from "../../../model/text";
import type { Condition, Verdict } from "../../../verify/await-conditions";
import { withRetry } from "../../../verify/wait-for";
import type { PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import type { KnownFacts, RunState } from "../../job/run-state";

const intervalMs = 10_000;

/** Finds the running work among the pods, and remembers it. Throws PortError. */
export async function observeWork(
  run: RunState,
  pods: readonly PodFacts[],
): Promise<readonly RunningWork[]> {
  const { ports, request } = run;
  const owners = await readPodOwners(ports.kubernetes, request, pods);
  const work = findRunningWork(pods, request, owners);
  for (const { uid, runsToCompletion } of pods)
    if (runsToCompletion) run.waits.notePod(uid, "idle");
  for (const { pod } of work) {
    run.waits.notePod(pod.uid, "working");
    run.waits.noteWork(workKey(pod), ports.clock.now());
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
function remainingMs(run: KnownFacts, { pod, owner }: RunningWork): number {
  return run.request.drain.waitMs - run.waits.spentMs(workKey(pod), owner, run.ports.clock.now());
}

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
  const startedAt = clock.now() - run.waits.spentEarlier(bootId);
  const deadline = startedAt + run.request.drain.waitMs;
  let firstPods: ReadonlySet<string> | undefined;
  let awaited: readonly RunningWork[] = [];
  let polledAt = clock.now();
  const probe = async (): Promise<Verdict> => {
    for (const { owner } of awaited) run.waits.spend(owner, polledAt, clock.now());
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
    const waits = run.waits.noteNodeWait(bootId, polledAt - startedAt, clock.now());
    if (waits !== undefined) run.record.note({ kind: "waited-for-work", waits });
    const reason = listed([...new Set(awaited.map(({ pod }) => workloadName(pod)))]);
    const longestMs = Math.max(...awaited.map((each) => remainingMs(run, each)));
    const upToMs = Math.min(longestMs, Math.max(0, deadline - polledAt));
    return { kind: "waiting", reason, upToMs };
  };
  const create = () => ({ what: "running work to finish", intervalMs, probe });
  return run.waits.workCondition({ name, bootId }, create);
}

/**
 * The UIDs of the pods that run to completion but have no work. Call it just before the drain: a runner may have taken a
 * job during an earlier wait. Throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function readIdlePods(run: RunState, node: string): Promise<ReadonlySet<string>> {
  if (run.waits.idlePods.size > 0) await readWork(run, node);
  return run.waits.idlePods;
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
