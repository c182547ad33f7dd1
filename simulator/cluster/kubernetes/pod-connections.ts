// What a pod gets when it resolves a name or opens a connection.
import { internalsOf } from "../internals";
import { controlPlanesOf } from "../nodes";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { proxySyncOf } from "./kube-proxy";
import { hasLostPath } from "./lost-paths";
import { dropsPodTraffic, isIsolated } from "./pod-network";
import { isActive, isPodReady, nodeNameOf, timestampAt } from "./read-objects";

/** The first address of Talos' default service subnet. */
export const apiServiceAddress = "10.96.0.1";

/** A pod, with the node that runs it. */
export interface Client {
  readonly pod: KubernetesObject;
  readonly node: SimulatedNode;
}

export type Connection = "accepted" | "refused" | "timed out";

const queryCounts = new WeakMap<SimulatedNode, number>();

/** One query through the Service of DNS. kube-proxy picks a ready pod at random, and here they take turns. */
export function resolves(sim: SimulatedCluster, client: Client): boolean {
  const { node } = client;
  if (!reachesServices(sim, client) || hasLostPath(sim, node, "dns")) return false;
  const servers = systemPods(sim).filter(
    (pod) => pod.metadata.labels?.["k8s-app"] === "kube-dns" && isActive(pod) && isPodReady(pod),
  );
  const count = (queryCounts.get(node) ?? 0) + 1;
  queryCounts.set(node, count);
  const server = servers[count % servers.length];
  return server !== undefined && reachesPod(sim, client, server);
}

/** Opens a TCP connection to the Service `kubernetes` or to a pod. No simulated pod listens on the discard port. */
export function connect(
  sim: SimulatedCluster,
  client: Client,
  { address, port }: { readonly address: string; readonly port: number },
): Connection {
  if (address === apiServiceAddress) {
    if (!reachesServices(sim, client)) return "timed out";
    // API servers use their hosts' network.
    const isServed = controlPlanesOf(sim).some(
      ({ isUp, staticPods }) => isUp && staticPods.get("kube-apiserver")?.isReady,
    );
    return isServed ? "accepted" : "refused";
  }
  const target = internalsOf(sim)
    .store.peekAll("Pod")
    .find(({ status }) => (status as { podIP?: string } | undefined)?.podIP === address);
  if (target === undefined || !reachesPod(sim, client, target)) return "timed out";
  return port !== 9 && isPodReady(target) ? "accepted" : "refused";
}

function reachesPod(
  sim: SimulatedCluster,
  { pod, node }: Client,
  target: KubernetesObject,
): boolean {
  const host = sim.nodes.get(nodeNameOf(target) ?? "");
  if (host?.isUp !== true) return false;
  if (isIsolated(sim, pod, "Egress") || isIsolated(sim, target, "Ingress")) return false;
  const isCutOff = (each: SimulatedNode): boolean =>
    dropsPodTraffic(sim, each) || hasLostPath(sim, each, "pod-traffic");
  return host === node || (!isCutOff(node) && !isCutOff(host));
}

function reachesServices(sim: SimulatedCluster, { pod, node }: Client): boolean {
  return (
    !isIsolated(sim, pod, "Egress") && !hasLostPath(sim, node, "services") && !lacksRules(sim, node)
  );
}

/** The rules are in the kernel, so those of an earlier kube-proxy last until the node reboots. */
function lacksRules(sim: SimulatedCluster, { name, lastDownAt, lastUpAt }: SimulatedNode): boolean {
  if (lastDownAt === undefined) return false;
  return systemPods(sim).some(
    (pod) =>
      nodeNameOf(pod) === name &&
      (pod.metadata.creationTimestamp ?? "") <= timestampAt(lastUpAt) &&
      (proxySyncOf(sim, pod)?.failedAt.length ?? 0) > 0,
  );
}

function systemPods(sim: SimulatedCluster): readonly KubernetesObject[] {
  return internalsOf(sim).store.peekAll("Pod", "kube-system");
}
