import { createScheduler } from "../../../provider/disruption/scheduling/scheduler";
import {
  findCandidates,
  findOwnObstacle,
  isServingReplica,
  planSurge,
} from "../../../provider/disruption/surge/plan-surge";
import { readDeployments } from "../../../provider/disruption/surge/read-deployments";
import { cordonAnnotation, takesPods } from "../../../provider/model/node";
import type { SurgeObstacle } from "../../../provider/model/surge";
import { groupBy, nameOf } from "../../../provider/model/text";
import type { KubernetesApi } from "../../../provider/ports";
import type { LiveWorkloads } from "./copy-workloads";
import type { CopiedWorkload } from "./schema";
import { isKind, workloadName, workloadOf } from "../../../provider/workloads/workload";

/**
 * Records which Deployments `drain.surge` does not apply to. A copy has no strategies, quotas or requests from which the
 * simulated run could tell. Throws PortError.
 */
export async function withSurgeObstacles(
  kubernetes: KubernetesApi,
  live: LiveWorkloads,
  workloads: CopiedWorkload[],
): Promise<CopiedWorkload[]> {
  if (live.request.drain.surge === undefined) return workloads;
  const outcomes = await planDeployments(kubernetes, live);
  return workloads.map((workload) => {
    if (workload.kind !== "Deployment") return workload;
    // Other controllers of ReplicaSets are copied as Deployments.
    const outcome = outcomes.get(`Deployment ${nameOf(workload)}`) ?? "kind";
    return outcome === "surges" ? workload : { ...workload, surgeObstacle: outcome };
  });
}

async function planDeployments(
  kubernetes: KubernetesApi,
  { pods, pdbs, nodes, volumes, request }: LiveWorkloads,
): Promise<ReadonlyMap<string, SurgeObstacle | "surges">> {
  const owned = pods.filter((pod) => isKind(workloadOf(pod), "Deployment"));
  const replicas = groupBy(owned, workloadName);
  const scheduler = createScheduler({
    pods,
    capacities: nodes,
    persistentVolumes: volumes,
    addOns: request.addOns,
    takesPods: ({ unschedulable, annotations }) =>
      takesPods({ unschedulable, cordonState: annotations[cordonAnnotation] }),
  });
  const deployments = await readDeployments(kubernetes, owned);
  const view = { request, replicas, scheduler, deployments };
  const outcomes = new Map<string, SurgeObstacle | "surges">();
  for (const [workload, [pod]] of replicas)
    outcomes.set(workload, findOwnObstacle(pod, view) ?? "surges");
  for (const [node, here] of groupBy(owned, (pod) => pod.node)) {
    const isLast = (workload: string): boolean =>
      (replicas.get(workload) ?? []).filter(isServingReplica).every((pod) => pod.node === node);
    const candidates = findCandidates(here, { request, pdbs, isLast });
    for (const [workload, outcome] of planSurge(node, candidates, view))
      if (outcome !== "surges") outcomes.set(workload, outcome);
  }
  return outcomes;
}
