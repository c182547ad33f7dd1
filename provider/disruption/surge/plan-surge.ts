import { knownAddOns } from "../../add-ons/catalogue";
import { isPerNode } from "../../add-ons/match";
import { isSelected } from "../../model/kubernetes-objects";
import type { SurgeObstacle } from "../../model/surge";
import { groupBy } from "../../model/text";
import type { PdbFacts } from "../../ports";
import { canBeBlockedBy, isCoveredBy, type PlacedPodFacts } from "../../ports/inspection";
import type { ClusterView } from "../assess-node";
import { hostDirectories } from "../local-data";
import { isReleasedByOperator } from "../pdb-outlook";
import type { Scheduler } from "../scheduling/scheduler";
import { namesPods } from "./singletons";
import type { Deployments } from "./read-deployments";
import { isStalled } from "../../workloads/failing-pods";
import { isActive, isServing, type PodFacts } from "../../workloads/pod";
import { isKind, workloadName, workloadOf } from "../../workloads/workload";
import { isLossAccepted } from "../startup/exemptions";

type Settings = ClusterView<PodFacts>["request"];

/** A Deployment that cannot lose a pod of the node before it has an additional one. */
export interface Candidate<Pod extends PodFacts> {
  /** Such as `Deployment default/web`. */
  readonly workload: string;
  /** Its ready pods on the node. */
  readonly pods: readonly [Pod, ...Pod[]];
  /** A PDB requires every replica, so each of the pods needs a replacement, not only one. */
  readonly isRequired: boolean;
}

/** For each candidate of a node, by its workload: `surges`, or why it does not. */
export type SurgePlan = ReadonlyMap<string, SurgeObstacle | "surges">;

export function isServingReplica(pod: PodFacts): boolean {
  return isServing(pod) && isKind(workloadOf(pod), "Deployment");
}

/** Whether the drain evicts a workload's ready pods on one node in turn, and their replacements can start elsewhere. */
export function leaveInTurn(pods: readonly PodFacts[], request: Settings): boolean {
  const takesTurns = (pod: PodFacts): boolean =>
    isServingReplica(pod) || (isServing(pod) && isKind(workloadOf(pod), "StatefulSet"));
  const moves = (pod: PodFacts): boolean =>
    takesTurns(pod) && !pod.toleratesCordon && !isSelected(request.unevictedPods, pod.labels);
  return pods.length > 1 && pods.every(moves);
}

interface CandidateView {
  readonly request: Settings;
  readonly pdbs: readonly PdbFacts[];
  /** Whether the workload has no ready replica on another node. */
  readonly isLast: (workload: string) => boolean;
}

/** The candidates among the pods of one node, whether or not `drain.surge` selects them. Those of a PDB come first. */
export function findCandidates<Pod extends PodFacts>(
  podsOnNode: readonly Pod[],
  { request, pdbs, isLast }: CandidateView,
): readonly Candidate<Pod>[] {
  const addOns = knownAddOns(request);
  const strict = pdbs.filter(requiresEveryReplica);
  const replicas = podsOnNode.filter((pod) => isServingReplica(pod) && !isPerNode(addOns, pod));
  const candidates: Candidate<Pod>[] = [];
  for (const [workload, pods] of groupBy(replicas, workloadName)) {
    const isRequired = strict.some(
      (pdb) => isCoveredBy(pods[0], pdb) && !isReleasedByOperator({ pdb, pods }, addOns),
    );
    if (isRequired || isLast(workload)) candidates.push({ workload, pods, isRequired });
  }
  return candidates.toSorted((a, b) => Number(b.isRequired) - Number(a.isRequired));
}

/** Counts the pods, because `expectedPods` can include terminating ones. It is 0 if the controller cannot count. */
function requiresEveryReplica(pdb: PdbFacts): boolean {
  if (pdb.disruptionsAllowed > 0 || pdb.expectedPods === 0) return false;
  const unready = (pdb.unreadyPods ?? []).map(({ name }) => name);
  return new Set([...pdb.pods, ...unready]).size === pdb.desiredHealthy;
}

export interface SurgeView {
  readonly request: Settings;
  readonly deployments: Deployments;
  /** All pods of the cluster, by workload. */
  readonly replicas: ReadonlyMap<string, readonly PodFacts[]>;
  readonly scheduler: Pick<Scheduler, "startSurge">;
}

/** Decides which candidates get an additional pod. These start together, so they share free capacity and quotas. */
export function planSurge(
  node: string,
  candidates: readonly Candidate<PlacedPodFacts>[],
  view: SurgeView,
): SurgePlan {
  const plan = new Map<string, SurgeObstacle | "surges">();
  if (candidates.length === 0) return plan;
  const schedule = view.scheduler.startSurge(node);
  const charged = new Map<string, number>();
  const reserve = (candidate: Candidate<PlacedPodFacts>): SurgeObstacle | "surges" => {
    const { workload, pods, isRequired } = candidate;
    const { charges = [] } = view.deployments.get(workload) ?? {};
    if (charges.some(({ key, free, needed }) => needed + (charged.get(key) ?? 0) > free))
      return "quota";
    if (!schedule(pods[0], isRequired ? pods.slice(1) : [])) return "placement";
    for (const { key, needed } of charges) charged.set(key, needed + (charged.get(key) ?? 0));
    return "surges";
  };
  for (const candidate of candidates)
    plan.set(candidate.workload, findOwnObstacle(candidate.pods[0], view) ?? reserve(candidate));
  return plan;
}

/** What rules out a surge of the pod's Deployment on any node. */
export function findOwnObstacle(
  pod: PodFacts,
  { request, deployments, replicas }: Omit<SurgeView, "scheduler">,
): SurgeObstacle | undefined {
  if (!isSelected(request.drain.surge, pod.labels)) return "unselected";
  if (isSelected(request.unevictedPods, pod.labels)) return "left";
  if (isLossAccepted(request, workloadOf(pod))) return "loss-accepted";
  const deployment = deployments.get(workloadName(pod));
  if (deployment === undefined) return "unreadable";
  if (deployment.obstacle !== undefined) return deployment.obstacle;
  if (hostDirectories(pod, knownAddOns(request)).length > 0) return "host-path";
  if (deployment.singleton && !namesPods(request.drain.surge)) return deployment.singleton;
  if (pod.toleratesCordon) return "cordon";
  const isFailing = (each: PodFacts): boolean =>
    !each.ready && isActive(each) && isStalled(each, request.brokenPods);
  return replicas.get(workloadName(pod))?.some(isFailing) ? "failing" : undefined;
}

/** The PDBs that still matter to the drain of a node: all but those that the plan's additional pods satisfy. */
export function remainingPdbs(
  pdbs: readonly PdbFacts[],
  podsOnNode: readonly PodFacts[],
  plan: SurgePlan,
): readonly PdbFacts[] {
  if (plan.size === 0) return pdbs;
  return pdbs.filter((pdb) => {
    if (!requiresEveryReplica(pdb) || pdb.currentHealthy < pdb.desiredHealthy) return true;
    const blocked = podsOnNode.filter((pod) => canBeBlockedBy(pod, pdb));
    // No number of replicas lets a pod with two PDBs be evicted.
    const isReleased = (pod: PodFacts): boolean =>
      plan.get(workloadName(pod)) === "surges" &&
      !pdbs.some((other) => other !== pdb && isCoveredBy(pod, other));
    return blocked.length === 0 || !blocked.every(isReleased);
  });
}
