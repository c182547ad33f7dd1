import { knownAddOns } from "../../../provider/add-ons/catalogue";
import {
  findAddOn,
  findPdbRelease,
  findPrimaryRule,
  isPerNode,
  willFinish,
} from "../../../provider/add-ons/match";
import {
  assessNode,
  coversOneApplication,
  obstaclesOfKind,
} from "../../../provider/disruption/assess-node";
import { isReleasedByOperator } from "../../../provider/disruption/pdb-outlook";
import { selectsNode, toleratesNode } from "../../../provider/disruption/scheduling/node-rules";
import type { AddOn } from "../../../provider/model/add-on";
import { isSelected } from "../../../provider/model/kubernetes-objects";
import type { Request } from "../../../provider/model/request";
import { findRunningWork } from "../../../provider/disruption/running-work";
import { groupBy, nameOf } from "../../../provider/model/text";
import type { PdbFacts } from "../../../provider/ports";
import type { PlacedPodFacts } from "../../../provider/ports/inspection";
import type {
  NodeCapacityFacts,
  PersistentVolumeFacts,
  PodTerm,
} from "../../../provider/ports/scheduling";
import type { Gaps } from "./not-simulated";
import type { CopiedPdb, CopiedPod, CopiedWorkload } from "./schema";
import { isStalled } from "../../../provider/workloads/failing-pods";
import { needsEviction } from "../../../provider/workloads/pod";
import { isStateful, workloadName, workloadOf } from "../../../provider/workloads/workload";
import { hasProtectedData } from "../../../provider/disruption/local-data";

/** What is read of the workloads of a live cluster. */
export interface LiveWorkloads {
  readonly pods: readonly PlacedPodFacts[];
  readonly pdbs: readonly PdbFacts[];
  readonly volumes: readonly PersistentVolumeFacts[];
  /** Of the nodes that are copied. */
  readonly nodes: readonly NodeCapacityFacts[];
  /** By `namespace/name`, of the Deployments that `rollingOut` returns. */
  readonly rollouts: ReadonlyMap<string, Rollout>;
  readonly request: Pick<Request, "drain" | "allow" | "unevictedPods" | "brokenPods" | "addOns">;
}

export interface Rollout {
  readonly replicas: number;
  /** It has passed its progress deadline. */
  readonly isStuck: boolean;
}

type Identity = Pick<CopiedWorkload, "kind" | "namespace" | "name">;

/** The pods of one controller. */
interface Group extends Identity {
  readonly pods: readonly PlacedPodFacts[];
}

interface SortedGroup extends Group {
  /** Ready or expected to be. */
  readonly replicas: readonly PlacedPodFacts[];
  readonly failing: readonly PlacedPodFacts[];
  /** Surge pods of a rollout that are not ready. */
  readonly surplus: readonly PlacedPodFacts[];
}

interface Index {
  readonly pdbsOf: (pod: PlacedPodFacts) => readonly PdbFacts[];
  readonly volumesOf: (pod: PlacedPodFacts) => readonly PersistentVolumeFacts[];
}

interface CopiedWorkloads {
  readonly workloads: CopiedWorkload[];
  readonly pdbs: CopiedPdb[];
  readonly gaps: Gaps;
}

/** Copies the pods that a drain moves, and their PodDisruptionBudgets. Pods that run to completion are left out. */
export function copyWorkloads(live: LiveWorkloads): CopiedWorkloads {
  const index = indexOf(live);
  const groups = groupPods(lastingPods(live)).map((group) => sortPods(group, live));
  const workloads = groups.flatMap((group) => {
    // A failing pod affects a drain only through a PDB.
    const held = group.failing.filter(
      (pod) => pod.phase === "Running" && index.pdbsOf(pod).length > 0,
    );
    const failing = copyWorkload({ ...group, pods: held }, live, index);
    return [
      ...copyWorkload({ ...group, pods: group.replicas }, live, index),
      ...failing.map((workload) => ({ ...workload, isFailing: true })),
    ];
  });
  const covered = coveredPods(groups, index);
  const pdbs = [...covered].map(([pdb, pods]) => copyPdb(pdb, pods, live));
  const assumed = [...covered].filter(([pdb, { all }]) => isReleaseAssumed(pdb, all, live));
  const operatorPdb = assumed.map(([pdb]) => nameOf(pdb));
  return { workloads, pdbs, gaps: { ...findGaps(groups, live, index), operatorPdb } };
}

/** The Deployments with pods of more than one ReplicaSet. */
export function rollingOut(pods: readonly PlacedPodFacts[]): readonly Identity[] {
  return groupPods(pods.filter(needsEviction)).filter(isRollingOut);
}

function isRollingOut({ kind, pods }: Group): boolean {
  const active = pods.filter(({ terminating }) => !terminating);
  return kind === "Deployment" && new Set(active.map((pod) => pod.controller?.name)).size > 1;
}

function lastingPods({ pods, request }: LiveWorkloads): readonly PlacedPodFacts[] {
  const addOns = knownAddOns(request);
  return pods.filter((pod) => needsEviction(pod) && !willFinish(addOns, pod));
}

function groupPods(pods: readonly PlacedPodFacts[]): readonly Group[] {
  const groups = groupBy(pods, (pod) => JSON.stringify(identityOf(pod)));
  return [...groups.values()].flatMap((all) => {
    // Shorter names first, so that the pods of a StatefulSet keep their ordinals.
    const sorted = all.toSorted(
      (a, b) => a.name.length - b.name.length || (a.name < b.name ? -1 : 1),
    );
    return all[0] === undefined ? [] : [{ ...identityOf(all[0]), pods: sorted }];
  });
}

function identityOf(pod: PlacedPodFacts): Identity {
  const workload = workloadOf(pod);
  const { kind, namespace, name } = workload;
  if (kind === "StatefulSet" || kind === "Pod") return { kind, namespace, name };
  return { kind: isStateful(workload) ? "Operator" : "Deployment", namespace, name };
}

function sortPods(group: Group, live: LiveWorkloads): SortedGroup {
  const active = group.pods.filter((pod) => !pod.terminating && !isOutside(pod, live));
  const rollout = group.kind === "Deployment" ? live.rollouts.get(nameOf(group)) : undefined;
  const failing = active.filter(
    (pod) => !pod.ready && (rollout?.isStuck === true || isStalled(pod, live.request.brokenPods)),
  );
  const others = active.filter((pod) => !failing.includes(pod));
  if (rollout === undefined) return { ...group, replicas: others, failing, surplus: [] };
  const replicas = others.toSorted((a, b) => Number(b.ready) - Number(a.ready));
  // A paused rollout keeps its surge. Ready pods count for a PDB, so without them a drain could seem blocked.
  const readyCount = others.filter(({ ready }) => ready).length;
  const surplus = replicas.splice(Math.max(rollout.replicas, readyCount));
  return { ...group, replicas, failing, surplus };
}

function isOutside(pod: PlacedPodFacts, { nodes }: LiveWorkloads): boolean {
  return pod.node !== "" && !nodes.some(({ node }) => node === pod.node);
}

function indexOf({ pdbs, volumes }: LiveWorkloads): Index {
  const covering = pdbs.flatMap((pdb) => {
    const names = new Set([...pdb.pods, ...(pdb.unreadyPods ?? []).map(({ name }) => name)]);
    return [...names].map((name) => ({ namespace: pdb.namespace, name, pdb }));
  });
  const byPod = groupBy(covering, nameOf);
  const byClaim = groupBy(volumes, ({ claim }) => (claim === undefined ? "" : nameOf(claim)));
  return {
    pdbsOf: (pod) => (byPod.get(nameOf(pod)) ?? []).map(({ pdb }) => pdb),
    volumesOf: ({ namespace, claims }) =>
      claims.flatMap((name) => byClaim.get(nameOf({ namespace, name })) ?? []),
  };
}

function copyWorkload(
  { kind, namespace, name, pods }: Group,
  { nodes, request }: LiveWorkloads,
  index: Index,
): CopiedWorkload[] {
  if (pods.length === 0) return [];
  const addOns = knownAddOns(request);
  const copies = pods.map((pod) => ({
    ...copyPod(pod, index),
    ...(findPrimaryRule(addOns, pod) && { isPrimary: true }),
  }));
  const hasDowntime = pods.every((pod) => !isPerNode(addOns, pod) && !migrates(pod, addOns));
  const allowed = new Set(nodes.filter((node) => pods.some((pod) => mayRunOn(pod, node))));
  const isUsual = nodes.every((node) => allowed.has(node) !== isTainted(node));
  const [only, ...others] = new Set(
    copies.flatMap(({ volumeNodes }) => volumeNodes ?? [undefined]),
  );
  const hasLocalData = (pod: PlacedPodFacts): boolean =>
    (request.drain.localData ?? "evict") === "evict"
      ? pod.hasLocalData
      : hasProtectedData(pod, request);
  const workload: CopiedWorkload = {
    kind,
    namespace,
    name,
    replicas: pods.length,
    pods: copies,
    ...(only !== undefined && others.length === 0 && { node: only }),
    ...(!isUsual && { allowedNodes: [...allowed].map(({ node }) => node) }),
    ...(pods.every(isOnePerNode) && { isOnePerNode: true }),
    ...(pods.some((pod) => pod.toleratesCordon) && { toleratesCordon: true }),
    ...(pods.some(hasLocalData) && { hasLocalData: true }),
    ...(pods.every((pod) => isSelected(request.unevictedPods, pod.labels)) && { isLeft: true }),
    ...(kind === "Operator" && hasDowntime && { hasDowntime }),
  };
  return [workload];
}

/** An operator that releases a pod for a drain, as KubeVirt does, may have moved it without downtime. */
function migrates(pod: PlacedPodFacts, addOns: readonly AddOn[]): boolean {
  const anyPdb = { namespace: "", name: "", controller: undefined };
  return findPdbRelease(addOns, anyPdb, [pod]) === "on-cordon";
}

function copyPod(pod: PlacedPodFacts, { pdbsOf, volumesOf }: Index): CopiedPod {
  const [first, ...others] = volumesOf(pod).flatMap(({ nodes }) => (nodes ? [nodes] : []));
  const volumeNodes = first?.filter((node) => others.every((nodes) => nodes.includes(node)));
  const pdbs = pdbsOf(pod).map(({ name }) => name);
  return {
    ...(pod.node !== "" && { node: pod.node }),
    ...(volumeNodes && { volumeNodes }),
    ...(pdbs.length > 0 && { pdbs }),
  };
}

/** Kubernetes sets its own taints for a cordon or an outage, and so does the simulator. */
function lastingTaints({ taints }: NodeCapacityFacts): NodeCapacityFacts["taints"] {
  return taints.filter(({ key }) => !key.startsWith("node.kubernetes.io/"));
}

export function isTainted(node: NodeCapacityFacts): boolean {
  return lastingTaints(node).length > 0;
}

function mayRunOn(pod: PlacedPodFacts, node: NodeCapacityFacts): boolean {
  return selectsNode(pod, node) && toleratesNode(pod, { ...node, taints: lastingTaints(node) });
}

/** The only anti-affinity that a copy can express. */
function separatesReplicas(pod: PlacedPodFacts, { topologyKey, selector }: PodTerm): boolean {
  return topologyKey === "kubernetes.io/hostname" && isSelected(selector, pod.labels);
}

function isOnePerNode(pod: PlacedPodFacts): boolean {
  const { antiAffinity = [], hostPorts } = pod.placement ?? {};
  return hostPorts !== undefined || antiAffinity.some((term) => separatesReplicas(pod, term));
}

function hasOtherRules(pod: PlacedPodFacts): boolean {
  const { affinity, spread, antiAffinity = [] } = pod.placement ?? {};
  return (
    (affinity ?? spread) !== undefined || antiAffinity.some((term) => !separatesReplicas(pod, term))
  );
}

interface Covered {
  readonly all: PlacedPodFacts[];
  /** How many more ready pods it has in the copy than now. */
  gained: number;
}

function coveredPods(groups: readonly SortedGroup[], { pdbsOf }: Index): Map<PdbFacts, Covered> {
  const covered = new Map<PdbFacts, Covered>();
  const add = (pod: PlacedPodFacts, gained: number): void => {
    for (const pdb of pdbsOf(pod)) {
      const entry = covered.get(pdb) ?? { all: [], gained: 0 };
      entry.all.push(pod);
      entry.gained += gained;
      covered.set(pdb, entry);
    }
  };
  for (const { replicas, failing, surplus } of groups) {
    for (const pod of replicas) add(pod, pod.ready ? 0 : 1);
    for (const pod of [...failing, ...surplus]) add(pod, 0);
  }
  return covered;
}

/** The status has `maxUnavailable` and percentages resolved, and no workload is scaled during a simulation. */
function copyPdb(pdb: PdbFacts, { all, gained }: Covered, live: LiveWorkloads): CopiedPdb {
  const { namespace, name, currentHealthy, desiredHealthy, evictsUnreadyPods } = pdb;
  const isSatisfied = desiredHealthy > 0 && currentHealthy >= desiredHealthy;
  const addOns = knownAddOns(live.request);
  const isMixed =
    new Set(all.map(workloadName)).size > 1 &&
    !all.some((pod) => coversOneApplication(pdb, pod, addOns));
  return {
    ...{ namespace, name, allowedDisruptions: currentHealthy + gained - desiredHealthy },
    ...(isReleasedByOperator({ pdb, pods: all }, addOns) && {
      releasesOnCordon: true,
    }),
    ...(evictsUnreadyPods && !isSatisfied && { letsUnreadyGo: true }),
    ...(isMixed && { hasUnrelatedWorkloads: true }),
  };
}

/** The operator releases the pods only with a setting that we cannot see. */
function isReleaseAssumed(
  pdb: PdbFacts,
  pods: readonly PlacedPodFacts[],
  { request }: LiveWorkloads,
): boolean {
  const assessment = assessNode("", pods, { request, pdbs: [pdb] });
  return obstaclesOfKind(assessment, "pdb").some(({ outlook }) => outlook === "if-configured");
}

function findGaps(groups: readonly SortedGroup[], live: LiveWorkloads, index: Index): Gaps {
  const where = (has: (group: SortedGroup) => boolean): string[] => groups.filter(has).map(nameOf);
  const isConstrained = (pod: PlacedPodFacts): boolean =>
    hasOtherRules(pod) || index.volumesOf(pod).some(({ nodeAffinity }) => nodeAffinity);
  const { request } = live;
  const addOns = knownAddOns(request);
  const isAwaited = (pod: PlacedPodFacts): boolean =>
    index.pdbsOf(pod).length > 0 ||
    findRunningWork([pod], request).some(({ state }) => state === "awaited");
  const finishing = live.pods.filter((pod) => needsEviction(pod) && willFinish(addOns, pod));
  const pdbNames = (pod: PlacedPodFacts): string => index.pdbsOf(pod).map(nameOf).join();
  const present = new Set(live.pods.map((pod) => findAddOn(addOns, pod)));
  return {
    rollout: where(isRollingOut),
    starting: where(({ replicas }) => replicas.some(({ ready }) => !ready)),
    failing: where(({ failing }) => failing.length > 0),
    external: where(({ pods }) => pods.some((pod) => isOutside(pod, live))),
    finishing: finishing.filter(isAwaited).map(nameOf),
    placement: where(({ replicas }) => replicas.some(isConstrained)),
    // On a single node every workload is reported as paused.
    untracked: live.nodes.length === 1 ? [] : where((group) => isUntracked(group, live)),
    partialPdb: where(
      ({ kind, replicas }) => kind === "Deployment" && new Set(replicas.map(pdbNames)).size > 1,
    ),
    storage: [...present].flatMap((addOn) => (addOn?.csiDrivers ? addOn.name : [])),
  };
}

/** A run reports no downtime of a bare pod, and migrations are not simulated. */
function isUntracked({ kind, replicas }: SortedGroup, { request }: LiveWorkloads): boolean {
  const addOns = knownAddOns(request);
  if (kind !== "Pod" && !replicas.some((pod) => migrates(pod, addOns))) return false;
  if (replicas.some((pod) => isPerNode(addOns, pod))) return false;
  return new Set(replicas.map(({ node }) => node)).size === 1;
}
