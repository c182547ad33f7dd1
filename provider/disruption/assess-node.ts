import { knownAddOns } from "../add-ons/catalogue";
import { findAddOn, isPerNode, willFinish } from "../add-ons/match";
import type { AddOn } from "../model/add-on";
import { isSelected } from "../model/kubernetes-objects";
import type { Request } from "../model/request";
import { groupBy, nameOf } from "../model/text";
import type { PdbFacts } from "../ports";
import { canBeBlockedBy, isCoveredBy } from "../ports/inspection";
import {
  type BlockingPdb,
  futureReplicas,
  isReleasedByOperator,
  type PdbCoverage,
  pdbOutlook,
  toleratedDisruptions,
} from "./pdb-outlook";
import { isServing, needsEviction, type PodFacts } from "../workloads/pod";
import { workloadName } from "../workloads/workload";
import { hasProtectedData } from "./local-data";
import { type AllowFields, isForced } from "../model/allow";

/** What the caller knows of the cluster. Anything that it omits is assumed not to block the drain. */
export interface ClusterView<Pod extends PodFacts> {
  readonly request: AllowFields &
    Pick<Request, "drain" | "brokenPods"> &
    Partial<Pick<Request, "unevictedPods" | "addOns">>;
  /** Every Node. `takesPods`: it is Ready and not cordoned, or is being upgraded. */
  readonly nodes?: readonly { readonly name: string; readonly takesPods: boolean }[];
  /** Must include the PDBs in the namespaces of the node's pods. */
  readonly pdbs: readonly PdbFacts[];
  /** Selects the pods that fail with their node's change, and that the drain removes despite their PDB. */
  readonly isFailing?: ((pod: Pod) => boolean) | undefined;
  /** Returns the pods whose replacements cannot be scheduled. */
  readonly unschedulablePods?: (pods: readonly Pod[]) => readonly PodFacts[];
  /** Whether the workload, such as `Deployment default/web`, has no ready replica on another node. */
  readonly isOnlyOn?: (node: string, workload: string) => boolean;
}

/** Why a node may not go down now. The outlook says whether that will change. */
export type Obstacle =
  | ({ readonly kind: "pdb" } & BlockingPdb)
  | ProtectedPod
  /** The Eviction API always fails for these pods (Kubernetes: pkg/registry/core/pod/storage/eviction.go). */
  | {
      readonly kind: "overlapping-pdbs";
      readonly outlook: "never";
      readonly pods: readonly PodFacts[];
      /** The names of the PDBs, such as `default/all and default/web`. */
      readonly pdbs: string;
      readonly covering: readonly PdbFacts[];
    }
  /** The PDB would block the drain, because too many of its pods fit on no other node. */
  | ({ readonly kind: "no-place"; readonly outlook: "never" } & PdbCoverage);

/** A pod that a drain setting forbids to evict. */
export interface ProtectedPod {
  readonly kind: "protected";
  readonly outlook: "finishing" | "never";
  readonly pod: PodFacts;
  readonly setting: "drain.barePods" | "drain.localData";
}

export interface Assessment<Pod extends PodFacts> {
  readonly node: string;
  /** Empty if the node may go down now. */
  readonly obstacles: readonly Obstacle[];
  /** The pods that the drain evicts. */
  readonly evicted: readonly Pod[];
  /** The ready pods of each workload that has no ready replica for a while, by names such as `Deployment default/web`. */
  readonly outages: ReadonlyMap<string, readonly Pod[]>;
  /** No other node takes pods. */
  readonly isAlone: boolean;
  /** A PDB lets the drain finish only if replacements can be scheduled, so `unschedulablePods` matters. */
  readonly needsReplacements: boolean;
}

/**
 * Decides whether a node may go down now, why not, and whether that will change. The preview, the waits before the
 * cordon, the drain and `rehearse` differ only in what they do with the result.
 */
export function assessNode<Pod extends PodFacts>(
  node: string,
  podsOnNode: readonly Pod[],
  view: ClusterView<Pod>,
): Assessment<Pod> {
  const { request, nodes } = view;
  const evicted = podsOnNode.filter(
    (pod) => needsEviction(pod) && !isSelected(request.unevictedPods, pod.labels),
  );
  const namespaces = new Set(evicted.map(({ namespace }) => namespace));
  const pdbs = isSingleNode(nodes ?? []) ? [] : view.pdbs;
  const drain: Drain<Pod> = {
    ...view,
    node,
    pdbs: pdbs.filter(({ namespace }) => namespaces.has(namespace)),
    addOns: knownAddOns(request),
    isAlone: nodes?.every(({ name, takesPods }) => name === node || !takesPods) ?? false,
  };
  const running = evicted.filter((pod) => !pod.terminating && view.isFailing?.(pod) !== true);
  const coverages = drain.pdbs
    .map((pdb) => ({ pdb, pods: running.filter((pod) => canBeBlockedBy(pod, pdb)) }))
    .filter(({ pods }) => pods.length > 0)
    .map((each, _, all) => ({ ...each, primaries: futureReplicas(each, all, drain.addOns) }));
  return {
    node,
    obstacles: [
      ...evicted.flatMap((pod) => protectionsOf(pod, drain)),
      ...overlappingPdbs(evicted, drain.pdbs),
      ...coverages.flatMap((coverage) => pdbObstacles(coverage, drain)),
    ],
    evicted,
    outages: findOutages(podsOnNode, coverages, drain),
    isAlone: drain.isAlone,
    needsReplacements: coverages.some((coverage) => podsToReplace(coverage, drain).length > 0),
  };
}

export function obstaclesOfKind<Kind extends Obstacle["kind"]>(
  { obstacles }: Pick<Assessment<PodFacts>, "obstacles">,
  kind: Kind,
): readonly Extract<Obstacle, { kind: Kind }>[] {
  return obstacles.filter((each): each is Extract<Obstacle, { kind: Kind }> => each.kind === kind);
}

/** Whether `allow` lets the drain delete the pods of this obstacle. Each PDB that covers them must be named. */
export function isOvercome(obstacle: Obstacle, request: AllowFields): boolean {
  if (obstacle.kind === "protected") return false;
  const pdbs = obstacle.kind === "overlapping-pdbs" ? obstacle.covering : [obstacle.pdb];
  return pdbs.every((pdb) => isForced(request, pdb));
}

export function unforcedObstacles<Kind extends Obstacle["kind"]>(
  assessment: Pick<Assessment<PodFacts>, "obstacles">,
  kind: Kind,
  request: AllowFields,
): readonly Extract<Obstacle, { kind: Kind }>[] {
  return obstaclesOfKind(assessment, kind).filter((each) => !isOvercome(each, request));
}

/** The only Node of a cluster is neither cordoned nor drained: its pods have nowhere to go and shut down with it. */
export function isSingleNode(nodes: readonly unknown[]): boolean {
  return nodes.length === 1;
}

/**
 * Whether the workloads under a PDB are members of one application. Some operators give each member its own workload. A
 * PDB that a user wrote may cover unrelated workloads, so it counts only for the pods of a known add-on.
 */
export function coversOneApplication(
  pdb: PdbFacts,
  pod: PodFacts,
  addOns: readonly AddOn[],
): boolean {
  return pdb.controller !== undefined || findAddOn(addOns, pod) !== undefined;
}

/** Whether the pod's application has a ready pod on another node, or keeps one of another workload while this one moves. */
export function hasRemainingPeer(
  pod: PodFacts,
  podsOnNode: readonly PodFacts[],
  { request, pdbs }: Pick<ClusterView<PodFacts>, "request" | "pdbs">,
): boolean {
  return pdbs
    .filter((pdb) => isCoveredBy(pod, pdb) && coversOneApplication(pdb, pod, knownAddOns(request)))
    .some((pdb) => {
      const here = podsOnNode.filter((each) => each.ready && isCoveredBy(each, pdb));
      if (pdb.currentHealthy > here.length) return true;
      const hasOtherWorkload = here.some((each) => workloadName(each) !== workloadName(pod));
      const leaveInTurn = pdb.disruptionsAllowed > 0 && pdb.disruptionsAllowed < here.length;
      return hasOtherWorkload && leaveInTurn;
    });
}

interface DrainCoverage<Pod extends PodFacts> extends PdbCoverage<Pod> {
  /** Further pods that the PDB will cover after a switchover. */
  readonly primaries: readonly Pod[];
}

interface Drain<Pod extends PodFacts> extends ClusterView<Pod> {
  readonly node: string;
  readonly addOns: readonly AddOn[];
  readonly isAlone: boolean;
}

/** `kubectl drain` asks for --force and --delete-emptydir-data for the same pods. */
function protectionsOf<Pod extends PodFacts>(
  pod: Pod,
  { request, addOns }: Drain<Pod>,
): readonly ProtectedPod[] {
  const settings = request.drain;
  const outlook = willFinish(addOns, pod) ? "finishing" : "never";
  const isBare = settings.barePods === "refuse" && pod.controller === undefined;
  const hasData = hasProtectedData(pod, request);
  const protections: ProtectedPod[] = [];
  if (isBare) protections.push({ kind: "protected", outlook, pod, setting: "drain.barePods" });
  if (hasData) protections.push({ kind: "protected", outlook, pod, setting: "drain.localData" });
  return protections;
}

function overlappingPdbs(pods: readonly PodFacts[], pdbs: readonly PdbFacts[]): Obstacle[] {
  const covering = (pod: PodFacts) => pdbs.filter((pdb) => isCoveredBy(pod, pdb));
  const groups = groupBy(
    pods.filter((pod) => covering(pod).length > 1),
    (pod) => covering(pod).map(nameOf).toSorted().join(" and "),
  );
  return [...groups].map(([names, covered]) => ({
    kind: "overlapping-pdbs",
    outlook: "never",
    pods: covered,
    pdbs: names,
    covering: covering(covered[0]),
  }));
}

function pdbObstacles<Pod extends PodFacts>(
  coverage: DrainCoverage<Pod>,
  drain: Drain<Pod>,
): readonly Obstacle[] {
  const { pdb, primaries } = coverage;
  const blocking: Obstacle[] = [];
  if (pdb.disruptionsAllowed < 1) {
    const outlook = pdbOutlook(coverage, drain.addOns, drain.request.brokenPods);
    blocking.push({ kind: "pdb", outlook, pdb, pods: coverage.pods });
    const requiresEveryReplica = outlook === "never" || outlook === "operator";
    // Free capacity on another node would not help such a PDB.
    if (requiresEveryReplica && !drain.isAlone) return blocking;
  }
  const stranded = unschedulable(podsToReplace(coverage, drain), drain);
  // A former primary needs a disruption after these have used theirs, even if it could run elsewhere.
  const pods = [...stranded, ...primaries];
  if (stranded.length === 0 || pods.length <= disruptionLimit(coverage, drain)) return blocking;
  return [{ kind: "no-place", outlook: "never", pdb, pods }, ...blocking];
}

/** The covered pods, if the PDB needs a ready replacement before the last of them can be evicted. Otherwise empty. */
function podsToReplace<Pod extends PodFacts>(
  coverage: DrainCoverage<Pod>,
  drain: Drain<Pod>,
): readonly Pod[] {
  const { length: later } = coverage.primaries;
  if (coverage.pods.length + later <= coverage.pdb.disruptionsAllowed) return [];
  if (!drain.isAlone && isReleasedByOperator(coverage, drain.addOns)) return [];
  const pods = coverage.pods.filter((pod) => !willFinish(drain.addOns, pod));
  return pods.length + later > disruptionLimit(coverage, drain) ? pods : [];
}

/** How many of the PDB's pods can be evicted without a replacement. With no other node, the PDB never recovers. */
function disruptionLimit<Pod extends PodFacts>(coverage: PdbCoverage, drain: Drain<Pod>): number {
  return drain.isAlone
    ? coverage.pdb.disruptionsAllowed
    : toleratedDisruptions(coverage, drain.addOns);
}

function unschedulable<Pod extends PodFacts>(
  pods: readonly Pod[],
  { isAlone, unschedulablePods }: Drain<Pod>,
): readonly PodFacts[] {
  if (pods.length === 0) return [];
  if (isAlone && !pods.some(({ toleratesCordon }) => toleratesCordon)) return pods;
  return unschedulablePods?.(pods) ?? [];
}

/** Whether the pod is a replica of a service, so that its loss can be an outage. It may not be ready. */
export function isServiceReplica(pod: PodFacts, addOns: readonly AddOn[]): boolean {
  if (!needsEviction(pod) || pod.controller === undefined) return false;
  return !willFinish(addOns, pod) && !isPerNode(addOns, pod);
}

/** Pods that `drain.leave` selects count too, since they go down with the node. */
function findOutages<Pod extends PodFacts>(
  podsOnNode: readonly Pod[],
  coverages: readonly PdbCoverage<Pod>[],
  drain: Drain<Pod>,
): ReadonlyMap<string, readonly Pod[]> {
  const serving = podsOnNode.filter((pod) => isServing(pod) && isServiceReplica(pod, drain.addOns));
  const outages = new Map<string, readonly Pod[]>();
  for (const [workload, replicas] of groupBy(serving, workloadName)) {
    const isOnlyHere = drain.isOnlyOn?.(drain.node, workload) === true;
    if (isOnlyHere && !areMovedInTurn(replicas, coverages, drain)) outages.set(workload, replicas);
  }
  return outages;
}

/** Whether a PDB makes the drain wait for the replacement of one replica before it evicts the last. */
function areMovedInTurn<Pod extends PodFacts>(
  replicas: readonly Pod[],
  coverages: readonly PdbCoverage<Pod>[],
  drain: Drain<Pod>,
): boolean {
  const holdsSomeBack = (coverage: PdbCoverage<Pod>): boolean => {
    if (isForced(drain.request, coverage.pdb)) return false;
    const covered = replicas.filter((pod) => coverage.pods.includes(pod)).length;
    if (covered <= coverage.pdb.disruptionsAllowed) return false;
    // A PDB on the primary alone holds it until one of the other replicas has moved and taken over.
    return covered < replicas.length || toleratedDisruptions(coverage, drain.addOns) > 0;
  };
  return coverages.some(holdsSomeBack) && unschedulable(replicas, drain).length < replicas.length;
}
