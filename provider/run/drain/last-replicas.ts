import type { KubernetesApi, PodFacts, WorkloadKind } from "../../ports";
import { evictablePods } from "./pods";
import { budgetsOf, isSingleNode } from "./obstacles";
import { isStalled } from "../../disruption/pdb-outlook";
import { hasFinished, workloadOf } from "../../ports/inspection";
import type { RunState } from "../run-state";
import { withRetry, waitFor } from "../../verify/wait-for";
import { stopError } from "../stopping";

const intervalMs = 5_000;

/** What creates pods and keeps so many of them ready. */
export interface Workload {
  readonly kind: Exclude<WorkloadKind, "DaemonSet">;
  readonly namespace: string;
  readonly name: string;
}

/** A workload without a ready replica while a node is away. */
interface LastReplica extends Workload {
  /** It wants more replicas than are on the node: one elsewhere may be ready soon. */
  readonly hasMore: boolean;
}

/**
 * The workloads that pause while the node alone is away. One with a replica that is starting elsewhere gets
 * time until that is ready. A replica that is unschedulable, failing, or was not ready before the run gets none.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function lastReplicasAlone(run: RunState, node: string): Promise<readonly Workload[]> {
  const { withoutSecond } = run.record;
  let missing: readonly LastReplica[] = [];
  await waitFor(run.ports, {
    node,
    what: "another ready replica of its workloads",
    deadlineMs: run.request.timeouts.verifyMs,
    intervalMs,
    interruption: () => stopError(run, `before ${node} went down`),
    look: async () => {
      const { kubernetes } = run.ports;
      const last = await findLastReplicas(kubernetes, node, []);
      const wanting = last.filter((each) => each.hasMore && !withoutSecond.has(namesOf([each])));
      const starting = await Promise.all(
        wanting.map((each) => isStartingElsewhere(run, each, node)),
      );
      missing = wanting.filter((_, index) => starting[index]);
      if (missing.length === 0) return { kind: "passed", value: undefined };
      return { kind: "waiting", reason: `${namesOf(missing)}: no other replica is ready` };
    },
  });
  for (const workload of missing) withoutSecond.add(namesOf([workload]));
  return lastReplicas(run, node, []);
}

async function isStartingElsewhere(
  { ports, request, record }: RunState,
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
      record.baseline?.unreadyPods.has(pod.uid) !== true,
  );
}

function belongsTo(pod: PodFacts, { kind, namespace, name }: Workload): boolean {
  const owner = workloadOf(pod);
  return pod.namespace === namespace && owner?.kind === kind && owner.name === name;
}

/**
 * The workloads that pause while the node and those that run beside it are away. Throws UpgradeError
 * CLUSTER_CALL_FAILED.
 */
export function lastReplicas(
  run: RunState,
  node: string,
  away: readonly string[],
): Promise<readonly Workload[]> {
  return withRetry(run.ports, {
    node,
    what: "an answer about its workloads",
    ask: () => findLastReplicas(run.ports.kubernetes, node, away),
  });
}

type WorkloadReads = Pick<KubernetesApi, "podsOnNode" | "workload">;

/**
 * The workloads whose ready replicas are all on this node, or on nodes that are `away` too. Jobs are left
 * out. Throws PortError.
 */
export async function findLastReplicas(
  kubernetes: WorkloadReads,
  node: string,
  away: readonly string[],
): Promise<readonly LastReplica[]> {
  const here = countByWorkload(await evictablePods(kubernetes, node));
  const there = await Promise.all(away.map((name) => evictablePods(kubernetes, name)));
  const leaving = countByWorkload(there.flat());
  const last: LastReplica[] = [];
  for (const [name, { workload, ready, all }] of here) {
    if (ready === 0) continue;
    const found = await readWorkload(kubernetes, workload);
    if (found === undefined) continue;
    const staying = found.ready - ready - (leaving.get(name)?.ready ?? 0);
    if (staying <= 0) last.push({ ...workload, hasMore: found.desired > all });
  }
  return last;
}

function readWorkload({ workload }: WorkloadReads, { kind, namespace, name }: Workload) {
  return workload(kind, namespace, name);
}

interface Counted {
  readonly workload: Workload;
  readonly ready: number;
  readonly all: number;
}

/** By the name that `namesOf` gives a workload. */
function countByWorkload(pods: readonly PodFacts[]): ReadonlyMap<string, Counted> {
  const counts = new Map<string, Counted>();
  for (const pod of pods) {
    const { namespace, ready, terminating } = pod;
    const { kind, name = "" } = workloadOf(pod) ?? {};
    if (kind !== "Deployment" && kind !== "ReplicaSet" && kind !== "StatefulSet") continue;
    // What is still Ready while it ends, a StatefulSet counts among its ready replicas; a ReplicaSet does not.
    if (terminating && kind !== "StatefulSet") continue;
    const workload: Workload = { kind, namespace, name };
    const before = counts.get(namesOf([workload])) ?? { ready: 0, all: 0 };
    const counted = { workload, ready: before.ready + Number(ready), all: before.all + 1 };
    counts.set(namesOf([workload]), counted);
  }
  return counts;
}

/** `Deployment default/web, StatefulSet data/db`. */
export function namesOf(workloads: readonly Workload[]): string {
  return workloads.map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`).join(", ");
}

/**
 * Those that do pause: a budget that wants one ready replica has the drain move them one by one, unless
 * `force-drain` overrules it.
 */
export async function pausing(
  { ports, request }: RunState,
  node: string,
  last: readonly Workload[],
): Promise<readonly Workload[]> {
  if (last.length === 0 || request.allow.includes("force-drain")) return last;
  return withRetry(ports, {
    node,
    what: "an answer about its disruption budgets",
    ask: () => withoutBudget(ports.kubernetes, node, last),
  });
}

/** The workloads of which no budget keeps a ready replica while their pods leave the node. Throws PortError. */
async function withoutBudget(
  kubernetes: Pick<KubernetesApi, "nodes" | "podsOnNode" | "budgets">,
  node: string,
  workloads: readonly Workload[],
): Promise<readonly Workload[]> {
  if (isSingleNode(await kubernetes.nodes())) return workloads;
  const pods = await evictablePods(kubernetes, node);
  const budgets = await kubernetes.budgets();
  const isKept = (pod: PodFacts): boolean =>
    budgetsOf(pod, budgets).some(
      ({ currentHealthy, disruptionsAllowed }) => currentHealthy > disruptionsAllowed,
    );
  return workloads.filter((each) => !pods.some((pod) => belongsTo(pod, each) && isKept(pod)));
}
