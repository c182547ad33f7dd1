import type { KubernetesApi, KubernetesNodeFacts } from "../../ports";
import type { PodFacts } from "../../workloads/pod";

/** How far each node's clock is ahead of the cluster's. It lists only the nodes whose clock is wrong. */
export type NodeClocks = ReadonlyMap<string, number>;

/** A node counts as Ready until its Lease is 50 seconds old. */
const toleranceMs = 60_000;

/** From when each ready kubelet says it has last renewed its Lease. The error makes no timestamp seem older. */
export function findWrongClocks(renewals: ReadonlyMap<string, number>, now: number): NodeClocks {
  const offsets = [...renewals].map(([node, renewedAt]) => [node, renewedAt - now] as const);
  return new Map(offsets.filter(([, offset]) => Math.abs(offset) > toleranceMs));
}

/** A kubelet stamps the status of its pods and of its Node with its own clock. This converts those to the cluster's time. */
export function inClusterTime(kubernetes: KubernetesApi, clocks: () => NodeClocks): KubernetesApi {
  const pods = (all: readonly PodFacts[]): readonly PodFacts[] =>
    clocks().size === 0 ? all : all.map((pod) => convertPod(pod, clocks().get(pod.node)));
  return {
    ...kubernetes,
    listPods: (...args) => kubernetes.listPods(...args).then(pods),
    podsIn: (...args) => kubernetes.podsIn(...args).then(pods),
    podsOnNode: (...args) => kubernetes.podsOnNode(...args).then(pods),
    systemPods: (...args) => kubernetes.systemPods(...args).then(pods),
    nodes: async (...args) =>
      (await kubernetes.nodes(...args)).map((node) => convertNode(node, clocks().get(node.name))),
  };
}

function convertPod(pod: PodFacts, offsetMs: number | undefined): PodFacts {
  if (offsetMs === undefined) return pod;
  const containers = pod.containers.map((container) => {
    const { state } = container;
    if (state.kind !== "running" || state.startedAt === undefined) return container;
    return { ...container, state: { ...state, startedAt: state.startedAt - offsetMs } };
  });
  const { readyChangedAt } = pod;
  return {
    ...pod,
    containers,
    ...(readyChangedAt !== undefined && { readyChangedAt: readyChangedAt - offsetMs }),
  };
}

/** The control plane writes the condition of a node that is silent. */
function convertNode(node: KubernetesNodeFacts, offsetMs: number | undefined): KubernetesNodeFacts {
  const { times, ready } = node;
  if (offsetMs === undefined || times === undefined || !ready) return node;
  return { ...node, times: { ...times, readyChanged: times.readyChanged - offsetMs } };
}
