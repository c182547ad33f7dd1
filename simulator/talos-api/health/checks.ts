import {
  hasCondition,
  isCordoned,
  isFinished,
  nodeMismatch,
} from "../../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../../cluster/object-store";
import type { SimulatedCluster, SimulatedNode } from "../../cluster/types";

const second = 1000;

const minute = 60 * second;

const components = ["kube-apiserver", "kube-scheduler", "kube-controller-manager"] as const;

/** The checks of Kubernetes, in Talos' order. */
export const kubernetesChecks: readonly HealthCheck[] = [
  healthCheck("all k8s nodes to report", withApi(nodesReport), { interval: 30_000 }),
  healthCheck("all control plane static pods to be running", staticPodsRun),
  healthCheck("all control plane components to be ready", withApi(componentsReady)),
  healthCheck("all k8s nodes to report ready", withApi(nodesReady), { timeout: 600_000 }),
  healthCheck("kube-proxy to report ready", withApi(kubeProxyReady)),
  healthCheck("coredns to report ready", withApi(coreDnsReady)),
  healthCheck("all k8s nodes to report schedulable", withApi(nodesSchedulable)),
];

/** By default, a check polls every 5 s for 5 minutes. */
function healthCheck(
  name: string,
  attempt: HealthCheck["attempt"],
  times: Partial<Pick<HealthCheck, "interval" | "timeout">> = {},
): HealthCheck {
  return { name, attempt, interval: 5 * second, timeout: 5 * minute, ...times };
}

function withApi(attempt: HealthCheck["attempt"]): HealthCheck["attempt"] {
  return (cluster) =>
    cluster.isKubernetesUp
      ? attempt(cluster)
      : wrong(
          'Get "https://127.0.0.1:7445/api/v1/nodes": dial tcp 127.0.0.1:7445: connect: connection refused',
        );
}

function wrong(text: string): Finding {
  return { wrong: text };
}

function nodesReport(cluster: CheckedCluster): Finding {
  return matching(allNodes(cluster), cluster.sim.kubernetes.list("Node"));
}

function matching(machines: readonly SimulatedNode[], nodes: readonly KubernetesObject[]): Finding {
  const mismatch = nodeMismatch(machines, nodes);
  return mismatch === undefined ? "OK" : wrong(mismatch);
}

function staticPodsRun({ controlPlanes }: CheckedCluster): Finding {
  const lost = unreachable(controlPlanes);
  if (lost !== undefined) return lost;
  for (const { address, staticPods } of controlPlanes) {
    const missing = components
      .filter((one) => !staticPods.has(one))
      .map((one) => `kube-system/${one}`)
      .toSorted();
    if (missing.length > 0) {
      return wrong(`missing static pods on node ${address}: ${goList(missing)}`);
    }
  }
  return "OK";
}

/** A list as Go prints it. */
function goList(values: readonly string[]): string {
  return `[${values.join(" ")}]`;
}

function componentsReady({ sim, controlPlanes }: CheckedCluster): Finding {
  const labelled = sim.kubernetes
    .list("Node")
    .filter(({ metadata }) => "node-role.kubernetes.io/control-plane" in (metadata.labels ?? {}));
  const nodes = matching(controlPlanes, labelled);
  if (nodes !== "OK") return nodes;
  for (const component of components) {
    const pods = podsOf(sim.kubernetes.list("Pod", "kube-system"), component);
    if (pods.length !== controlPlanes.length) {
      return wrong(
        `expected number of pods for ${component} to be ${controlPlanes.length}, got ${pods.length}`,
      );
    }
    const waiting = pods
      .filter((pod) => !hasCondition(pod, "Ready"))
      .map(({ metadata }) => metadata.name);
    if (waiting.length > 0) {
      return wrong(`some pods are not ready for ${component}: ${goList(waiting)}`);
    }
  }
  return "OK";
}

function podsOf(objects: readonly KubernetesObject[], app: string): KubernetesObject[] {
  return objects.filter(({ metadata }) => metadata.labels?.["k8s-app"] === app);
}

function nodesReady({ sim }: CheckedCluster): Finding {
  const waiting = namesOf(
    sim.kubernetes.list("Node").filter((node) => !hasCondition(node, "Ready")),
  );
  return waiting.length === 0 ? "OK" : wrong(`some nodes are not ready: ${goList(waiting)}`);
}

function namesOf(objects: readonly KubernetesObject[]): string[] {
  return objects.map(({ metadata }) => metadata.name);
}

function kubeProxyReady(cluster: CheckedCluster): Finding {
  const { kubernetes } = cluster.sim;
  const daemonSet = kubernetes.get("DaemonSet", "kube-system", "kube-proxy");
  if (daemonSet === undefined) return "SKIP";
  const status = daemonSet.status as { desiredNumberScheduled?: number } | undefined;
  return podsReady(cluster, "kube-proxy", status?.desiredNumberScheduled ?? 0);
}

function podsReady({ sim }: CheckedCluster, app: string, replicas: number): Finding {
  const pods = podsOf(sim.kubernetes.list("Pod", "kube-system"), app);
  const selector = `namespace "kube-system" and label selector "k8s-app=${app}"`;
  if (pods.length === 0) return wrong(`no pods found for ${selector}`);
  const living = pods.filter(
    (pod) => pod.metadata.deletionTimestamp === undefined && !isFinished(pod),
  );
  const waiting = namesOf(living.filter((pod) => !hasCondition(pod, "Ready")));
  const ready = living.length - waiting.length;
  if (ready === 0) return wrong(`no ready pods found for ${selector}`);
  if (waiting.length > 0) return wrong(`some pods are not ready: ${goList(waiting)}`);
  return ready === replicas ? "OK" : wrong(`expected ${replicas} ready pods, got ${ready}`);
}

function coreDnsReady(cluster: CheckedCluster): Finding {
  const deployments = cluster.sim.kubernetes.list("Deployment", "kube-system");
  const [deployment] = podsOf(deployments, "kube-dns");
  if (deployment === undefined) return "SKIP";
  const spec = deployment.spec as { replicas?: number } | undefined;
  return podsReady(cluster, "kube-dns", spec?.replicas ?? 1);
}

function nodesSchedulable({ sim }: CheckedCluster): Finding {
  const cordoned = sim.kubernetes.list("Node").find(isCordoned);
  if (cordoned === undefined) return "OK";
  return wrong(`some nodes are not schedulable: ${goList([cordoned.metadata.name])}`);
}

const mebibyte = 1024;

const minimumMemoryKiB = { controlplane: 1848 * mebibyte, worker: 924 * mebibyte };

/** The checks before those of Kubernetes, in Talos' order. */
export const nodeChecks: readonly HealthCheck[] = [
  healthCheck("etcd to be healthy", (cluster) => serviceHealth(cluster, "etcd")),
  healthCheck("etcd members to be consistent across nodes", etcdMembersConsistent),
  healthCheck("etcd members to be control plane nodes", etcdMembersAreControlPlanes),
  healthCheck("apid to be ready", (cluster) => unreachable(allNodes(cluster)) ?? "OK"),
  healthCheck("all nodes memory sizes", memorySizes),
  healthCheck("all nodes disk sizes", (cluster) => unreachable(allNodes(cluster)) ?? "OK"),
  healthCheck("no diagnostics", noDiagnostics, { timeout: minute }),
  healthCheck("kubelet to be healthy", (cluster) => serviceHealth(cluster, "kubelet")),
  healthCheck("all nodes to finish boot sequence", bootFinished),
];

function serviceHealth({ controlPlanes }: CheckedCluster, id: string): Finding {
  const lost = unreachable(controlPlanes);
  if (lost !== undefined) return lost;
  const found = controlPlanes.filter(({ services }) => services.has(id));
  if (found.length !== controlPlanes.length) {
    return wrong(`expected a response with ${controlPlanes.length} node(s), got ${found.length}`);
  }
  const errors = found.flatMap((node) => serviceError(node, id) ?? []);
  return errors.length === 0 ? "OK" : wrong(joined(errors));
}

function serviceError({ address, services }: SimulatedNode, id: string): string | undefined {
  const service = services.get(id);
  if (service === undefined) return undefined;
  if (service.state !== "Running") {
    return `${address}: service "${id}" not in expected state "Running": current state [${service.state}] ${service.lastMessage}`;
  }
  return service.healthy ? undefined : `${address}: service is not healthy: ${id}`;
}

function joined(errors: readonly string[]): string {
  const plural = errors.length === 1 ? "" : "s";
  const lines = errors.map((error) => `\t* ${error}`).join("\n");
  return `${errors.length} error${plural} occurred:\n${lines}\n\n`;
}

/** All nodes share one member list, so a member that has not started is reported as not responding. */
function etcdMembersConsistent({ sim, controlPlanes }: CheckedCluster): Finding {
  const lost = unreachable(controlPlanes);
  if (lost !== undefined) return lost;
  if (sim.etcd.leader === undefined) {
    return wrong("rpc error: code = Unavailable desc = etcdserver: no leader");
  }
  const silent = sim.etcd.members.find(
    (member) => !member.isStarted && controlPlanes.some((node) => node.name === member.node),
  );
  if (silent === undefined) return "OK";
  return wrong(`${addressOf(controlPlanes, silent.node)}: etcd member is not started`);
}

function addressOf(nodes: readonly SimulatedNode[], name: string): string {
  return nodes.find((node) => node.name === name)?.address ?? name;
}

function etcdMembersAreControlPlanes({ sim, controlPlanes }: CheckedCluster): Finding {
  const expected = controlPlanes.map(({ address }) => address);
  const actual = sim.etcd.members.map(({ node }) => sim.nodes.get(node)?.address ?? "");
  if (actual.every((address) => expected.includes(address))) return "OK";
  return wrong(
    `etcd member ips ${JSON.stringify(actual)} are not subset of control plane node ips ${JSON.stringify(expected)}`,
  );
}

function memorySizes(cluster: CheckedCluster): Finding {
  const lost = unreachable(allNodes(cluster));
  if (lost !== undefined) return lost;
  const errors = allNodes(cluster)
    .filter(({ memoryKiB, role }) => memoryKiB < minimumMemoryKiB[role])
    .map(
      ({ address, memoryKiB, role }) =>
        `node "${address}" does not meet memory requirements: expected at least ${minimumMemoryKiB[role] / mebibyte} MiB, actual ${Math.floor(memoryKiB / mebibyte)} MiB`,
    );
  return errors.length === 0 ? "OK" : wrong(joined(errors));
}

function noDiagnostics(cluster: CheckedCluster): Finding {
  const lost = unreachable(allNodes(cluster));
  if (lost !== undefined) return lost;
  const errors = allNodes(cluster).flatMap(({ address, diagnostics }) =>
    diagnostics.map(({ message }) => `active diagnostics: ${address}: ${message}`),
  );
  return errors.length === 0 ? "OK" : wrong(joined(errors));
}

function bootFinished(cluster: CheckedCluster): Finding {
  const lost = unreachable(allNodes(cluster));
  if (lost !== undefined) return lost;
  const waiting = allNodes(cluster).filter(({ stage }) => stage !== "running");
  if (waiting.length === 0) return "OK";
  return wrong(
    joined(waiting.map(({ address, stage }) => `node "${address}" is in stage "${stage}"`)),
  );
}

/** The nodes that a health check covers. */
export interface CheckedCluster {
  readonly sim: SimulatedCluster;
  /** The node that runs the checks. */
  readonly endpoint: SimulatedNode;
  readonly controlPlanes: readonly SimulatedNode[];
  readonly workers: readonly SimulatedNode[];
  readonly isKubernetesUp: boolean;
}

/** The result of one attempt: passed, skipped, or failed with a message. */
export type Finding = "OK" | "SKIP" | { readonly wrong: string };

/** One of Talos' named checks (v1.12.0 pkg/cluster/check/default.go). */
export interface HealthCheck {
  readonly name: string;
  /** Simulated milliseconds between attempts. */
  readonly interval: number;
  /** Simulated milliseconds until the check times out. */
  readonly timeout: number;
  readonly attempt: (cluster: CheckedCluster) => Finding;
}

export function allNodes({ controlPlanes, workers }: CheckedCluster): readonly SimulatedNode[] {
  return [...controlPlanes, ...workers];
}

/** The error of a multi-node call if some nodes are down, or undefined. */
export function unreachable(nodes: readonly SimulatedNode[]): Finding | undefined {
  const down = nodes.filter(({ isUp }) => !isUp);
  if (down.length === 0) return undefined;
  const lines = down.map(
    ({ address }) =>
      `\t* ${address}: rpc error: code = Unavailable desc = connection error: desc = "transport: Error while dialing: dial tcp ${address}:50000: connect: connection refused"`,
  );
  return wrong(
    `${down.length} error${down.length === 1 ? "" : "s"} occurred:\n${lines.join("\n")}\n\n`,
  );
}

/** Formats a list of strings as Go's `%q` does. */
export function goQuotedList(values: readonly string[]): string {
  return goList(values.map((value) => JSON.stringify(value)));
}
