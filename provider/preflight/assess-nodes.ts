import { type Assessment, assessNode, hasRemainingPeer } from "../disruption/assess-node";
import { isNeverEvicted, podsThatStay } from "../disruption/kubelet-drain";
import { duringBackoff } from "../disruption/pdb-outlook";
import { leaveInTurn, remainingPdbs } from "../disruption/surge/plan-surge";
import { kubeletDrainNames } from "../model/changes/node-patches";
import { getOrCreate } from "../model/memoize";
import { groupBy, nameOf } from "../model/text";
import { isCoveredBy, type PlacedPodFacts } from "../ports/inspection";
import { volumesByClaim } from "../ports/scheduling";
import { includesPod } from "../workloads/damaged-pods";
import { isCrashLooping } from "../workloads/failing-pods";
import { isServing, type PodFacts } from "../workloads/pod";
import { workloadName } from "../workloads/workload";
import { clusterNodes, drainedNodes, type Facts, isSingleNode, rebootedNodes } from "./facts";
import { strandedPodFinder } from "./placement";
import { plannedSurge } from "./surge";

export type NodeAssessment = Assessment<PlacedPodFacts>;

/** Several rules use the result. */
const assessments = new WeakMap<Facts, readonly NodeAssessment[]>();

/**
 * What it means for each node to be drained: for its reboot if it has one, since that evicts every pod that a drain for
 * its kubelet does. Their pods are sorted by name.
 */
export function assessNodes(facts: Facts): readonly NodeAssessment[] {
  return getOrCreate(assessments, facts, assessAll);
}

const stayingPods = new WeakMap<Facts, ReadonlySet<PodFacts>>();

/** Whether the drains for kubelets leave the pod on its node. */
export function staysForKubelet(facts: Facts, pod: PodFacts): boolean {
  return isNeverEvicted(pod, facts) || getOrCreate(stayingPods, facts, findStayingPods).has(pod);
}

function findStayingPods(facts: Facts): ReadonlySet<PodFacts> {
  const { request, plan, pods = [], persistentVolumes = [], volumeClients = new Map() } = facts;
  const volumes = volumesByClaim(persistentVolumes);
  const view = { request, volumes, volumeClients, strandedPods: strandedPodFinder(facts) };
  const byNode = groupBy(pods, ({ node }) => node);
  const found = kubeletDrainNames(plan.changes, facts).map((node) =>
    podsThatStay(byNode.get(node) ?? [], view),
  );
  return new Set(found.flatMap(({ stranded, tied }) => [...stranded, ...tied]));
}

/** Whether the pod fails on a node that the plan repairs. Without a probe, it is ready between two crashes. */
export function awaitsRepair(pod: PodFacts, { damage, now }: Facts): boolean {
  if (!includesPod(damage, pod) || pod.controller === undefined) return false;
  return !pod.ready || isCrashLooping(pod, now);
}

function assessAll(facts: Facts): readonly NodeAssessment[] {
  const { request, snapshot, pods = [] } = facts;
  // A killed run's detached pod distorts its PDB. The next run puts it back, and checks the PDB after that.
  const detached = pods.filter(({ isDetached }) => isDetached);
  const pdbs = duringBackoff(facts.pdbs ?? [], pods, facts.now).filter(
    (pdb) => !detached.some((pod) => isCoveredBy(pod, pdb)),
  );
  const byNode = groupBy(pods, ({ node }) => node);
  const ready = groupBy(pods.filter(isServing), workloadName);
  const nodeOf = new Map(pods.map((pod) => [nameOf(pod), pod.node]));
  const covering = pdbs.flatMap((pdb) =>
    pdb.pods.map((name) => ({ pdb, node: nodeOf.get(nameOf({ namespace: pdb.namespace, name })) })),
  );
  const pdbsByNode = groupBy(covering, ({ node }) => node ?? "");
  const pdbsOn = (node: string) => [...new Set(pdbsByNode.get(node)?.map(({ pdb }) => pdb))];
  const isMember = (pod: PlacedPodFacts): boolean =>
    hasRemainingPeer(pod, byNode.get(pod.node) ?? [], { request, pdbs: pdbsOn(pod.node) });
  const moves = ({ uid }: PlacedPodFacts): boolean =>
    facts.podOwners?.get(uid)?.eviction === "moves";
  const unschedulablePods = strandedPodFinder(facts);
  const staysAvailable = (node: string, workload: string): boolean => {
    if (plannedSurge(facts, node).get(workload) === "surges") return true;
    const replicas = ready.get(workload) ?? [];
    if (isSingleNode(facts) || !leaveInTurn(replicas, request)) return false;
    if (facts.deployments?.get(workload)?.obstacle === "volume") return false;
    return unschedulablePods(replicas.slice(0, 1)).length === 0;
  };
  const view = {
    request,
    nodes: clusterNodes(snapshot),
    unschedulablePods,
    isFailing: (pod: PodFacts) => awaitsRepair(pod, facts),
    isOnlyOn: (node: string, workload: string) =>
      (ready.get(workload) ?? []).every(
        (pod) => pod.node === node && !isMember(pod) && !moves(pod),
      ) && !staysAvailable(node, workload),
  };
  const rebooted = new Set(rebootedNodes(facts).map(({ name }) => name));
  return drainedNodes(facts).map(({ name }) => {
    const own = (byNode.get(name) ?? [])
      .filter((pod) => rebooted.has(name) || !staysForKubelet(facts, pod))
      .toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
    const remaining = remainingPdbs(pdbsOn(name), own, plannedSurge(facts, name));
    return assessNode(name, own, { ...view, pdbs: remaining });
  });
}
