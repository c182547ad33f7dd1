import { simulationEpoch, timestampOf } from "../clocks";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";

export function isCordoned(object: KubernetesObject): boolean {
  return (object.spec as { unschedulable?: boolean } | undefined)?.unschedulable === true;
}

export interface Condition {
  readonly type: string;
  readonly status: "True" | "False" | "Unknown";
  readonly reason?: string;
  readonly message?: string;
  readonly lastHeartbeatTime?: string;
  readonly lastTransitionTime?: string;
}

/** Replaces one condition. Its transition time changes only if its status does. */
export function withCondition(
  sim: SimulatedCluster,
  conditions: readonly Condition[] | undefined,
  condition: Condition,
): Condition[] {
  const existing = conditions ?? [];
  const before = existing.find(({ type }) => type === condition.type);
  const since = before?.lastTransitionTime;
  const lastTransitionTime =
    before?.status === condition.status && since !== undefined ? since : timestampOf(sim);
  const next = { ...condition, lastTransitionTime };
  if (before === undefined) return [...existing, next];
  return existing.map((one) => (one === before ? next : one));
}

/** The Node object's condition Ready is True. */
export function isNodeReady(sim: SimulatedCluster, name: string): boolean {
  const node = internalsOf(sim).store.peek("Node", undefined, name);
  return node !== undefined && hasCondition(node, "Ready");
}

export function hasCondition(object: KubernetesObject, type: string): boolean {
  const status = object.status as { conditions?: readonly Condition[] } | undefined;
  return status?.conditions?.some((one) => one.type === type && one.status === "True") ?? false;
}

/** A Node on which the scheduler may put pods. */
export function isSchedulable(node: KubernetesObject): boolean {
  const spec = node.spec as { unschedulable?: boolean } | undefined;
  return spec?.unschedulable !== true && hasCondition(node, "Ready");
}

/** Talos' error if machines and Nodes do not match by address (v1.13.0 pkg/cluster/cluster.go, NodesMatch). */
export function nodeMismatch(
  machines: readonly Pick<SimulatedNode, "address">[],
  nodes: readonly KubernetesObject[],
): string | undefined {
  const left = nodes.map(addressesIn);
  for (const { address } of machines) {
    const found = left.findIndex((addresses) => addresses.includes(address));
    if (found < 0) return `can't find expected node with IPs ["${address}"]`;
    left.splice(found, 1);
  }
  if (left.length === 0) return undefined;
  return `unexpected nodes with IPs ["${left.flat().sort().join('" "')}"]`;
}

/** The IP addresses of a Node, the internal one first. */
export function addressesIn({ status }: KubernetesObject): readonly string[] {
  const { addresses = [] } = (status ?? {}) as {
    readonly addresses?: readonly { readonly type: string; readonly address: string }[];
  };
  return addresses.filter(({ type }) => type.endsWith("IP")).map(({ address }) => address);
}

export function isPodReady(pod: KubernetesObject): boolean {
  return hasCondition(pod, "Ready");
}

/** The mirror of a static pod, which only its kubelet manages. */
export function isMirrorPod(pod: KubernetesObject): boolean {
  return pod.metadata.annotations?.["kubernetes.io/config.mirror"] !== undefined;
}

/** False for DaemonSet pods and static pods, which tolerate an unreachable node indefinitely. */
export function mayMove(pod: KubernetesObject): boolean {
  return !isMirrorPod(pod) && controllerOf(pod)?.kind !== "DaemonSet";
}

/** Name of the node that a pod is bound to. */
export function nodeNameOf(pod: KubernetesObject): string | undefined {
  return (pod.spec as { nodeName?: string } | undefined)?.nodeName;
}

export function isTerminating(pod: KubernetesObject): boolean {
  return pod.metadata.deletionTimestamp !== undefined;
}

export function phaseOf({ status }: KubernetesObject): string | undefined {
  return (status as { phase?: string } | undefined)?.phase;
}

/** The pod's containers have ended and will not be restarted. */
export function isFinished(pod: KubernetesObject): boolean {
  const phase = phaseOf(pod);
  return phase === "Succeeded" || phase === "Failed";
}

/** The pod counts as a replica of its controller. */
export function isActive(pod: KubernetesObject): boolean {
  return !isTerminating(pod) && !isFinished(pod);
}

export type OwnerReference = NonNullable<KubernetesObject["metadata"]["ownerReferences"]>[number];

export function controllerOf({ metadata }: KubernetesObject): OwnerReference | undefined {
  return metadata.ownerReferences?.find(({ controller }) => controller === true);
}

export function referenceTo({ apiVersion, kind, metadata }: KubernetesObject): OwnerReference {
  return { apiVersion, kind, name: metadata.name, uid: metadata.uid ?? "", controller: true };
}

export interface Taint {
  readonly key: string;
  readonly value?: string;
  readonly effect: string;
}

export const unschedulableTaint: Taint = {
  key: "node.kubernetes.io/unschedulable",
  effect: "NoSchedule",
};

export function taintsOf({ spec }: KubernetesObject): readonly Taint[] {
  return (spec as { taints?: readonly Taint[] } | undefined)?.taints ?? [];
}

/** Talos has stopped the kubelet on the way to a reboot, which is a graceful node shutdown. */
export function isShuttingDown({ isUp, kubelet, stage }: SimulatedNode): boolean {
  return isUp && !kubelet.isReporting && stage !== "running" && stage !== "booting";
}

/** Formats a simulated time in milliseconds as a Kubernetes timestamp. */
export function timestampAt(simulatedTime: number): string {
  return new Date(simulationEpoch + simulatedTime).toISOString().replace(/\.\d+Z$/, "Z");
}

export function imagesOf({ spec }: KubernetesObject): string[] {
  const { containers = [] } = spec as { containers?: readonly { image: string }[] };
  return containers.map(({ image }) => image);
}

export function usesHostNetwork({ spec }: KubernetesObject): boolean {
  return (spec as { hostNetwork?: boolean }).hostNetwork === true;
}

/** When the pod's first container started, on the cluster's clock. Undefined unless it is running. */
export function runningSince({ status }: KubernetesObject): number | undefined {
  const { containerStatuses } = status as {
    containerStatuses?: readonly { state: { running?: { startedAt?: string } } }[];
  };
  const startedAt = containerStatuses?.[0]?.state.running?.startedAt;
  return startedAt === undefined ? undefined : Date.parse(startedAt) - simulationEpoch;
}
