import { knownAddOns } from "../../add-ons/catalogue";
import { willFinish } from "../../add-ons/match";
import type { Request } from "../../model/request";
import { groupBy, nameOf } from "../../model/text";
import type { PlacedPodFacts } from "../../ports/inspection";
import {
  type Capacity,
  cordonTaint,
  type NodeCapacityFacts,
  type PersistentVolumeFacts,
  type SchedulingFacts,
} from "../../ports/scheduling";
import { reachesVolume, selectsNode, toleratesNode } from "./node-rules";
import { createPodRules, type NodeFilter } from "./pod-rules";
import { getOrCreate } from "../../model/memoize";
import { templateHashLabel } from "../../model/surge";
import { isActive, needsEviction } from "../../workloads/pod";

/** Predicts where the replacements of evicted pods can run while their node is cordoned. Pass it the pods of its input, not copies. */
export interface Scheduler {
  /** The other nodes that could run the pod, if it alone were evicted. */
  readonly schedulableNodes: (pod: PlacedPodFacts) => readonly string[];
  /** The pods of one node whose replacements stay Pending, if these pods are evicted one after another. */
  readonly unschedulablePods: (pods: readonly PlacedPodFacts[]) => readonly UnschedulablePod[];
  /** The same, without the pods for which an autoscaler would add a node. */
  readonly strandedPods: (pods: readonly PlacedPodFacts[]) => readonly PlacedPodFacts[];
  /** Whether the pod's replacement may start on another node. A node that is full now may have room by then. */
  readonly mayMove: (pod: PlacedPodFacts) => boolean;
  /** Returns a function that places additional pods, one call after another, while the node's pods keep running. */
  readonly startSurge: (node: string) => ScheduleSurge;
}

/** Whether a copy of the pod can run on another node, and after it the replacements of the `evicted` pods. */
type ScheduleSurge = (pod: PlacedPodFacts, evicted: readonly PlacedPodFacts[]) => boolean;

interface UnschedulablePod {
  readonly pod: PlacedPodFacts;
  /** `volume`: no other node reaches its volumes. `resources`: only free resources are missing. */
  readonly cause: "volume" | "rules" | "resources";
}

interface SchedulerInput extends SchedulingFacts<PlacedPodFacts>, Pick<Request, "addOns"> {
  /** Whether a node accepts new pods, or will when it is needed. Replaces its cordon and its Ready condition. */
  readonly takesPods: (node: NodeCapacityFacts) => boolean;
  /** Names of the CustomResourceDefinitions, which reveal Karpenter before it has launched a node. */
  readonly customResources?: readonly string[] | undefined;
}

/** Kubernetes sets these from a node's state, which `takesPods` evaluates. */
const stateTaint = /^node\.kubernetes\.io\/(?:unschedulable|not-ready|unreachable)$/;

/** Applies the filters of kube-scheduler's default profile, except for volume limits and resource claims. */
export function createScheduler(input: SchedulerInput): Scheduler {
  const cluster = indexCluster(input);
  const canScaleUp = hasAutoscaler(input);
  return {
    schedulableNodes: (pod) => {
      const drain = startDrain(cluster, pod.node);
      drain.evict(pod);
      return drain
        .withRoom(pod)
        .filter(passesAll(drain.rules(pod)))
        .map(({ node }) => node);
    },
    mayMove: (pod) => scheduleInTurn(cluster, [pod]).every(({ cause }) => cause === "resources"),
    startSurge: (node) => startSurge(cluster, node),
    unschedulablePods: (pods) => scheduleInTurn(cluster, pods),
    strandedPods: (pods) =>
      scheduleInTurn(cluster, pods)
        .filter(({ cause }) => cause === "volume" || !canScaleUp)
        .map(({ pod }) => pod),
  };
}

function startSurge(cluster: Cluster, node: string): ScheduleSurge {
  const drain = startDrain(cluster, node, { evictsAll: false });
  const place = (pod: PlacedPodFacts): boolean => {
    drain.evict(pod);
    const target = drain.withRoom(pod).find(passesAll(drain.rules(pod)));
    if (target !== undefined) drain.bind(pod, target.node);
    return target !== undefined;
  };
  return (pod, evicted) => {
    // A detached pod lacks this label, so such a constraint no longer counts it.
    const isSpreadByHash = pod.placement?.spread?.some(
      ({ selector }) => selector?.matchLabels?.[templateHashLabel] !== undefined,
    );
    if (isSpreadByHash === true) drain.evict(pod);
    return place({ ...pod }) && evicted.every(place);
  };
}

/** First fit, largest pod first. */
function scheduleInTurn(cluster: Cluster, pods: readonly PlacedPodFacts[]): UnschedulablePod[] {
  const drain = startDrain(cluster, pods[0]?.node ?? "");
  return pods.toSorted(largestFirst).flatMap((pod): UnschedulablePod[] => {
    drain.evict(pod);
    const rules = drain.rules(pod);
    const target = drain.withRoom(pod).find(passesAll(rules));
    if (target !== undefined) {
      drain.bind(pod, target.node);
      return [];
    }
    if (isBoundByVolume(cluster, pod)) return [{ pod, cause: "volume" }];
    return [{ pod, cause: drain.others.some(passesAll(rules)) ? "resources" : "rules" }];
  });
}

/** Karpenter and Cluster Autoscaler add a node for a pod that fits on none. */
function hasAutoscaler({ customResources = [], capacities, pods }: SchedulerInput): boolean {
  return (
    customResources.includes("nodepools.karpenter.sh") ||
    capacities.some(({ labels }) => "karpenter.sh/nodepool" in labels) ||
    pods.some(
      ({ ready, images }) =>
        ready && images.some((image) => /cluster-autoscaler|karpenter/.test(image)),
    )
  );
}

function passesAll(filters: readonly NodeFilter[]): NodeFilter {
  return (node) => filters.every((filter) => filter(node));
}

interface Cluster {
  readonly nodes: readonly NodeCapacityFacts[];
  readonly podsOn: (node: string) => readonly PlacedPodFacts[];
  /** What the pods with at least this priority request on each node. Other pods can be preempted. */
  readonly usage: (priority: number) => ReadonlyMap<string, Capacity>;
  readonly volumesOf: (pod: PlacedPodFacts) => readonly PersistentVolumeFacts[];
  readonly podRules: ReturnType<typeof createPodRules>;
}

function indexCluster(input: SchedulerInput): Cluster {
  const addOns = knownAddOns(input);
  // Pods that are about to end only delay a replacement.
  const pods = input.pods.filter((pod) => isActive(pod) && !willFinish(addOns, pod));
  const byNode = groupBy(pods, ({ node }) => node);
  const byClaim = groupBy(input.persistentVolumes, ({ claim }) => (claim ? nameOf(claim) : ""));
  const usages = new Map<number, ReadonlyMap<string, Capacity>>();
  const usageAt = (priority: number) =>
    new Map(
      [...byNode].map(([node, all]) => [
        node,
        all.filter((pod) => (pod.priority ?? 0) >= priority).reduce(addRequests, unused),
      ]),
    );
  return {
    nodes: input.capacities.map((node) => {
      const taints = node.taints.filter(({ key }) => !stateTaint.test(key));
      return { ...node, taints: input.takesPods(node) ? taints : [...taints, cordonTaint] };
    }),
    podsOn: (node) => byNode.get(node) ?? [],
    usage: (priority) => getOrCreate(usages, priority, usageAt),
    volumesOf: ({ namespace, claims }) =>
      claims.flatMap((name) => byClaim.get(nameOf({ namespace, name })) ?? []),
    podRules: createPodRules(pods),
  };
}

/** Tracks the evictions from one cordoned node. */
function startDrain(cluster: Cluster, drained: string, { evictsAll } = { evictsAll: true }) {
  const nodes = cluster.nodes.map((node) =>
    node.node === drained ? { ...node, taints: [...node.taints, cordonTaint] } : node,
  );
  const others = nodes.filter(({ node }) => node !== drained);
  const offered = nodes.find(({ node }) => node === drained)?.allocatable.other ?? {};
  const moves = new Map<PlacedPodFacts, string | undefined>();
  const arrived = new Map<string, readonly PlacedPodFacts[]>();
  const willMove = (pod: PlacedPodFacts): boolean =>
    evictsAll && pod.node === drained && needsEviction(pod) && others.some(nodeRules(cluster, pod));
  const slotsByPriority = new Map<number, { node: NodeCapacityFacts; used: Capacity }[]>();
  const slotsAt = (priority: number) => {
    const usage = cluster.usage(priority);
    return getOrCreate(slotsByPriority, priority, () =>
      others.map((node) => ({
        node,
        used: (arrived.get(node.node) ?? []).reduce(addRequests, usage.get(node.node) ?? unused),
      })),
    );
  };
  const layout = { nodes, moves, willMove };
  return {
    others,
    evict: (pod: PlacedPodFacts): void => void moves.set(pod, undefined),
    bind: (pod: PlacedPodFacts, node: string): void => {
      moves.set(pod, node);
      arrived.set(node, [...(arrived.get(node) ?? []), pod]);
      for (const slots of slotsByPriority.values())
        for (const slot of slots)
          if (slot.node.node === node) slot.used = addRequests(slot.used, pod);
    },
    /** The other nodes that have room for the pod. */
    withRoom: (pod: PlacedPodFacts): readonly NodeCapacityFacts[] => {
      const { cpuMillis, memoryBytes, other = {} } = addRequests(unused, pod);
      // A resource that the pod's own node does not offer is allocated by something else, such as a DRA driver.
      const names = Object.keys(other).filter((name) => name in offered);
      return slotsAt(pod.priority ?? 0)
        .filter(
          ({ node: { allocatable }, used }) =>
            fits(cpuMillis, used.cpuMillis, allocatable.cpuMillis) &&
            fits(memoryBytes, used.memoryBytes, allocatable.memoryBytes) &&
            names.every((name) => fits(other[name], used.other?.[name], allocatable.other?.[name])),
        )
        .map(({ node }) => node);
    },
    rules: (pod: PlacedPodFacts): readonly NodeFilter[] => {
      const ports = pod.placement?.hostPorts ?? [];
      const hasFreePorts: NodeFilter = ({ node }) =>
        ports.every((port) =>
          [...cluster.podsOn(node), ...(arrived.get(node) ?? [])].every(
            ({ placement }) => placement?.hostPorts?.includes(port) !== true,
          ),
        );
      return [nodeRules(cluster, pod), hasFreePorts, ...cluster.podRules(pod, layout)];
    },
  };
}

function nodeRules(cluster: Cluster, pod: PlacedPodFacts): NodeFilter {
  const volumes = cluster.volumesOf(pod);
  return (node) =>
    volumes.every((volume) => reachesVolume(volume, node)) &&
    toleratesNode(pod, node) &&
    selectsNode(pod, node);
}

function isBoundByVolume({ nodes, volumesOf }: Cluster, pod: PlacedPodFacts): boolean {
  return volumesOf(pod).some((volume) =>
    nodes.every((node) => node.node === pod.node || !reachesVolume(volume, node)),
  );
}

const unused: Capacity = { cpuMillis: 0, memoryBytes: 0 };

/** Each pod also takes one of the node's `pods`. */
function addRequests(used: Capacity, { requests }: PlacedPodFacts): Capacity {
  const other = { ...used.other };
  for (const [name, amount] of Object.entries({ ...requests.other, pods: 1 }))
    other[name] = (other[name] ?? 0) + amount;
  return {
    cpuMillis: used.cpuMillis + requests.cpuMillis,
    memoryBytes: used.memoryBytes + requests.memoryBytes,
    other,
  };
}

/** A pod that requests none of a resource fits even on a node that has none left. */
function fits(wanted = 0, used = 0, allocatable = 0): boolean {
  return wanted === 0 || wanted + used <= allocatable;
}

function largestFirst(left: PlacedPodFacts, right: PlacedPodFacts): number {
  return (
    right.requests.memoryBytes - left.requests.memoryBytes ||
    right.requests.cpuMillis - left.requests.cpuMillis ||
    (nameOf(left) < nameOf(right) ? -1 : 1)
  );
}
