import { createScheduler } from "../../../disruption/scheduling/scheduler";
import {
  type Candidate,
  findCandidates,
  planSurge,
  remainingPdbs,
  type SurgePlan,
  type SurgeView,
  isServingReplica,
} from "../../../disruption/surge/plan-surge";
import { readDeployments } from "../../../disruption/surge/read-deployments";
import { isSelected } from "../../../model/kubernetes-objects";
import { groupBy } from "../../../model/text";
import { type KubernetesApi, type PdbFacts, unlessPortError } from "../../../ports";
import type { PlacedPodFacts } from "../../../ports/inspection";
import type { PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import { viewOfNodes } from "./assess";
import { watched } from "../../../ports/requests";
import { type RunState } from "../../job/run-state";

/** The settings, and which nodes take pods. */
interface Cluster {
  readonly request: SurgeView["request"];
  readonly nodes?: readonly { readonly name: string; readonly takesPods: boolean }[] | undefined;
}

interface NodeView {
  readonly node: string;
  readonly pods: readonly PodFacts[];
  readonly pdbs: readonly PdbFacts[];
}

interface SurgePlanner {
  readonly plan: (view: NodeView, isLast: (workload: string) => boolean) => Promise<SurgePlan>;
  /** The PDBs that still matter once the replacements are ready. */
  readonly remainingPdbs: (view: NodeView) => Promise<readonly PdbFacts[]>;
}

/** Plans from one listing of the cluster's pods, which is read only if a node needs a surge. Its methods throw PortError. */
export function createSurgePlanner(kubernetes: KubernetesApi, cluster: Cluster): SurgePlanner {
  const { request } = cluster;
  let reading: Promise<Placement | undefined> | undefined;
  const plan: SurgePlanner["plan"] = async ({ node, pods, pdbs }, isLast) => {
    const findSelected = <Pod extends PodFacts>(all: readonly Pod[]): readonly Candidate<Pod>[] => {
      const selected = all.filter(({ labels }) => isSelected(request.drain.surge, labels));
      return selected.length === 0 ? [] : findCandidates(selected, { request, pdbs, isLast });
    };
    const candidates = findSelected(pods);
    if (candidates.length === 0) return new Map();
    reading ??= unlessPortError(readPlacement(kubernetes, cluster), "not-permitted");
    const placement = await reading;
    if (placement === undefined)
      return new Map(candidates.map(({ workload }) => [workload, "unreadable"]));
    const uids = new Set(pods.map(({ uid }) => uid));
    const placed = findSelected(placement.pods.filter(({ uid }) => uids.has(uid)));
    const samples = placed.map((candidate) => candidate.pods[0]);
    const deployments = await readDeployments(kubernetes, samples);
    return planSurge(node, placed, { ...placement, request, deployments });
  };
  return {
    plan,
    remainingPdbs: async (view) =>
      remainingPdbs(view.pdbs, view.pods, await plan(view, () => false)),
  };
}

interface Placement extends Pick<SurgeView, "replicas" | "scheduler"> {
  readonly pods: readonly PlacedPodFacts[];
}

async function readPlacement(
  kubernetes: KubernetesApi,
  { request, nodes = [] }: Cluster,
): Promise<Placement> {
  const facts = await kubernetes.scheduling();
  const usable = new Set(nodes.filter(({ takesPods }) => takesPods).map(({ name }) => name));
  const scheduler = createScheduler({
    ...facts,
    addOns: request.addOns,
    takesPods: ({ node }) => usable.has(node),
  });
  return { pods: facts.pods, replicas: groupBy(facts.pods, workloadName), scheduler };
}

/** The workloads of these pods that can start another pod while that one keeps serving. Throws PortError. */
export async function findSurgingWorkloads(
  { ports: { kubernetes }, request, progress }: RunState,
  pods: readonly PodFacts[],
): Promise<ReadonlySet<string>> {
  const nodes = viewOfNodes(await watched(kubernetes).nodes(), progress.nodes.inFlight);
  const planner = createSurgePlanner(kubernetes, { request, nodes });
  const surging = new Set<string>();
  for (const [node, own] of groupBy(pods.filter(isServingReplica), (pod) => pod.node))
    for (const [workload, outcome] of await planner.plan({ node, pods: own, pdbs: [] }, () => true))
      if (outcome === "surges") surging.add(workload);
  return surging;
}
