import { knownAddOns } from "../../../add-ons/catalogue";
import { findAddOn } from "../../../add-ons/match";
import { hostDirectories } from "../../../disruption/local-data";
import { UpgradeError } from "../../../errors/upgrade-error";
import type { NodePatch } from "../../../model/changes/parts";
import { fieldsOf, listOf } from "../../../model/fields";
import { groupBy, listed } from "../../../model/text";
import { isOlder } from "../../../model/version";
import { type PollResult, waitFor, withRetry } from "../../../verify/wait-for";
import { isApplicationPod } from "../../../workloads/kubelet-watch";
import { isActive, isServing, type PodFacts } from "../../../workloads/pod";
import { isKind, workloadName, workloadOf } from "../../../workloads/workload";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { removeTaints, taintWaitingNodes } from "../../cluster/cordon/taints";
import { liveScheduler, namespacesOf } from "../../cluster/drain/assess";
import { findSurgingWorkloads } from "../../cluster/drain/plan-live-surge";
import { reattachAfterFailure, reattachPods } from "../../cluster/drain/surge";
import { currentLoadBalancers } from "../../cluster/drain/withdraw-traffic";
import { pendingKubernetes } from "../../job/progress";
import type { RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { whyProtected } from "../../cluster/drain/move-pods";
import { excuseOf } from "../../cluster/workloads/excuses";
import { findStartObstacles } from "../../../disruption/startup/start-obstacles";
import { type CachedReads, newCachedReads } from "../../cluster/workloads/cached-reads";
import { clusterNow } from "../../job/cluster-time";

/** Later nodes keep their pods, so that a patch of a large cluster stays quick. */
const triedNodes = 2;
/** About as many applications as one node runs. */
const maxAttracted = 20;

/** How a pod gets a replacement without a pause of its workload. */
export type Restart = "surge" | "evict";

/** What decides that for one pod. */
export interface RestartFacts {
  readonly kind: string;
  /** The workload's pods, including this one. */
  readonly replicas: number;
  readonly readyReplicas: number;
  readonly canSurge: boolean;
  /** It has data, work or a role that an eviction would end. */
  readonly isProtected: boolean;
  /** A load balancer may send traffic to it through this node alone. */
  readonly hasLocalTraffic: boolean;
}

/** Undefined if the pod stays. Two members of a StatefulSet may be its quorum. */
export function chooseRestart(facts: RestartFacts): Restart | undefined {
  if (facts.isProtected || facts.hasLocalTraffic || facts.readyReplicas < facts.replicas)
    return undefined;
  if (facts.kind === "StatefulSet") return facts.replicas > 2 ? "evict" : undefined;
  if (facts.kind !== "Deployment") return undefined;
  if (facts.canSurge) return "surge";
  return facts.replicas > 1 ? "evict" : undefined;
}

/**
 * Whether the node must start new pods, because no later drain of this hop moves any to it. That applies to the first kubelet
 * of a hop that leaves the others to Talos, and to the first nodes with applications that are not drained.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function isDueForNewPods(run: RunState, patch: NodePatch): Promise<boolean> {
  const { node, from, to, isDrained } = patch;
  if (run.snapshot.nodes.length === 1 || !isOlder(from, to)) return false;
  if (pendingKubernetes(run)?.deferred?.triesFirst === true) return true;
  if (isDrained) return false;
  const changed = run.changes.nodes.filter((name) => name !== node);
  const pods = (await listPodsWithRetry(run, {}, "watch")).filter(isApplicationPod);
  const hosts = new Set(pods.map((pod) => pod.node));
  if (!hosts.has(node)) return changed.length === 0;
  return changed.filter((name) => hosts.has(name)).length < triedNodes;
}

/**
 * Running pods survive a kubelet that cannot start any. So this has one pod of each of the node's applications replaced,
 * where that pauses nothing, and waits until the new pods work.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, and those of `requirePodsHealthy`.
 */
export async function tryNewPods(run: RunState, node: string): Promise<void> {
  const { ports } = run;
  if (run.request.kubeletDrains === "never") return;
  const all = await listPodsWithRetry(run, {}, "watch");
  const serving = all.filter((pod) => isApplicationPod(pod) && isServing(pod));
  const request = async (): Promise<Map<PodFacts, Restart>> => {
    const own = serving.filter((pod) => pod.node === node);
    return planRestarts(run, [...own, ...(await attractedPods(run, node, serving))], all);
  };
  const restarts = await withRetry(ports, { node, what: "its applications to be read", request });
  if (restarts.size === 0) return;
  // The replacements then prefer the nodes that have the new kubelet.
  await taintWaitingNodes(run);
  const surged = [...restarts].flatMap(([pod, how]) => (how === "surge" ? pod : []));
  const hosts = groupBy(surged, (pod) => pod.node);
  try {
    const replaced = await restart(run, node, restarts);
    await awaitNewPods(run, node, { replaced, earlier: new Set(all.map(({ uid }) => uid)) });
  } catch (error) {
    for (const [host, pods] of hosts) await reattachAfterFailure(run, host, pods.map(workloadName));
    throw error;
  }
  // Each ReplicaSet then deletes its surplus pod, an unready one first.
  for (const host of hosts.keys()) await reattachPods(ports, host);
  await removeTaints(run);
}

/**
 * If the hop leaves the other kubelets to Talos, the applications of other nodes are tried too. Those with the most replicas
 * come first. Throws PortError.
 */
async function attractedPods(
  run: RunState,
  node: string,
  pods: readonly PodFacts[],
): Promise<readonly PodFacts[]> {
  if (pendingKubernetes(run)?.deferred === undefined || pods.length === 0) return [];
  const facts = await run.ports.kubernetes.scheduling(namespacesOf(pods));
  const scheduler = liveScheduler({ ...facts, addOns: run.request.addOns });
  const placed = new Map(facts.pods.map((pod) => [pod.uid, pod]));
  return [...groupBy(pods, workloadName).values()]
    .toSorted((a, b) => b.length - a.length)
    .values()
    .filter((replicas) => replicas.every((each) => each.node !== node))
    .map(([first]) => first)
    .filter(({ uid }) => {
      const pod = placed.get(uid);
      return pod !== undefined && scheduler.schedulableNodes(pod).includes(node);
    })
    .take(maxAttracted)
    .toArray();
}

/** One of the `selected` pods of each workload that has not started one under the new kubelet yet. Throws PortError. */
async function planRestarts(
  run: RunState,
  selected: readonly PodFacts[],
  all: readonly PodFacts[],
): Promise<Map<PodFacts, Restart>> {
  const replicas = groupBy(all.filter(isActive), workloadName);
  const pods = [...groupBy(selected, workloadName)]
    .filter(([workload]) => !run.progress.triedWorkloads.has(workload))
    .map(([, [pod]]) => pod);
  if (pods.length === 0) return new Map();
  const surging = await findSurgingWorkloads(run, pods);
  const local = (await currentLoadBalancers(run)).filter(({ isLocal }) => isLocal);
  const reads = newCachedReads(run);
  const restarts = new Map<PodFacts, Restart>();
  for (const pod of pods) {
    const siblings = replicas.get(workloadName(pod)) ?? [];
    const chosen = chooseRestart({
      kind: workloadOf(pod).kind,
      replicas: siblings.length,
      readyReplicas: siblings.filter(isServing).length,
      canSurge: surging.has(workloadName(pod)),
      isProtected: await isProtected(run, reads, pod),
      hasLocalTraffic: local.some(({ namespace }) => namespace === pod.namespace),
    });
    if (chosen !== undefined && (await canStartAgain(run, reads, pod))) restarts.set(pod, chosen);
  }
  return restarts;
}

/** No preview has checked that for a patch, and a pod that admission denies says nothing about the kubelet. */
async function canStartAgain(run: RunState, reads: CachedReads, pod: PodFacts): Promise<boolean> {
  const kubernetes = { ...run.ports.kubernetes, ...reads.kubernetes };
  const view = { ...reads, kubernetes, now: clusterNow(run), suspects: new Set<string>() };
  return (await findStartObstacles(view, [pod])).length === 0;
}

/**
 * The pod of an add-on may be a primary, and a member's emptyDir may be its data. An operator may still be recovering
 * from the last move of a member, although all of them are ready.
 */
async function isProtected(run: RunState, reads: CachedReads, pod: PodFacts): Promise<boolean> {
  const workload = workloadOf(pod);
  const hasOperator = async (): Promise<boolean> =>
    listOf(fieldsOf((await reads.workloads.objectOf(workload))?.["metadata"])["ownerReferences"])
      .length > 0;
  return (
    (await whyProtected(run, pod)) !== undefined ||
    excuseOf(run, pod) !== undefined ||
    findAddOn(knownAddOns(run.request), pod) !== undefined ||
    // A replacement may start while the old pod still has the same files open.
    hostDirectories(pod, knownAddOns(run.request)).length > 0 ||
    (isKind(workload, "StatefulSet") && (pod.hasLocalData || (await hasOperator())))
  );
}

/** Returns the workloads that now owe a pod. A PDB may refuse an eviction. */
async function restart(
  run: RunState,
  node: string,
  restarts: ReadonlyMap<PodFacts, Restart>,
): Promise<readonly string[]> {
  const { kubernetes, reporter } = run.ports;
  const replaced: string[] = [];
  for (const [pod, how] of restarts) {
    const request = async (): Promise<boolean> => {
      if (how === "evict") return (await kubernetes.evict(pod)).kind !== "refused";
      await kubernetes.setPodDetached(pod, true);
      return true;
    };
    if (!(await withRetry(run.ports, { node, what: "a pod to be replaced", request }))) continue;
    if (how === "evict") reporter.emit({ kind: "pod-evicted", workload: workloadName(pod) });
    replaced.push(workloadName(pod));
  }
  if (replaced.length > 0)
    reporter.info(`${node}: testing the kubelet with a new pod of ${listed(replaced)}`, "progress");
  return replaced;
}

/** A pod that fails is a regression, and ends the wait. One without room, or on an unchanged node, shows nothing. */
async function awaitNewPods(
  run: RunState,
  node: string,
  { replaced, earlier }: { replaced: readonly string[]; earlier: ReadonlySet<string> },
): Promise<void> {
  const poll = async (): Promise<PollResult<undefined>> => {
    // No replacement would follow the eviction of a detached pod, so it cannot be tested.
    const includes = (pod: PodFacts): boolean => !pod.isDetached;
    try {
      await run.analysis.requirePodsHealthy(run, { stage: "ending", includes });
    } catch (error) {
      // A wait would take a thrown error for "not yet".
      if (error instanceof UpgradeError) return { kind: "failed", error };
      throw error;
    }
    const pods = await run.ports.kubernetes.listPods({}, "watch");
    const fresh = groupBy(
      pods.filter((pod) => isActive(pod) && !earlier.has(pod.uid)),
      workloadName,
    );
    const changed = run.changes.nodes;
    const pending = replaced.filter((workload) => {
      const own = fresh.get(workload) ?? [];
      if (own.some((pod) => pod.ready && changed.includes(pod.node)))
        run.progress.triedWorkloads.add(workload);
      return !own.some((pod) => pod.ready || pod.unscheduled || excuseOf(run, pod));
    });
    if (pending.length === 0) return { kind: "passed", value: undefined };
    return { kind: "waiting", reason: listed(pending) };
  };
  await waitFor(run.ports, {
    node,
    what: "new pods to start under its kubelet",
    deadlineMs: run.request.timeouts.recoveryMs,
    intervalMs: 2_000,
    interruption: () => abortError(run, `while new pods started on ${node}`),
    poll,
  });
}
