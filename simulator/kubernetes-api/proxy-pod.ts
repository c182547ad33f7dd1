import { dropsPodTraffic, isIsolated } from "../cluster/kubernetes/pod-network";
import { isPodReady, nodeNameOf, usesHostNetwork } from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { ApiError } from "./api-error";
import { type NamedRequest, readObject } from "./verbs/write-objects";

/** Serves `pods/<scheme>:<name>:<port>/proxy` on this node's API server, by default the first one. @throws ApiError. */
export function proxyPod(
  sim: SimulatedCluster,
  request: NamedRequest,
  server: SimulatedNode | undefined = firstApiServer(sim),
): string {
  const parts = request.name.split(":");
  const name = (parts.length === 3 ? parts[1] : parts[0]) ?? "";
  const pod = readObject(sim.kubernetes, { ...request, name, subresource: undefined });
  const isReached = server !== undefined && isReachable(sim, pod, server);
  // No simulated pod listens on the discard port.
  if (isReached && parts.at(-1) !== "9") return "ok";
  throw new ApiError(
    { code: 503, reason: "ServiceUnavailable" },
    `error trying to reach service: dial tcp: ${isReached ? "connect: connection refused" : "i/o timeout"}`,
  );
}

function firstApiServer({ nodes }: SimulatedCluster): SimulatedNode | undefined {
  return [...nodes.values()].find(
    ({ isUp, staticPods }) => isUp && staticPods.get("kube-apiserver")?.isReady,
  );
}

/** As in Kubernetes, a pod's own node is exempt from its NetworkPolicies. */
function isReachable(sim: SimulatedCluster, pod: KubernetesObject, from: SimulatedNode): boolean {
  const host = sim.nodes.get(nodeNameOf(pod) ?? "");
  if (host?.isUp !== true || !isPodReady(pod)) return false;
  if (host === from || usesHostNetwork(pod)) return true;
  return (
    !isIsolated(sim, pod, "Ingress") && !dropsPodTraffic(sim, host) && !dropsPodTraffic(sim, from)
  );
}
