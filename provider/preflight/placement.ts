import { takesPods } from "../model/node";
import { remembered } from "../model/memoize";
import { groupBy, nameOf } from "../model/text";
import {
  type Capacity,
  hasFinished,
  type NodeCapacityFacts,
  type PersistentVolumeFacts,
  type PlacedPodFacts,
} from "../ports/inspection";
import type { Facts } from "./facts";

/** A cordon shows as a taint, too (Kubernetes: pkg/controller/nodelifecycle); whether it lasts is another question. */
const cordonTaint = "node.kubernetes.io/unschedulable";

/**
 * Whether a pod's node selector and tolerations let it run on a node. What it is not known to tolerate it
 * does tolerate where it runs: those taints are `tolerated`.
 */
function accepts(
  { labels, taints }: NodeCapacityFacts,
  { nodeSelector, tolerations }: PlacedPodFacts,
  tolerated: readonly string[],
): boolean {
  const known = [cordonTaint, ...tolerated, ...(tolerations ?? [])];
  const isTolerated = (key: string): boolean => known.includes(key) || known.includes("*");
  return (
    taints.every(isTolerated) &&
    Object.entries(nodeSelector).every(([key, value]) => labels[key] === value)
  );
}

/**
 * Returns whether another node could run a pod, going by its volumes, node selector, tolerations and requests. A node
 * that is not Ready counts: it may be back by then. Where capacities could not be read, every pod has such a node.
 */
export function placeFinder(facts: Facts): (pod: PlacedPodFacts) => boolean {
  const { capacities, snapshot, persistentVolumes = [] } = facts;
  if (capacities === undefined) return () => true;
  const marks = new Map(snapshot.nodes.map(({ name, cordonMark }) => [name, cordonMark]));
  const places = placesOf(facts).filter(({ capacity: { node, unschedulable } }) =>
    takesPods({ unschedulable, cordonMark: marks.get(node) }),
  );
  const taints = new Map(capacities.map((capacity) => [capacity.node, capacity.taints]));
  const localClaims = remembered(Infinity, (node) => volumesOnlyOn(node, persistentVolumes));
  const isElastic = hasAutoscaler(facts);
  return (pod) => {
    if (pod.claims.some((name) => localClaims(pod.node).has(nameOf({ ...pod, name }))))
      return false;
    return (
      isElastic ||
      places.some(
        ({ capacity, free }) =>
          capacity.node !== pod.node &&
          accepts(capacity, pod, taints.get(pod.node) ?? []) &&
          fits(pod.requests, free),
      )
    );
  };
}

/** Karpenter and Cluster Autoscaler add a node for a pod that fits on none. */
function hasAutoscaler({ customResources = [], pods = [] }: Facts): boolean {
  return (
    customResources.includes("nodepools.karpenter.sh") ||
    pods.some(
      ({ ready, images }) => ready && images.some((image) => /cluster-autoscaler/.test(image)),
    )
  );
}

/** Returns which of the pods of a node find no room on the others when they move together. */
export function roomFinder(
  facts: Facts,
): (node: string, pods: readonly PlacedPodFacts[]) => readonly PlacedPodFacts[] {
  const places = placesOf(facts).filter(({ capacity }) => isOpen(capacity, facts));
  const taints = new Map(facts.capacities?.map((capacity) => [capacity.node, capacity.taints]));
  return (node, pods) =>
    placeAll(pods, {
      others: places.filter(({ capacity }) => capacity.node !== node),
      taints: taints.get(node) ?? [],
    });
}

function placesOf({ capacities = [], pods = [] }: Facts): readonly Place[] {
  const placed = groupBy(
    pods.filter((pod) => !hasFinished(pod)),
    ({ node }) => node,
  );
  return capacities.map((capacity) => ({ capacity, free: freeOn(capacity, placed) }));
}

interface Place {
  readonly capacity: NodeCapacityFacts;
  readonly free: Capacity;
}

function isOpen({ node, unschedulable }: NodeCapacityFacts, { snapshot }: Facts): boolean {
  const known = snapshot.nodes.find(({ name }) => name === node);
  return (
    takesPods({ unschedulable, cordonMark: known?.cordonMark }) && known?.kubernetesReady !== false
  );
}

function freeOn(
  { node, allocatable }: NodeCapacityFacts,
  placed: ReadonlyMap<string, readonly PlacedPodFacts[]>,
): Capacity {
  return (placed.get(node) ?? []).reduce((free, { requests }) => less(free, requests), allocatable);
}

/** The pods that are left over. */
function placeAll(
  pods: readonly PlacedPodFacts[],
  { others, taints }: { readonly others: readonly Place[]; readonly taints: readonly string[] },
): PlacedPodFacts[] {
  const free = others.map((place) => place.free);
  return pods.toSorted(greediestFirst).filter((pod) => {
    const index = others.findIndex(
      ({ capacity }, at) => fits(pod.requests, free[at]) && accepts(capacity, pod, taints),
    );
    const left = free[index];
    if (left === undefined) return true;
    free[index] = less(left, pod.requests);
    return false;
  });
}

function fits(requests: Capacity, free: Capacity | undefined): boolean {
  if (free === undefined) return false;
  return requests.cpuMillis <= free.cpuMillis && requests.memoryBytes <= free.memoryBytes;
}

function less(free: Capacity, requests: Capacity): Capacity {
  return {
    cpuMillis: free.cpuMillis - requests.cpuMillis,
    memoryBytes: free.memoryBytes - requests.memoryBytes,
  };
}

function greediestFirst(left: PlacedPodFacts, right: PlacedPodFacts): number {
  return (
    right.requests.memoryBytes - left.requests.memoryBytes ||
    right.requests.cpuMillis - left.requests.cpuMillis ||
    (nameOf(left) < nameOf(right) ? -1 : 1)
  );
}

/** Claims, as `namespace/name`, whose volume is nowhere else. */
export function volumesOnlyOn(
  node: string,
  volumes: readonly PersistentVolumeFacts[],
): ReadonlySet<string> {
  return new Set(
    volumes.flatMap(({ claim, nodes }) =>
      claim !== undefined && nodes?.length === 1 && nodes[0] === node ? [nameOf(claim)] : [],
    ),
  );
}
