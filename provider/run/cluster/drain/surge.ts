import { isServingReplica, leaveInTurn } from "../../../disruption/surge/plan-surge";
import { hasCode, UpgradeError } from "../../../errors/upgrade-error";
import { isSelected } from "../../../model/kubernetes-objects";
import { surgeObstacles } from "../../../model/surge";
import { groupBy, listed } from "../../../model/text";
import type { Ports } from "../../../ports";
import { watched } from "../../../ports/requests";
import { withRetry } from "../../../verify/wait-for";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { describeWorkload, workloadName, type WorkloadRef } from "../../../workloads/workload";
import { isReverting, type RunState } from "../../job/run-state";
import { warnOfError } from "../../job/warn-of-error";
import { namespacesOf, viewOfNodes } from "./assess";
import { detachAndAwaitReplacements, type Surge, type SurgeTask } from "./await-replacements";
import { createSurgePlanner } from "./plan-live-surge";
import { evictablePods } from "./pods";

/**
 * Starts the replacements that `drain.surge` asks for, and then drains the cordoned node. Only replaced pods go
 * earlier: a replacement may need another pod of the node to start, such as its database. After a failure, the old pods
 * return to their ReplicaSets, unless it is the CHANGED_NODE_UNHEALTHY of `findFailure`: that is left to the caller.
 *
 * @throws UpgradeError from `detachAndAwaitReplacements` and from `drain`; CLUSTER_CALL_FAILED.
 */
export async function withReplacements<Result>(
  run: RunState,
  task: SurgeTask,
  drain: () => Promise<Result>,
): Promise<Result> {
  if (run.request.drain.surge === undefined) return drain();
  const { ports } = run;
  const { node } = task;
  const request = (): Promise<readonly Surge[]> => chooseSurges(run, node);
  const surges = await withRetry(ports, { node, what: "its Deployments to be listed", request });
  if (surges.length === 0) return drain();
  const workloads = surges.map(({ pod }) => workloadName(pod));
  ports.reporter.info(`${node}: starting a replacement of ${listed(workloads)} first`, "progress");
  try {
    await detachAndAwaitReplacements(run, task, surges).catch((error: unknown) => {
      // The replacement may be on another node that has yet to be rolled back.
      if (!isReverting(run) || !hasCode(error, "REPLACEMENT_NOT_READY")) throw error;
      ports.reporter.warn(
        `${node}: the rollback continues, although not every replacement of ${listed(workloads)} is ready`,
      );
    });
    return await drain();
  } catch (error) {
    if (hasCode(error, "CHANGED_NODE_UNHEALTHY")) throw error;
    await reattachAfterFailure(run, node, workloads);
    throw error;
  }
}

/** Also names the last replicas that get no replacement. Throws PortError. */
async function chooseSurges(run: RunState, node: string): Promise<readonly Surge[]> {
  const { request, progress } = run;
  const { kubernetes, reporter } = run.ports;
  const pods = (await evictablePods(kubernetes, node)).filter(
    (pod) => isServingReplica(pod) && isSelected(request.drain.surge, pod.labels),
  );
  if (pods.length === 0) return [];
  const namespaces = namespacesOf(pods);
  const neighbours = await Promise.all(namespaces.map((name) => readNeighbours(run, name, pods)));
  const ready = groupBy(neighbours.flat().filter(isServingReplica), workloadName);
  const isLast = (workload: string): boolean =>
    (ready.get(workload) ?? []).every(
      (pod) => pod.node === node || progress.nodes.inFlight.has(pod.node),
    );
  const pdbs = await kubernetes.pdbs(namespaces, { liveFor: pods });
  const nodes = viewOfNodes(await watched(kubernetes).nodes(), progress.nodes.inFlight);
  const planner = createSurgePlanner(kubernetes, { request, nodes });
  const plan = await planner.plan({ node, pods, pdbs }, isLast);

  const surges: Surge[] = [];
  const pausing: { workload: string; reason: string }[] = [];
  for (const [workload, here] of groupBy(pods, workloadName)) {
    const outcome = plan.get(workload);
    if (outcome === "surges") {
      const pod = here.find(({ isDetached }) => isDetached) ?? here[0];
      surges.push({ pod, readyBefore: ready.get(workload)?.length ?? here.length });
    } else if (outcome !== undefined && isLast(workload) && !leaveInTurn(here, request)) {
      pausing.push({ workload, reason: surgeObstacles[outcome] });
    }
  }
  // The update has begun with the table of these effects.
  for (const [reason, group] of groupBy(pausing, (each) => each.reason))
    reporter.info(
      `${node}: runs the last ready replica of ${listed(group.map(({ workload }) => workload))}, and no replacement starts first: ${reason}`,
      "progress",
    );
  return surges;
}

/** A watch may lag, so it is enough only if each of the node's Deployments has two ready pods elsewhere. Throws PortError. */
async function readNeighbours(
  { ports: { kubernetes }, progress }: RunState,
  namespace: string,
  onNode: readonly PodFacts[],
): Promise<readonly PodFacts[]> {
  const pods = await kubernetes.podsIn(namespace, "watch");
  const ready = groupBy(pods.filter(isServingReplica), workloadName);
  const hasSpare = (pod: PodFacts): boolean =>
    (ready.get(workloadName(pod)) ?? []).filter(
      ({ node }) => node !== pod.node && !progress.nodes.inFlight.has(node),
    ).length >= 2;
  const isEnough = onNode.filter((pod) => pod.namespace === namespace).every(hasSpare);
  return isEnough ? pods : kubernetes.podsIn(namespace);
}

/**
 * Returns the node's detached pods to their ReplicaSets. Each then deletes its surplus pod, an unready one first
 * (Kubernetes: pkg/controller/controller_utils.go, ActivePodsWithRanks).
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST.
 */
export function reattachPods(ports: Ports, node: string): Promise<void> {
  const { kubernetes } = ports;
  return withRetry(ports, {
    node,
    what: "its pods to return to their ReplicaSets",
    request: async () => {
      for (const pod of await kubernetes.podsOnNode(node))
        if (pod.isDetached && !pod.terminating) await kubernetes.setPodDetached(pod, false);
    },
  });
}

/** Like `reattachPods`, but only warns, so that the caller can throw the error that has led here. */
export async function reattachAfterFailure(
  run: RunState,
  node: string,
  workloads: readonly string[],
): Promise<void> {
  await reattachPods(run.ports, node).catch((failure: unknown) => {
    if (!(failure instanceof UpgradeError)) throw failure;
    warnOfError(
      run,
      `${node}: a pod of ${listed(workloads)} may still run outside its ReplicaSet. The next run cleans that up.`,
      failure,
    );
  });
}

/**
 * Leaves out the workloads that the drain tries to keep available. It names those itself if it cannot.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function certainOutages(
  { ports, request, snapshot }: RunState,
  node: string,
  workloads: readonly WorkloadRef[],
): Promise<readonly WorkloadRef[]> {
  const mayStay = workloads.some(({ kind }) => kind === "Deployment" || kind === "StatefulSet");
  if (!mayStay || snapshot.nodes.length < 2) return workloads;
  const pods = await withRetry(ports, {
    node,
    what: "its pods to be listed",
    request: () => evictablePods(ports.kubernetes, node),
  });
  const replicas = groupBy(pods.filter(isServing), workloadName);
  return workloads.filter((workload) => {
    const here: readonly PodFacts[] = replicas.get(describeWorkload(workload)) ?? [];
    // Whether a member with a volume can move shows only after its eviction.
    if (workload.kind === "StatefulSet")
      return here.some(({ mountedClaims }) => mountedClaims) || !leaveInTurn(here, request);
    const surges = here.some(
      (pod) => isServingReplica(pod) && isSelected(request.drain.surge, pod.labels),
    );
    return !surges && !leaveInTurn(here, request);
  });
}
