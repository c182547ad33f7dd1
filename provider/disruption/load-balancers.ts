import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import {
  isSelected,
  type LabelSelector,
  metadataOf,
  parseLabelSelector,
} from "../model/kubernetes-objects";
import { exclusionLabel } from "../model/node";
import type { KubernetesApi, KubernetesNodeFacts } from "../ports";
import { isServing, type PodFacts } from "../workloads/pod";

type Labels = Readonly<Record<string, string>>;

/** A Service of the type LoadBalancer. */
export interface LoadBalancer {
  readonly namespace: string;
  readonly name: string;
  /** `externalTrafficPolicy: Local`: only nodes with one of its pods serve it. */
  readonly isLocal: boolean;
  /** Undefined if something else manages its endpoints. */
  readonly selector: LabelSelector | undefined;
  /** Groups of nodes to which its targets may be restricted. A node is in a group if any selector matches. */
  readonly nodeGroups: readonly (readonly LabelSelector[])[];
}

const nodeSelectorAnnotations = [
  "load-balancer.hetzner.cloud/node-selector",
  "service.beta.kubernetes.io/aws-load-balancer-target-node-labels",
  "loadbalancer.openstack.org/node-selector",
];

/** Throws PortError. */
export async function readLoadBalancers(
  kubernetes: Pick<KubernetesApi, "objects">,
): Promise<readonly LoadBalancer[]> {
  const all = (await kubernetes.objects({ apiVersion: "v1", kind: "Service" })) ?? [];
  const services = all.filter(({ spec }) => fieldsOf(spec)["type"] === "LoadBalancer");
  if (services.length === 0) return [];
  const advertisements = await Promise.all(
    ["L2Advertisement", "BGPAdvertisement"].map((kind) =>
      kubernetes.objects({ apiVersion: "metallb.io/v1beta1", kind }),
    ),
  );
  // Each advertisement is assumed to apply to every Service. At worst, that leaves a node in the load balancers.
  const advertised = advertisements
    .flatMap((list) => list ?? [])
    .map(({ spec }) => listOf(fieldsOf(spec)["nodeSelectors"]) as readonly LabelSelector[]);
  return services.map((service) => {
    const { externalTrafficPolicy, selector } = fieldsOf(service["spec"]);
    const matchLabels = fieldsOf(selector) as Labels;
    return {
      namespace: metadataOf(service, "namespace"),
      name: metadataOf(service, "name"),
      isLocal: externalTrafficPolicy === "Local",
      selector: Object.keys(matchLabels).length === 0 ? undefined : { matchLabels },
      nodeGroups: [...advertised, annotatedSelectors(service)],
    };
  });
}

function annotatedSelectors({ metadata }: Fields): readonly LabelSelector[] {
  const annotations = fieldsOf(fieldsOf(metadata)["annotations"]);
  return nodeSelectorAnnotations.flatMap((key) => {
    const text = textIn(annotations[key]);
    if (text === undefined) return [];
    const parsed = parseLabelSelector(text);
    return parsed.kind === "selector" ? [parsed.selector] : [];
  });
}

export function isBackend(pod: PodFacts, { namespace, selector }: LoadBalancer): boolean {
  if (!isServing(pod)) return false;
  return pod.namespace === namespace && isSelected(selector, pod.labels);
}

type TargetNode = Pick<KubernetesNodeFacts, "name" | "ready" | "unschedulable" | "labels">;

export interface TargetView {
  /** The nodes that are not being upgraded. */
  readonly others: readonly TargetNode[];
  /** At least the pods of the Services that have the policy Local and a pod on the node. */
  readonly pods: readonly PodFacts[];
}

/** Whether the node serves the Service, and whether another node would do so without it. */
export function targetRole(
  node: TargetNode,
  service: LoadBalancer,
  { others, pods }: TargetView,
): "none" | "shared" | "last" {
  // Some releases of MetalLB do not announce from a cordoned node.
  let usable = others.filter(
    ({ ready, unschedulable, labels }) =>
      ready && !unschedulable && !(exclusionLabel.key in labels),
  );
  if (service.isLocal) {
    // Its endpoints may be on any node.
    if (service.selector === undefined) return "last";
    const hosts = new Set(pods.filter((pod) => isBackend(pod, service)).map((pod) => pod.node));
    if (!hosts.has(node.name)) return "none";
    usable = usable.filter(({ name }) => hosts.has(name));
  }
  const isLastInGroup = service.nodeGroups.some((group) => {
    const isMember = ({ labels }: TargetNode): boolean =>
      group.some((selector) => isSelected(selector, labels));
    return isMember(node) && !usable.some(isMember);
  });
  return usable.length === 0 || isLastInGroup ? "last" : "shared";
}

/** The Services with the policy Local for which Cilium has elected an announcing node. Throws PortError. */
export async function readCiliumAnnouncements(
  kubernetes: Pick<KubernetesApi, "objects">,
): Promise<readonly LoadBalancer[]> {
  const local = (await readLoadBalancers(kubernetes)).filter(({ isLocal }) => isLocal);
  if (local.length === 0) return [];
  const leases = await kubernetes.objects({
    apiVersion: "coordination.k8s.io/v1",
    kind: "Lease",
    namesOnly: true,
  });
  const names = new Set(leases?.map((lease) => metadataOf(lease, "name")));
  return local.filter(({ namespace, name }) => names.has(`cilium-l2announce-${namespace}-${name}`));
}
