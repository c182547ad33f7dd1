import { isAtLeastMinor } from "../../provider/model/version";
import { proxySyncOf } from "../cluster/kubernetes/kube-proxy";
import { nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";
import type { LeaseSetting } from "./kubelet-leases";
import type { NamedRequest } from "./verbs/write-objects";
import { defectsOfKind } from "../cluster/defects/passive-defects";

/**
 * The response of kube-proxy's port 10256 to a request through `pods/proxy`, or undefined for any other target
 * (Kubernetes: pkg/proxy/healthcheck/proxy_health.go).
 */
export function proxyHealth(
  { sim, calendar }: LeaseSetting,
  request: NamedRequest,
  { pathname }: URL,
): { readonly code: number; readonly body: unknown } | undefined {
  const [port, name = ""] = request.name.split(":").toReversed();
  if (port !== "10256") return undefined;
  const pod = sim.kubernetes.get("Pod", request.namespace, name);
  const sync = pod && proxySyncOf(sim, pod);
  if (pod === undefined || sync === undefined) return undefined;
  if (
    defectsOfKind(sim, "proxy-opens-no-port").some(
      (each) => each.kubernetesVersion === sync.version,
    )
  ) {
    const { address = "" } = sim.nodes.get(nodeNameOf(pod) ?? "") ?? {};
    const message = `error trying to reach service: dial tcp ${address}:${port}: connect: connection refused`;
    return { code: 503, body: { kind: "Status", status: "Failure", message, code: 503 } };
  }
  const endpoint = /\/proxy\/(healthz|livez)$/.exec(pathname)?.[1];
  if (endpoint === undefined) return { code: 404, body: "404 page not found\n" };

  const nodeEligible = endpoint === "healthz" ? isNodeEligible(sim, pod) : undefined;
  const healthy = sync.isHealthy;
  const passes = healthy && nodeEligible !== false;
  const hasFamilies = isAtLeastMinor(sync.version, 33);
  const format = (at: number): string => {
    const time = calendar(at).toISOString();
    return hasFamilies ? time : time.replace("T", " ").replace("Z", " +0000 UTC");
  };
  const currentTime = format(sim.clock.now());
  const lastUpdated = format(sync.updatedAt);
  const status = { IPv4: { lastUpdated, healthy }, IPv6: { lastUpdated, healthy: true } };
  const body = {
    // A passing check always reports the current time.
    lastUpdated: passes ? currentTime : lastUpdated,
    currentTime,
    nodeEligible,
    ...(hasFamilies && { healthy, status }),
  };
  return { code: passes ? 200 : 503, body };
}

function isNodeEligible({ kubernetes }: SimulatedCluster, pod: KubernetesObject): boolean {
  const node = kubernetes.get("Node", undefined, nodeNameOf(pod) ?? "");
  if (node === undefined || node.metadata.deletionTimestamp !== undefined) return false;
  const { taints = [] } = node.spec as { readonly taints?: readonly { readonly key: string }[] };
  return !taints.some(({ key }) => key === "ToBeDeletedByClusterAutoscaler");
}
