import { isAtLeastMinor } from "../../../provider/model/version";
import { imageVersion } from "../compatibility";
import { defectsOfKind } from "../defects/passive-defects";
import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import {
  imagesOf,
  isActive,
  isPodReady,
  nodeNameOf,
  runningSince,
  usesHostNetwork,
} from "./read-objects";

/** The default `syncPeriod`, after which a failed sync is retried. */
const retryMs = 30_000;
/** Twice the sync period (Kubernetes: cmd/kube-proxy/app/server.go). */
const healthTimeoutMs = 2 * retryMs;

/** What a running kube-proxy knows about its rules. Times are those of the cluster's clock. */
export interface ProxySync {
  readonly version: string;
  /** The start counts as an update, even if no sync ever succeeds (pkg/proxy/nftables/proxier.go, SyncLoop). */
  readonly updatedAt: number;
  /** Endpoints have changed since the rules were last written. */
  readonly isStale: boolean;
  /** No change has waited for longer than the timeout (pkg/proxy/healthcheck/proxy_health.go). */
  readonly isHealthy: boolean;
  readonly failedAt: readonly number[];
}

const endpointChanges = new WeakMap<SimulatedCluster, number[]>();

/** Records from now on when endpoints change. Every ready pod on the pod network counts as an endpoint. */
export function trackEndpoints(sim: SimulatedCluster): void {
  if (endpointChanges.has(sim)) return;
  const { store } = internalsOf(sim);
  const changes: number[] = [];
  const serving = store.peekAll("Pod").filter(isEndpoint);
  const endpoints = new Set(serving.map(({ metadata }) => metadata.uid));
  endpointChanges.set(sim, changes);
  store.onChange((kind, { type, object }) => {
    if (kind !== "Pod") return;
    const before = endpoints.size;
    if (type !== "DELETED" && isEndpoint(object)) endpoints.add(object.metadata.uid);
    else endpoints.delete(object.metadata.uid);
    if (endpoints.size !== before) changes.push(sim.clock.now());
  });
}

function isEndpoint(pod: KubernetesObject): boolean {
  return isActive(pod) && isPodReady(pod) && !usesHostNetwork(pod);
}

/** Undefined unless the pod is a running kube-proxy. */
export function proxySyncOf(sim: SimulatedCluster, pod: KubernetesObject): ProxySync | undefined {
  if (pod.metadata.labels?.["k8s-app"] !== "kube-proxy") return undefined;
  const startedAt = runningSince(pod);
  const version = imageVersion(imagesOf(pod)[0] ?? "");
  if (startedAt === undefined || version === undefined) return undefined;
  const changes = (endpointChanges.get(sim) ?? []).filter((at) => at > startedAt);
  const host = sim.nodes.get(nodeNameOf(pod) ?? "")?.running.talosVersion;
  const isDefective = defectsOfKind(sim, "proxy-cannot-sync").some(
    ({ kubernetesVersion = version, talosVersion = host }) =>
      kubernetesVersion === version && talosVersion === host,
  );
  if (!isDefective) {
    const updatedAt = changes.at(-1) ?? startedAt;
    return { version, updatedAt, isStale: false, isHealthy: true, failedAt: [] };
  }
  const now = sim.clock.now();
  const [queuedAt = Infinity] = changes;
  // From 1.34, only the runner retries, and the first sync is not called by the runner.
  const firstRetry = isAtLeastMinor(version, 34) ? queuedAt : startedAt + retryMs;
  const failedAt = [startedAt];
  for (let at = firstRetry; at <= now; at += retryMs) failedAt.push(at);
  const isHealthy = now - queuedAt < healthTimeoutMs;
  return { version, updatedAt: startedAt, isStale: changes.length > 0, isHealthy, failedAt };
}
