import { preferApart } from "../../e2e/real/workloads";

export interface Service {
  readonly name: string;
  /** The node of each replica at the start of every measurement on 3+1 nodes. A DaemonSet has none. */
  readonly nodes?: readonly string[];
  /** Default: a web server that needs nothing else. */
  readonly image?: string;
  readonly hasPdb?: boolean;
  readonly policy: "Cluster" | "Local";
}

export const services: readonly Service[] = [
  { name: "single", nodes: ["controlplane-2"], policy: "Cluster" },
  { name: "pair", nodes: ["controlplane-1", "controlplane-3"], policy: "Cluster" },
  {
    name: "trio",
    nodes: ["controlplane-1", "controlplane-2", "worker-1"],
    hasPdb: true,
    policy: "Cluster",
  },
  { name: "gateway", nodes: ["controlplane-3", "worker-1"], hasPdb: true, policy: "Local" },
  { name: "daemon", policy: "Local" },
  // It resolves and calls `trio` for each request.
  { name: "front", nodes: ["controlplane-2", "worker-1"], image: "front:1", policy: "Cluster" },
];

/**
 * Adapts a placement on 3+1 nodes to the cluster's. Its workers take turns, starting with the one at `offset`, and also
 * replace a control-plane node that it lacks.
 */
export function placeOn(
  nodeNames: readonly string[],
  placement: readonly string[],
  offset: number,
): readonly string[] {
  const workers = nodeNames.filter((name) => name.startsWith("worker"));
  const others = workers.length > 0 ? workers : nodeNames;
  const kept = placement.filter(
    (name) => name.startsWith("controlplane") && nodeNames.includes(name),
  );
  const moved = Array.from(
    { length: placement.length - kept.length },
    (_, index) => others[(offset + index) % others.length] ?? "",
  );
  return [...kept, ...moved].toSorted();
}

/** `network` is the first three octets of the nodes' bridge. */
export function metalLbAddress(network: string, service: Service): string {
  return `${network}.${100 + services.indexOf(service)}`;
}

export function servicePorts(
  service: Service,
): Readonly<Record<"haproxy" | "node" | "health", number>> {
  const index = services.indexOf(service);
  return { haproxy: 8_000 + index, node: 30_010 + index, health: 30_020 + index };
}

/** MetalLB's configuration for layer 2 mode. */
export function addressPool(network: string): readonly object[] {
  const common = { apiVersion: "metallb.io/v1beta1", metadata: { name: "all" } };
  return [
    { ...common, kind: "IPAddressPool", spec: { addresses: [`${network}.100-${network}.110`] } },
    { ...common, kind: "L2Advertisement" },
  ];
}

export function serviceObjects(network: string, service: Service): readonly object[] {
  const { name, nodes, hasPdb = false, policy } = service;
  const metadata = { name };
  const labels = { app: name };
  const selector = { matchLabels: labels };
  const ports = servicePorts(service);
  const template = { metadata: { labels }, spec: podSpec(service) };
  const objects: object[] = [
    {
      apiVersion: "apps/v1",
      kind: nodes === undefined ? "DaemonSet" : "Deployment",
      metadata,
      spec: { replicas: nodes?.length, selector, template },
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: {
        type: "LoadBalancer",
        loadBalancerIP: metalLbAddress(network, service),
        externalTrafficPolicy: policy,
        healthCheckNodePort: policy === "Local" ? ports.health : undefined,
        selector: labels,
        ports: [{ port: 80, targetPort: 8_080, nodePort: ports.node }],
      },
    },
  ];
  if (hasPdb) {
    const spec = { maxUnavailable: 1, selector };
    objects.push({ apiVersion: "policy/v1", kind: "PodDisruptionBudget", metadata, spec });
  }
  return objects;
}

function podSpec({ name, image = "web:1" }: Service): object {
  const container = {
    name: "web",
    image: `registry.k8s.io/${image}`,
    // All nodes share two cores. A pod without a request can wait seconds for one while an API server starts.
    resources: { requests: { cpu: "50m" } },
    readinessProbe: {
      httpGet: { port: 8_080, path: "/ready" },
      periodSeconds: 2,
      timeoutSeconds: 5,
    },
    lifecycle: { preStop: { sleep: { seconds: 5 } } },
  };
  return {
    containers: [container],
    affinity: preferApart(name),
  };
}
