import { internalsOf } from "../cluster/internals";
import { withHeartbeat } from "../cluster/kubernetes/node-objects";
import { requireQuorum } from "../cluster/kubernetes/recording-store";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";
import { type LeaseSetting, leasesFor } from "./kubelet-leases";
import { withNodeClock } from "./node-clocks";

/** Read access to objects, without copying. */
export interface ReadableObjects {
  readonly resourceVersion: number;
  get(kind: string, namespace: string | undefined, name: string): KubernetesObject | undefined;
  list(kind: string, namespace?: string): readonly KubernetesObject[];
}

/** The stored objects and those that are computed on demand. @throws ClusterError while etcd is unavailable. */
export function readableObjects(setting: LeaseSetting): ReadableObjects {
  const { store } = internalsOf(setting.sim);
  requireQuorum(setting.sim);
  const asRead = (object: KubernetesObject): KubernetesObject =>
    withNodeClock(
      setting.sim,
      object.kind === "Node" ? withHeartbeat(setting.sim, object) : object,
    );
  return {
    resourceVersion: store.resourceVersion,
    get: (kind, within, name) => {
      const stored = store.peek(kind, within, name);
      if (stored === undefined)
        return computedObjects(setting, kind, within).find(
          ({ metadata }) => metadata.name === name,
        );
      return asRead(stored);
    },
    list: (kind, within) => {
      if (kind === "Node") return store.peekAll(kind).map(asRead);
      if (kind === "Pod") return store.peekAll(kind, within).map(asRead);
      const computed = computedObjects(setting, kind, within);
      const stored = store.peekAll(kind, within);
      return computed.length === 0 ? stored : [...stored, ...computed];
    },
  };
}

function computedObjects(
  setting: LeaseSetting,
  kind: string,
  within: string | undefined,
): readonly KubernetesObject[] {
  if (kind !== "EndpointSlice") return leasesFor(setting, kind, within);
  return (within ?? "default") === "default" ? [apiServerEndpoints(setting.sim)] : [];
}

/** The EndpointSlice of the Service `kubernetes`: the API servers that serve at this moment. */
function apiServerEndpoints({ nodes }: SimulatedCluster): KubernetesObject {
  const serving = [...nodes.values()].filter(
    ({ isUp, staticPods }) => isUp && staticPods.get("kube-apiserver")?.isReady,
  );
  return {
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { name: "kubernetes", namespace: "default" },
    endpoints: serving.map(({ address }) => ({
      addresses: [address],
      conditions: { ready: true },
    })),
  };
}
