import type { KubernetesApi, PodFacts, WorkloadKind } from "../../ports";
import { disruptedPods } from "./pods";
import { namespacesOf, viewOfNodes } from "./assess";
import { assessNode, hasRemainingPeer } from "../../disruption/assess-node";
import { isStalled } from "../../disruption/pdb-outlook";
import { hasFinished, workloadOf } from "../../ports/inspection";
import { perRun, type RunState } from "../run-state";
import { withRetry, waitFor } from "../../verify/wait-for";
import { stopError } from "../stopping";
import { groupBy } from "../../model/text";
import { watched } from "../../ports/requests";

const intervalMs = 5_000;

/** A controller that maintains a number of replicas. */
export interface Workload {
  readonly kind: Exclude<WorkloadKind, "DaemonSet">;
  readonly namespace: string;
  readonly name: string;
}

/** Workloads whose second replica did not become ready in time. They are not waited for again. */
const overdueWorkloads = perRun(() => new Set<string>());

/** A workload that has no ready replica while a node is down. */
interface LastReplica extends Workload {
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
): Promise<readonly Workload[]> {
  const awaitedWorkloads = overdueWorkloads(run);
  let missing: readonly LastReplica[] = [];
  await waitFor(run.ports, {
    node,
    what: "another ready replica of its workloads",
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    interruption: () => stopError(run, `before ${node} went down`),
    poll: async () => {
      const { kubernetes } = run.ports;
      const last = await findLastReplicas(kubernetes, node, []);
      const wanting = last.filter((each) => each.hasMore && !awaitedWorkloads.has(namesOf([each])));
      const starting = await Promise.all(
        wanting.map((each) => isStartingElsewhere(run, each, node)),
      );
      missing = wanting.filter((_, index) => starting[index]);
      if (missing.length === 0) return { kind: "passed", value: undefined };
      return { kind: "waiting", reason: `${namesOf(missing)}: no other replica is ready` };
    },
  });
  for (const workload of missing) awaitedWorkloads.add(namesOf([workload]));
  return lastReplicas(run, node, []);
}

async function isStartingElsewhere(
  { ports, request, progress }: RunState,
  workload: Workload,
  node: string,
): Promise<boolean> {
  return (await ports.kubernetes.podsIn(workload.namespace)).some(
    (pod) =>
      belongsTo(pod, workload) &&
      pod.node !== node &&
      !pod.terminating &&
      !hasFinished(pod) &&
      !isStalled(pod, request.brokenPods) &&
      progress.baseline?.unreadyPods.has(pod.uid) !== true,
  );
}

function belongsTo(pod: PodFacts, { kind, namespace, name }: Workload): boolean {
  const owner = workloadOf(pod);
  return pod.namespace === namespace && owner?.kind === kind && owner.name === name;
}

/** The workloads that are unavailable while this node and the `down` nodes are down. Throws CLUSTER_CALL_FAILED. */
export function lastReplicas(
  run: RunState,
  node: string,
  down: readonly string[],
): Promise<readonly Workload[]> {
  return withRetry(run.ports, {
    node,
    what: "its workloads to be listed",
    request: () => findLastReplicas(run.ports.kubernetes, node, down),
  });
}

type WorkloadReads = Pick<KubernetesApi, "podsOnNode" | "workload">;

/** The workloads whose ready replicas are all on this node or on the `down` nodes. Ignores Jobs. Throws PortError. */
export async function findLastReplicas(
  kubernetes: WorkloadReads,
  node: string,
  down: readonly string[],
): Promise<readonly LastReplica[]> {
  const here = byWorkload(await disruptedPods(kubernetes, node));
  const there = await Promise.all(down.map((name) => disruptedPods(kubernetes, name)));
  const leaving = byWorkload(there.flat());
  const last: LastReplica[] = [];
  for (const [name, replicas] of here) {
    const [{ workload }] = replicas;
    if (countReady(replicas) === 0) continue;
    const found = await kubernetes.workload(workload.kind, workload.namespace, workload.name);
    if (found === undefined) continue;
    const staying = found.ready - countReady(replicas) - countReady(leaving.get(name));
    if (staying <= 0) last.push({ ...workload, hasMore: found.desired > replicas.length });
  }
  return last;
}

/** The replicas among the pods, keyed by `namesOf([workload])`. */
function byWorkload(pods: readonly PodFacts[]) {
  const replicas = pods.flatMap((pod) => {
    const { namespace, ready, terminating } = pod;
    const { kind, name = "" } = workloadOf(pod) ?? {};
    if (kind !== "Deployment" && kind !== "ReplicaSet" && kind !== "StatefulSet") return [];
    // A StatefulSet counts a terminating pod that is still Ready as a ready replica. A ReplicaSet does not.
    if (terminating && kind !== "StatefulSet") return [];
    return { workload: { kind, namespace, name } satisfies Workload, ready };
  });
  return groupBy(replicas, ({ workload }) => namesOf([workload]));
}

function countReady(replicas: readonly { readonly ready: boolean }[] = []): number {
  return replicas.filter(({ ready }) => ready).length;
}

/** `Deployment default/web, StatefulSet data/db`. */
export function namesOf(workloads: readonly Workload[]): string {
  return workloads.map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`).join(", ");
}

/** Narrows `last` to the workloads that really become unavailable. Throws CLUSTER_CALL_FAILED. */
export async function unavailableWorkloads(
  { ports, request, progress }: RunState,
  node: string,
  last: readonly Workload[],
): Promise<readonly Workload[]> {
  if (last.length === 0) return last;
  const { kubernetes } = ports;
  const { outages } = await withRetry(ports, {
    node,
    what: "its PodDisruptionBudgets to be listed",
    request: async () => {
      const nodes = viewOfNodes(await watched(kubernetes).nodes(), progress.nodes.inFlight);
      const all = await kubernetes.podsOnNode(node);
      const pods = all.filter((pod) => last.some((workload) => belongsTo(pod, workload)));
      const pdbs = await watched(kubernetes).pdbs(namespacesOf(pods));
      const alone = pods.filter((pod) => !hasRemainingPeer(pod, all, { request, pdbs }));
      return assessNode(node, alone, { request, nodes, pdbs, isOnlyOn: () => true });
    },
  });
  return last.filter((workload) => outages.has(namesOf([workload])));
}
