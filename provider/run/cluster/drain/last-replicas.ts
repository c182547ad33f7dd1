import { assessNode, hasRemainingPeer, isServiceReplica } from "../../../disruption/assess-node";
import { readPodOwners } from "../../../disruption/pod-owners";
import { groupBy } from "../../../model/text";
import { watched } from "../../../ports/requests";
import { withRetry, waitUntilResolved } from "../../../verify/wait-for";
import { isStalled } from "../../../workloads/failing-pods";
import { isActive, type PodFacts } from "../../../workloads/pod";
import {
  describeWorkload,
  isKind,
  workloadName,
  workloadOf,
  type WorkloadRef,
} from "../../../workloads/workload";
import type { RunState } from "../../job/run-state";
import { stopError } from "../../job/stopping";
import { newCachedReads } from "../workloads/cached-reads";
import { namespacesOf, viewOfNodes } from "./assess";

const intervalMs = 5_000;

/** A workload that has no ready replica while a node is down. */
interface LastReplica extends WorkloadRef {
  /** It wants more replicas than the node has, so one on another node may be ready soon. */
  readonly hasMore: boolean;
}

/**
 * The workloads that are unavailable while only this node is down. Waits for a replica that is starting on another
 * node, unless that replica is unschedulable, failing, or was already unready before the run.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function awaitOtherReplicas(
  run: RunState,
  node: string,
): Promise<readonly WorkloadRef[]> {
  let missing: readonly LastReplica[] = [];
  await waitUntilResolved(run.ports, {
    node,
    what: "another ready replica of its workloads",
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    interruption: () => stopError(run, `before ${node} went down`),
    findProblem: async () => {
      const last = await findLastReplicas(run, node, []);
      const wanting = last.filter(
        (each) => each.hasMore && !run.waits.hasGivenUp("replica", describeWorkload(each)),
      );
      const starting = await Promise.all(
        wanting.map((each) => isStartingElsewhere(run, each, node)),
      );
      missing = wanting.filter((_, index) => starting[index]);
      return missing.length === 0 ? undefined : `${namesOf(missing)}: no other replica is ready`;
    },
  });
  for (const workload of missing) run.waits.giveUp("replica", describeWorkload(workload));
  const request = (): Promise<readonly WorkloadRef[]> => findLastReplicas(run, node, []);
  return withRetry(run.ports, { node, what: "its workloads to be listed", request });
}

async function isStartingElsewhere(
  { ports, request, progress }: RunState,
  workload: WorkloadRef,
  node: string,
): Promise<boolean> {
  const pods = await ports.kubernetes.podsIn(workload.namespace);
  return pods
    .filter((pod) => workloadName(pod) === describeWorkload(workload) && pod.node !== node)
    .filter((pod) => isActive(pod) && !isStalled(pod, request.brokenPods))
    .some(({ uid }) => progress.baseline?.unreadyPods.has(uid) !== true);
}

/** The workloads whose ready replicas are all on this node or on the `down` nodes. Throws PortError. */
export async function findLastReplicas(
  run: Pick<RunState, "ports" | "request">,
  node: string,
  down: readonly string[],
): Promise<readonly LastReplica[]> {
  const { kubernetes } = run.ports;
  const { workloads, addOns } = newCachedReads(run);
  const replicasOn = async (name: string): Promise<readonly PodFacts[]> =>
    (await kubernetes.podsOnNode(name))
      .filter((pod) => isServiceReplica(pod, addOns))
      // A StatefulSet counts a terminating pod that is still Ready as a ready replica. Other workloads do not.
      .filter((pod) => !pod.terminating || isKind(workloadOf(pod), "StatefulSet"));
  const here = await replicasOn(node);
  const leaving = groupBy(
    [here, ...(await Promise.all(down.map(replicasOn)))].flat(),
    workloadName,
  );
  const owners = await readPodOwners(kubernetes, run.request, here);
  const stopping = here.filter(({ uid }) => owners.get(uid)?.eviction !== "moves");
  const last: LastReplica[] = [];
  for (const [name, pods] of groupBy(stopping, workloadName)) {
    if (!pods.some(({ ready }) => ready)) continue;
    const workload = workloadOf(pods[0]);
    const replicas = await workloads.replicas(workload);
    const lost = leaving.get(name)?.filter(({ ready }) => ready) ?? [];
    if (replicas !== undefined && replicas.ready <= lost.length)
      last.push({ ...workload, hasMore: replicas.desired > pods.length });
  }
  return last;
}

/** `Deployment default/web, StatefulSet data/db`. */
export function namesOf(workloads: readonly WorkloadRef[]): string {
  return workloads.map(describeWorkload).join(", ");
}

/** Narrows `last` to the workloads that really become unavailable. Throws CLUSTER_CALL_FAILED. */
export async function unavailableWorkloads(
  { ports, request, progress }: RunState,
  node: string,
  last: readonly WorkloadRef[],
): Promise<readonly WorkloadRef[]> {
  if (last.length === 0) return last;
  const names = new Set(last.map(describeWorkload));
  const { kubernetes } = ports;
  const { outages } = await withRetry(ports, {
    node,
    what: "its PodDisruptionBudgets to be listed",
    request: async () => {
      const nodes = viewOfNodes(await watched(kubernetes).nodes(), progress.nodes.inFlight);
      const all = await kubernetes.podsOnNode(node);
      const pods = all.filter((pod) => names.has(workloadName(pod)));
      const pdbs = await watched(kubernetes).pdbs(namespacesOf(pods));
      const alone = pods.filter((pod) => !hasRemainingPeer(pod, all, { request, pdbs }));
      return assessNode(node, alone, { request, nodes, pdbs, isOnlyOn: () => true });
    },
  });
  return last.filter((workload) => outages.has(describeWorkload(workload)));
}
