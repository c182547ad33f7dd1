import { internalsOf, requestReconcile } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { Toleration, SimulatedCluster, SimulatedNode } from "../types";
import { ownedBy } from "./owners";
import { bindPod, type PodTemplate, templateOf } from "./pods";
import {
  type Condition,
  controllerOf,
  hasCondition,
  isActive,
  isCordoned,
  isFinished,
  nodeNameOf,
  type Taint,
  taintsOf,
  unschedulableTaint,
  withCondition,
} from "./read-objects";
import { type LabelSelector, matchesNode, matchesSelector, type NodeSelector } from "./selectors";
import { exceedsSkew } from "./topology-spread";

export { matchesSelector };

const retryDelays = new WeakMap<SimulatedCluster, number>();

/**
 * From now on, a pod that was unschedulable is bound only this long after a node first fits. The real scheduler needs up to
 * `podMaxBackoffSeconds`, which is 10 by default.
 */
export function delayRescheduling(sim: SimulatedCluster, ms: number): void {
  retryDelays.set(sim, ms);
}

/** Returns whether the pod must wait. Its status is reset when the delay ends, so the next pass binds it like a new one. */
function backOff(sim: SimulatedCluster, pod: KubernetesObject): boolean {
  const delayMs = retryDelays.get(sim);
  const { conditions = [] } = (pod.status ?? {}) as { conditions?: Condition[] };
  if (delayMs === undefined || !conditions.some(({ reason }) => reason === "Unschedulable"))
    return false;
  const { store } = internalsOf(sim);
  sim.clock.after(delayMs, () => {
    const waiting = store.peek("Pod", pod.metadata.namespace, pod.metadata.name);
    if (waiting === undefined || nodeNameOf(waiting) !== undefined) return;
    store.write({ ...waiting, status: { phase: "Pending" } });
    requestReconcile(sim);
  });
  return true;
}

/** Simulates the scheduler: binds each pending pod, or records in its status why it is unschedulable. */
export function reconcileScheduling(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  for (const pod of store.peekAll("Pod")) {
    if (nodeNameOf(pod) !== undefined || !isActive(pod)) continue;
    const uid = controllerOf(pod)?.uid ?? "";
    const siblings = ownedBy(store.peekAll("Pod", pod.metadata.namespace), { metadata: { uid } });
    const node = bestNode(sim, pod, siblings.filter(isActive));
    if (node === undefined) store.write(asUnschedulable(sim, pod));
    else if (!backOff(sim, pod)) bindPod(sim, pod, node);
  }
}

function asUnschedulable(sim: SimulatedCluster, pod: KubernetesObject): KubernetesObject {
  const reasons = [...sim.nodes.values()].map(filterFor(sim, pod));
  const counts = [...new Set(reasons)].map(
    (reason) => `${String(reasons.filter((each) => each === reason).length)} ${reason ?? ""}`,
  );
  const before = (pod.status ?? {}) as { conditions?: Condition[] };
  const conditions = withCondition(sim, before.conditions, {
    type: "PodScheduled",
    status: "False",
    reason: "Unschedulable",
    message: `0/${String(reasons.length)} nodes are available: ${counts.sort().join(", ")}.`,
  });
  return { ...pod, status: { ...before, phase: "Pending", conditions } };
}

/**
 * The node for the next pod of a workload: undefined if none is feasible.
 */
export function chooseNode(
  sim: SimulatedCluster,
  workload: KubernetesObject,
  pods: readonly KubernetesObject[],
): SimulatedNode | undefined {
  const { metadata, spec } = templateOf(workload);
  const { namespace = "default" } = workload.metadata;
  const pod = {
    apiVersion: "v1",
    kind: "Pod",
    metadata: { ...metadata, name: "", namespace },
    spec,
  };
  return bestNode(sim, pod, pods);
}

/**
 * The feasible node with the highest score; of equals, the first. `siblings` are the pods of the same workload. The
 * weights are the scheduler's defaults (Kubernetes v1.35.0: pkg/scheduler/apis/config/v1/default_plugins.go).
 */
function bestNode(
  sim: SimulatedCluster,
  pod: KubernetesObject,
  siblings: readonly KubernetesObject[],
): SimulatedNode | undefined {
  const { store } = internalsOf(sim);
  const nodes = feasibleNodes(sim, pod);
  const objects = nodes.flatMap(({ name }) => store.peek("Node", undefined, name) ?? []);
  const taints = taintScores(objects, pod);
  const spread = spreadScores(objects, siblings);
  const room = roomScores(sim, objects, pod);
  const scores = nodes.map(
    (_, at) => 3 * (taints[at] ?? 0) + 2 * (spread[at] ?? 0) + (room[at] ?? 0),
  );
  return nodes[scores.indexOf(Math.max(...scores))];
}

/** TaintToleration, from 0 to 1: the fewer untolerated PreferNoSchedule taints, the better. */
function taintScores(nodes: readonly KubernetesObject[], { spec }: KubernetesObject): number[] {
  const { tolerations = [] } = (spec ?? {}) as SchedulingSpec;
  const isAvoided = (taint: Taint) =>
    taint.effect === "PreferNoSchedule" && !tolerates(tolerations, taint);
  const counts = nodes.map((node) => taintsOf(node).filter(isAvoided).length);
  const most = Math.max(1, ...counts);
  return counts.map((count) => 1 - count / most);
}

/** PodTopologySpread with its default constraint, from 0 to 1: a maximum skew of 3 by hostname. */
function spreadScores(
  nodes: readonly KubernetesObject[],
  siblings: readonly KubernetesObject[],
): number[] {
  const weight = Math.log(nodes.length + 2);
  const costs = nodes.map(({ metadata }) =>
    Math.round(siblings.filter((pod) => nodeNameOf(pod) === metadata.name).length * weight + 2),
  );
  const [least, most] = [Math.min(...costs), Math.max(...costs)];
  return costs.map((cost) => (most + least - cost) / most);
}

/** NodeResourcesFit, from 0 to 1: the share of CPU and memory that stays free. Empty for a pod without requests. */
function roomScores(
  sim: SimulatedCluster,
  nodes: readonly KubernetesObject[],
  pod: KubernetesObject,
): number[] {
  const wanted = requestsOf(pod.spec as PodTemplate["spec"]);
  if (wanted.cpuMillis === 0 && wanted.memoryBytes === 0) return [];
  // CoreDNS stays on the control plane, where a cluster starts it before any worker has joined.
  if (pod.metadata.namespace === "kube-system") return [];
  const taken = new Map<string | undefined, Resources>();
  for (const other of internalsOf(sim).store.peekAll("Pod")) {
    if (isFinished(other)) continue;
    const node = nodeNameOf(other);
    taken.set(node, sum(taken.get(node) ?? wanted, requestsOf(other.spec as PodTemplate["spec"])));
  }
  return nodes.map((node) => {
    const all = allocatableOf(node);
    const { cpuMillis, memoryBytes } = taken.get(node.metadata.name) ?? wanted;
    return 1 - (cpuMillis / (all.cpuMillis || 1) + memoryBytes / (all.memoryBytes || 1)) / 2;
  });
}

/** The nodes that could run this pod now. */
function feasibleNodes(sim: SimulatedCluster, pod: KubernetesObject): SimulatedNode[] {
  const rejects = filterFor(sim, pod);
  return [...sim.nodes.values()].filter((node) => rejects(node) === undefined);
}

interface SchedulingSpec {
  readonly nodeSelector?: Readonly<Record<string, string>>;
  readonly tolerations?: readonly Toleration[];
  readonly affinity?: {
    readonly nodeAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: NodeSelector;
    };
    readonly podAntiAffinity?: {
      readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly {
        readonly labelSelector?: LabelSelector;
        readonly namespaces?: readonly string[];
        readonly topologyKey: string;
      }[];
    };
  };
  readonly hostNetwork?: boolean;
  readonly containers?: readonly {
    readonly ports?: readonly { readonly containerPort?: number; readonly hostPort?: number }[];
  }[];
}

/** Returns a function that gives the scheduler's reason why a node rejects the pod, or undefined if it fits. */
function filterFor(
  sim: SimulatedCluster,
  pod: KubernetesObject,
): (node: SimulatedNode) => string | undefined {
  const { namespace = "default", uid } = pod.metadata;
  const spec = pod.spec as PodTemplate["spec"];
  const { tolerations = [] } = (spec ?? {}) as SchedulingSpec;
  const ports = hostPortsOf(pod);
  const wanted = requestsOf(spec);
  const all = internalsOf(sim).store.peekAll("Pod");
  // Most pods do not depend on their neighbors, so most neighbors can be skipped.
  const isDemanding =
    ports.length > 0 || wanted.cpuMillis > 0 || wanted.memoryBytes > 0 || hasAffinity(pod);
  const others = all.filter(
    (other) =>
      (isDemanding || hasAffinity(other)) && other.metadata.uid !== uid && !isFinished(other),
  );
  return (node) => {
    const object = internalsOf(sim).store.peek("Node", undefined, node.name);
    if (object !== undefined && isCordoned(object) && !toleratesCordon(tolerations))
      return "node(s) were unschedulable";
    // A kubelet admits no pod from the start of a shutdown until it is back.
    const isRebooting = !node.kubelet.isReporting && node.stage !== "running";
    if (object === undefined || !hasCondition(object, "Ready") || isRebooting)
      return "node(s) had untolerated taint {node.kubernetes.io/not-ready: }";
    const mismatch = placementMismatch(spec, object);
    if (mismatch !== undefined) return mismatch;
    const here = others.filter((other) => nodeNameOf(other) === node.name);
    if (ports.some((port) => here.some((other) => hostPortsOf(other).includes(port))))
      return "node(s) didn't have free ports for the requested pod ports";
    const shortage = shortageOn(object, here, wanted);
    if (shortage !== undefined) return shortage;
    if (!reachesVolumes(sim, { namespace, names: claimsOf(spec) }, node.name))
      return "node(s) had volume node affinity conflict";
    if (exceedsSkew(sim, pod, node.name))
      return "node(s) didn't match pod topology spread constraints";
    if (here.some((other) => repels(pod, other) || repels(other, pod)))
      return "node(s) didn't match pod anti-affinity rules";
    return undefined;
  };
}

/** Why taints, node selector or node affinity keep a pod off a Node. The cordon is not considered. */
export function placementMismatch(
  spec: PodTemplate["spec"],
  node: KubernetesObject,
): string | undefined {
  const { tolerations = [], nodeSelector = {}, affinity } = (spec ?? {}) as SchedulingSpec;
  const taint = taintsOf(node).find(
    (each) =>
      each.effect !== "PreferNoSchedule" &&
      each.key !== unschedulableTaint.key &&
      !tolerates(tolerations, each),
  );
  if (taint !== undefined)
    return `node(s) had untolerated taint {${taint.key}: ${taint.value ?? ""}}`;
  const isSelected =
    matchesSelector({ matchLabels: nodeSelector }, node.metadata.labels ?? {}) &&
    matchesNode(affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution, node);
  return isSelected ? undefined : "node(s) didn't match Pod's node affinity/selector";
}

function hasAffinity({ spec }: KubernetesObject): boolean {
  return (spec as SchedulingSpec | undefined)?.affinity?.podAntiAffinity !== undefined;
}

function hostPortsOf({ spec }: KubernetesObject): number[] {
  const { containers = [], hostNetwork = false } = (spec ?? {}) as SchedulingSpec;
  return containers
    .flatMap(({ ports }) => ports ?? [])
    .flatMap(({ hostPort, containerPort }) => (hostNetwork ? containerPort : hostPort) ?? []);
}

/** Whether the required anti-affinity of `pod` forbids sharing a node with `other`. */
function repels(pod: KubernetesObject, { metadata }: KubernetesObject): boolean {
  const { affinity } = (pod.spec ?? {}) as SchedulingSpec;
  const terms = affinity?.podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [];
  return terms.some(
    ({ labelSelector, topologyKey, namespaces = [pod.metadata.namespace] }) =>
      topologyKey === "kubernetes.io/hostname" &&
      labelSelector !== undefined &&
      namespaces.some((namespace) => namespace === metadata.namespace) &&
      matchesSelector(labelSelector, metadata.labels ?? {}),
  );
}

function shortageOn(
  node: KubernetesObject,
  pods: readonly KubernetesObject[],
  wanted: Resources,
): string | undefined {
  // Fast path: most workloads request nothing.
  if (wanted.cpuMillis === 0 && wanted.memoryBytes === 0) return undefined;
  const taken = pods
    .map(({ spec }) => requestsOf(spec as PodTemplate["spec"]))
    .reduce(sum, nothing);
  const allocatable = allocatableOf(node);
  if (hasCapacity(allocatable, taken, wanted)) return undefined;
  return `Insufficient ${taken.cpuMillis + wanted.cpuMillis > allocatable.cpuMillis ? "cpu" : "memory"}`;
}

/** CPU in thousandths and memory in bytes. */
interface Resources {
  readonly cpuMillis: number;
  readonly memoryBytes: number;
}

/** The total resource requests of a pod or pod template. */
export function requestsOf(spec: PodTemplate["spec"]): Resources {
  const lists = (spec?.containers ?? []).map(({ resources }) => resources?.requests);
  return resourcesOf(lists);
}

const nothing: Resources = { cpuMillis: 0, memoryBytes: 0 };

function resourcesOf(lists: readonly (Readonly<Record<string, string>> | undefined)[]): Resources {
  return lists
    .map((list) => ({
      cpuMillis: quantityOf(list?.cpu) * 1000,
      memoryBytes: quantityOf(list?.memory),
    }))
    .reduce(sum, nothing);
}

function sum(left: Resources, right: Resources): Resources {
  return {
    cpuMillis: left.cpuMillis + right.cpuMillis,
    memoryBytes: left.memoryBytes + right.memoryBytes,
  };
}

export function allocatableOf(node: KubernetesObject): Resources {
  const status = node.status as { allocatable?: Readonly<Record<string, string>> } | undefined;
  return resourcesOf([status?.allocatable]);
}

export function hasCapacity(
  allocatable: Resources,
  taken: Resources | undefined,
  wanted: Resources,
): boolean {
  const after = sum(taken ?? nothing, wanted);
  return after.cpuMillis <= allocatable.cpuMillis && after.memoryBytes <= allocatable.memoryBytes;
}

const factors: Readonly<Record<string, number>> = {
  m: 1e-3,
  "": 1,
  Ki: 2 ** 10,
  Mi: 2 ** 20,
  Gi: 2 ** 30,
};

/** Parses an integer with an optional `m`, `Ki`, `Mi` or `Gi` suffix. Returns 0 for anything else. */
export function quantityOf(text: string | undefined): number {
  const [, digits = "0", suffix = ""] = /^(\d+)(m|[KMG]i)?$/.exec(text ?? "") ?? [];
  return Number(digits) * (factors[suffix] ?? 0);
}

interface VolumeSpec {
  readonly nodeAffinity?: { readonly required?: NodeSelector };
}

/** Whether every volume of these claims can be reached from a node. */
export function reachesVolumes(
  sim: SimulatedCluster,
  claims: { readonly namespace: string; readonly names: readonly string[] },
  node: string,
): boolean {
  const { store } = internalsOf(sim);
  return claims.names.every((name) => {
    const claim = store.peek("PersistentVolumeClaim", claims.namespace, name);
    const { volumeName } = (claim?.spec ?? {}) as { volumeName?: string };
    const volume = store.peek("PersistentVolume", undefined, volumeName ?? "");
    const object = store.peek("Node", undefined, node);
    const { nodeAffinity } = (volume?.spec ?? {}) as VolumeSpec;
    return object !== undefined && matchesNode(nodeAffinity?.required, object);
  });
}

/** Names of the claims that the volumes of a pod or pod template use. */
export function claimsOf(spec: Readonly<Record<string, unknown>> | undefined): string[] {
  const volumes = (spec?.volumes ?? []) as readonly {
    readonly persistentVolumeClaim?: { readonly claimName: string };
  }[];
  return volumes.flatMap(({ persistentVolumeClaim }) => persistentVolumeClaim?.claimName ?? []);
}

/** Whether a pod may go to a cordoned node (Kubernetes: pkg/scheduler/framework/plugins/nodeunschedulable). */
export function toleratesCordon(tolerations: readonly Toleration[]): boolean {
  return tolerates(tolerations, unschedulableTaint);
}

export function tolerates(tolerations: readonly Toleration[], taint: Taint): boolean {
  return tolerations.some(({ key, operator, value = "", effect }) => {
    if (effect && effect !== taint.effect) return false;
    if (operator === "Exists") return !key || key === taint.key;
    return key === taint.key && value === (taint.value ?? "");
  });
}
