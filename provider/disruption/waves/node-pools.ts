import { isSelected } from "../../model/kubernetes-objects";
import { exclusionLabel, ownExclusionKeys } from "../../model/node";
import type { Parallelism } from "../../model/request";
import { groupBy, nameOf } from "../../model/text";
import type { KubernetesNodeFacts } from "../../ports";
import { isServing, type PodFacts } from "../../workloads/pod";
import { workloadName } from "../../workloads/workload";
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

/**
 * The DaemonSet whose last serving pod the node would take down as it joins the others. No drain evicts such a pod, so no
 * PDB protects it. Only the joining node's pods are needed, because a node that is down may have none at the moment.
 */
export function findLastDaemonSet(
  node: string,
  others: readonly string[],
  { nodes, pods }: Pick<PoolView, "nodes" | "pods">,
): string | undefined {
  const serving = pods.filter((pod) => pod.controller?.kind === "DaemonSet" && isServing(pod));
  const own = new Set(serving.filter((pod) => pod.node === node).map(workloadName));
  const down = new Set([
    node,
    ...others,
    ...nodes.flatMap(({ name, ready }) => (ready ? [] : name)),
  ]);
  for (const pod of serving) {
    if (own.size === 0) break;
    if (!down.has(pod.node)) own.delete(workloadName(pod));
  }
  return [...own][0];
}

/**
 * Whether these workers must not be down together. An application may replicate across zones with one workload in each, which
 * no rule can see. A user who sets `workers.parallel` decides that. Workers without a zone count as one more.
 */
export function spansZones(
  workers: readonly Pick<PoolNode, "labels">[],
  { isDefault }: Pick<Parallelism, "isDefault">,
): boolean {
  return isDefault === true && new Set(workers.map(({ labels }) => labels[zoneLabel])).size > 1;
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
  // Kubernetes keeps a node whose label is `false` (cloud-provider/controllers/service/controller.go), but others ignore the value.
  return [targets, ...groups]
    .flatMap((members) => [members, members.filter((node) => !hasLabelOfOthers(node))])
    .map((members) => ({ title, members }));
}

function isExcludedByOthers(node: PoolNode): boolean {
  // The spellings of Go's strconv.ParseBool.
  return hasLabelOfOthers(node) && !/^(?:false|f|0)$/i.test(node.labels[exclusionLabel.key] ?? "");
}

/** A node that a run has excluded returns to its load balancers. */
function hasLabelOfOthers({ labels }: PoolNode): boolean {
  const { key } = exclusionLabel;
  return key in labels && !ownExclusionKeys(labels).includes(key);
}
