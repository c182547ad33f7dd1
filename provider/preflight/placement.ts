import { takesPods } from "../model/node";
import { memoize } from "../model/memoize";
import { groupBy, nameOf } from "../model/text";
import {
  type Capacity,
  hasFinished,
  type NodeCapacityFacts,
  type PersistentVolumeFacts,
  type PlacedPodFacts,
} from "../ports/inspection";
import type { Facts } from "./facts";

/** A cordon also appears as this taint (Kubernetes pkg/controller/nodelifecycle). Cordons are evaluated separately. */
const cordonTaint = "node.kubernetes.io/unschedulable";

/**
 * Whether a pod's node selector and tolerations let it run on a node. The pod is assumed to tolerate the taints of its
 * current node, which are passed as `tolerated`.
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
 * that is not Ready counts, because it may recover in time. If capacities could not be read, the result is always true.
 */
export function rescheduleCheck(facts: Facts): (pod: PlacedPodFacts) => boolean {
  const { capacities, snapshot, persistentVolumes = [] } = facts;
  if (capacities === undefined) return () => true;
  const cordonAnnotations = new Map(
    snapshot.nodes.map(({ name, cordonState }) => [name, cordonState]),
  );
  const destinations = destinationsOf(facts).filter(
    ({ capacity: { node, unschedulable } }) =>
      isUnreadable(node, facts) ||
      takesPods({ unschedulable, cordonState: cordonAnnotations.get(node) }),
  );
  const taints = new Map(capacities.map((capacity) => [capacity.node, capacity.taints]));
  const localClaims = memoize(Infinity, (node) => volumesOnlyOn(node, persistentVolumes));
  const canScaleUp = hasAutoscaler(facts);
  return (pod) => {
    if (pod.claims.some((name) => localClaims(pod.node).has(nameOf({ ...pod, name }))))
      return false;
    return (
      canScaleUp ||
      destinations.some(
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

/**
 * Returns a function that finds the pods of a node that do not fit on the other nodes when all are evicted together.
 */
export function capacityCheck(
  facts: Facts,
): (node: string, pods: readonly PlacedPodFacts[]) => readonly PlacedPodFacts[] {
  const destinations = destinationsOf(facts).filter(({ capacity }) =>
    isSchedulable(capacity, facts),
  );
  const taints = new Map(facts.capacities?.map((capacity) => [capacity.node, capacity.taints]));
  return (node, pods) =>
    scheduleAll(pods, {
      others: destinations.filter(({ capacity }) => capacity.node !== node),
      taints: taints.get(node) ?? [],
    });
}

function destinationsOf({ capacities = [], pods = [] }: Facts): readonly Destination[] {
  const scheduled = groupBy(
    pods.filter((pod) => !hasFinished(pod)),
    ({ node }) => node,
  );
  return capacities.map((capacity) => ({ capacity, free: freeOn(capacity, scheduled) }));
}

interface Destination {
  readonly capacity: NodeCapacityFacts;
  readonly free: Capacity;
}

/** No upgrade starts before it is back, and its cordon may be that of the run that is rebooting it. */
function isUnreadable(node: string, { snapshot }: Facts): boolean {
  return snapshot.unreadable.some(({ name }) => name === node);
}

function isSchedulable({ node, unschedulable }: NodeCapacityFacts, facts: Facts): boolean {
  if (isUnreadable(node, facts)) return true;
  const known = facts.snapshot.nodes.find(({ name }) => name === node);
  return (
    takesPods({ unschedulable, cordonState: known?.cordonState }) &&
    known?.kubernetesReady !== false
  );
}

function freeOn(
  { node, allocatable }: NodeCapacityFacts,
  scheduled: ReadonlyMap<string, readonly PlacedPodFacts[]>,
): Capacity {
  return (scheduled.get(node) ?? []).reduce(
    (free, { requests }) => subtract(free, requests),
    allocatable,
  );
}

/** Schedules the pods first-fit and returns those that do not fit. */
function scheduleAll(
  pods: readonly PlacedPodFacts[],
  {
    others,
    taints,
  }: { readonly others: readonly Destination[]; readonly taints: readonly string[] },
): PlacedPodFacts[] {
  const free = others.map((destination) => destination.free);
  return pods.toSorted(largestFirst).filter((pod) => {
    const index = others.findIndex(
      ({ capacity }, at) => fits(pod.requests, free[at]) && accepts(capacity, pod, taints),
    );
    const left = free[index];
    if (left === undefined) return true;
    free[index] = subtract(left, pod.requests);
    return false;
  });
}

function fits(requests: Capacity, free: Capacity | undefined): boolean {
  if (free === undefined) return false;
  return requests.cpuMillis <= free.cpuMillis && requests.memoryBytes <= free.memoryBytes;
}

function subtract(free: Capacity, requests: Capacity): Capacity {
  return {
    cpuMillis: free.cpuMillis - requests.cpuMillis,
    memoryBytes: free.memoryBytes - requests.memoryBytes,
  };
}

function largestFirst(left: PlacedPodFacts, right: PlacedPodFacts): number {
  return (
    right.requests.memoryBytes - left.requests.memoryBytes ||
    right.requests.cpuMillis - left.requests.cpuMillis ||
    (nameOf(left) < nameOf(right) ? -1 : 1)
  );
}

/** The PersistentVolumeClaims, as `namespace/name`, whose volume is accessible only from this node. */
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
