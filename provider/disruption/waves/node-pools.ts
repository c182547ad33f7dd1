import { isSelected } from "../../model/kubernetes-objects";
import { exclusionLabel, ownExclusionKeys } from "../../model/node";
import { groupBy, nameOf } from "../../model/text";
import type { KubernetesNodeFacts } from "../../ports";
import type { PodFacts } from "../../workloads/pod";
import { isBackend, type LoadBalancer } from "../load-balancers";

const zoneLabel = "topology.kubernetes.io/zone";

export type PoolNode = Pick<
  KubernetesNodeFacts,
  "name" | "role" | "ready" | "unschedulable" | "labels"
>;

export interface PoolView {
  readonly nodes: readonly PoolNode[];
  readonly loadBalancers: readonly LoadBalancer[];
  readonly pods: readonly PodFacts[];
}

/** Nodes that stand in for each other. */
interface NodePool {
  /** Such as `zone a`. */
  readonly title: string;
  readonly members: readonly PoolNode[];
}

/** The zone or load balancer that has a node in the wave, and no working node outside it. Undefined if there is none. */
export function findEmptiedPool(wave: ReadonlySet<string>, view: PoolView): string | undefined {
  const isInWave = ({ name }: PoolNode): boolean => wave.has(name);
  const remains = (node: PoolNode): boolean => !isInWave(node) && node.ready && !node.unschedulable;
  const pools = [
    ...zonesOf(view.nodes),
    ...view.loadBalancers.flatMap((service) => poolsOf(service, view)),
  ];
  return pools.find(({ members }) => members.some(isInWave) && !members.some(remains))?.title;
}

/** A control-plane node does not count, because it usually takes no pods. */
function zonesOf(nodes: readonly PoolNode[]): readonly NodePool[] {
  const workers = nodes.filter(({ role, labels }) => role === "worker" && zoneLabel in labels);
  const zones = groupBy(workers, ({ labels }) => labels[zoneLabel] ?? "");
  return [...zones].map(([zone, members]) => ({ title: `zone ${zone}`, members }));
}

function poolsOf(service: LoadBalancer, { nodes, pods }: PoolView): readonly NodePool[] {
  let targets = nodes.filter((node) => !isExcludedByOthers(node));
  if (service.isLocal && service.selector !== undefined) {
    const hosts = new Set(pods.filter((pod) => isBackend(pod, service)).map(({ node }) => node));
    targets = targets.filter(({ name }) => hosts.has(name));
  }
  const groups = service.nodeGroups.map((selectors) =>
    targets.filter(({ labels }) => selectors.some((selector) => isSelected(selector, labels))),
  );
  const title = `the load balancer of Service ${nameOf(service)}`;
  return [targets, ...groups].map((members) => ({ title, members }));
}

/** A node that a run has excluded returns to its load balancers. */
function isExcludedByOthers({ labels }: PoolNode): boolean {
  const { key } = exclusionLabel;
  return key in labels && !ownExclusionKeys(labels).includes(key);
}
