import { hasCondition } from "../../../simulator/cluster/kubernetes/read-objects";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import type { KubernetesObject } from "../../../simulator/cluster/object-store";
import { simulationEpoch } from "../../../simulator/cluster/clocks";
import type { SimulatedCluster, SimulatedNode } from "../../../simulator/cluster/types";
import { cordonedNodes } from "../node-objects";
import type { Reason } from "../runner/pulumi";
import { type GroundTruth, peekAll } from "./history";

/** A run's message may describe the state up to two minutes ago: final checks and clean-up take time. */
const maxAgeMs = 120_000;

/** Whether the components named in `missing` really run those versions. Undefined if it names none. */
export function isMissingTrue(
  { sim, history, actions }: GroundTruth,
  { values }: Reason,
): boolean | undefined {
  const missing = String(values["missing"]);
  const since = sim.clock.now() - maxAgeMs;
  const behind = [
    ...missing.matchAll(/(kube-[\w-]+) on ([\w.-]+) runs ([\d.]+), not/g),
    ...missing.matchAll(/()([\w.-]+) runs kubelet ([\d.]+), not/g),
  ];
  const unready = [...missing.matchAll(/([\w-]+) on ([\w.-]+) is not ready/gi)];
  if (behind.length + unready.length === 0) return undefined;
  return (
    behind.every(
      ([, component = "", node = "", version = ""]) =>
        hasLeft(sim, node) ||
        versionsOf(sim, component, node).includes(version) ||
        hasMovedSince(sim, node, since),
    ) &&
    // Pods may be kept unready on a healthy node.
    (actions.has("unready-pods") ||
      unready.every(
        ([, component, node = ""]) =>
          history.wasUnhealthy(node, since) ||
          // A rollout starts a new pod on a healthy node.
          (component === "kube-proxy" &&
            proxiesOn(sim, node).some(({ metadata }) => createdAt(metadata) >= since)),
      ))
  );
}

/** A node that has left can no longer be compared. */
function hasLeft(sim: SimulatedCluster, name: string): boolean {
  return sim.log.some(({ action, node }) => action === "left" && node === name);
}

/** Whether the node was updated since then: it may have caught up after the last poll. */
function hasMovedSince(sim: SimulatedCluster, name: string, since: number): boolean {
  const isConfigured = sim.log.some(
    ({ at, action, node }) => at >= since && action === "apply-configuration" && node === name,
  );
  return isConfigured || proxiesOn(sim, name).some(({ metadata }) => createdAt(metadata) >= since);
}

/** In virtual time, to the second. */
function createdAt({ creationTimestamp = "" }: KubernetesObject["metadata"]): number {
  return Date.parse(creationTimestamp) - simulationEpoch;
}

function versionsOf(sim: SimulatedCluster, component: string, name: string): readonly string[] {
  const node = sim.nodes.get(name);
  if (node === undefined) return [];
  return imagesOf(sim, component, node).map((image) => imageVersion(image) ?? "");
}

function imagesOf(
  sim: SimulatedCluster,
  component: string,
  node: SimulatedNode,
): readonly string[] {
  if (component === "") return [node.kubelet.image];
  if (component !== "kube-proxy")
    return [...node.staticPods].flatMap(([name, { image }]) => (name === component ? [image] : []));
  return proxiesOn(sim, node.name).flatMap(({ spec }) =>
    ((spec as PodSpec).containers ?? []).map(({ image }) => image),
  );
}

function proxiesOn(sim: SimulatedCluster, node: string): readonly KubernetesObject[] {
  return peekAll(sim, "Pod", "kube-system").filter(
    ({ metadata, spec }) =>
      metadata.labels?.["k8s-app"] === "kube-proxy" && (spec as PodSpec).nodeName === node,
  );
}

interface PodSpec {
  readonly nodeName?: string;
  readonly containers?: readonly { readonly image: string }[];
}

/** Whether the failure that `talosctl health` reported is real. Undefined if it names no known check. */
export function isHealthFailureReal(
  { scenario, sim, history }: GroundTruth,
  { values }: Reason,
): boolean | undefined {
  const since = sim.clock.now() - maxAgeMs;
  const [, check = "", detail = ""] = /^([^:]+): (.*)$/.exec(String(values["reason"])) ?? [];
  const list = /^(?:not so on |some nodes are not (?:ready|schedulable): \[)(.*?)\]?$/.exec(
    detail,
  )?.[1];
  const nodes = list?.split(/[, ]+/) ?? [];
  // talosctl reads the addresses once, so a node whose address changes looks unknown.
  const hasMoved = scenario.faults.some(({ fault }) => fault.kind === "endpoint-moves");
  if (/\bips\b/i.test(detail) && hasMoved) return true;
  if (check === "no diagnostics")
    return nodes.every((name) => (sim.nodes.get(name)?.diagnostics.length ?? 0) > 0);
  if (detail.includes("not schedulable"))
    return nodes.every((name) => cordonedNodes(sim).includes(name));
  if (nodes.length > 0)
    return nodes.every(
      (name) => history.wasUnhealthy(name, since) || isEtcdOff(sim, name) || !isReady(sim, name),
    );
  const system = /^(coredns|kube-proxy) to report ready$/.exec(check)?.[1];
  if (system !== undefined && detail.includes("not ready")) return hasUnreadyPods(sim, system);
  if (detail.endsWith("etcd members are not started")) return history.wasUnhealthy("etcd", since);
  return undefined;
}

/** Whether a workload of kube-system has an unready pod, or no pod at all. */
function hasUnreadyPods(sim: SimulatedCluster, workload: string): boolean {
  const pods = peekAll(sim, "Pod", "kube-system").filter(({ metadata }) =>
    metadata.name.startsWith(`${workload}-`),
  );
  return pods.length === 0 || pods.some((pod) => !hasCondition(pod, "Ready"));
}

function isReady(sim: SimulatedCluster, name: string): boolean {
  const node = peekAll(sim, "Node").find(({ metadata }) => metadata.name === name);
  return node !== undefined && hasCondition(node, "Ready");
}

function isEtcdOff({ etcd, nodes }: SimulatedCluster, name: string): boolean {
  const member = etcd.members.find(({ node }) => node === name);
  const service = nodes.get(name)?.services.get("etcd");
  return member?.isStarted === false || service?.healthy === false;
}
