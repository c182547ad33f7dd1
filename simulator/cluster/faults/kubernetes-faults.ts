import semver from "semver";
import { imageVersion } from "../compatibility";
import type { FaultOf } from "../fault";
import { internalsOf, requestReconcile } from "../internals";
import { configurationOf } from "../machine-configuration/read";
import type { KubernetesObject } from "../object-store";
import { notifyListeners } from "../record";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { ClusterError } from "../cluster-error";
import {
  armedAnywhere,
  armedOn,
  drawNode,
  type FaultEntry,
  nodeFault,
  oneOf,
  countFired,
  plainFault,
  triggerFaultOn,
  triggerFault,
} from "./armed";

/** Faults of kubelets, the Kubernetes API and pods. */
export const kubernetesFaults: readonly FaultEntry[] = [
  // A network plugin that is not ready keeps the Node NotReady (Kubernetes: pkg/kubelet/nodestatus/setters.go).
  nodeFault("kubelet-not-ready", "kubelet runs but its Node is not Ready", {
    arm: (sim, { node }) => {
      notifyListeners(sim, { kind: "node", node });
      return () => {
        notifyListeners(sim, { kind: "node", node });
      };
    },
  }),
  // A mirror that serves a different kubelet under the same name. The Node reports the version of the binary.
  {
    kind: "kubelet-other-version",
    title: "kubelet starts with a different version",
    draw: (random, sim) => {
      const node = drawNode(random, sim);
      if (node === undefined) return undefined;
      const { major, minor, patch } =
        semver.parse(sim.options.kubernetesVersion) ?? new semver.SemVer("1.30.0");
      const version = `${String(major)}.${String(minor)}.${String(patch + 1 + random.integer(3))}`;
      return { kind: "kubelet-other-version", node, version };
    },
    arm: (sim, fault) => () => {
      restoreKubelet(sim, fault);
    },
  },
  // The load balancer in front of the API servers is down.
  plainFault("kubernetes-api-away", "The Kubernetes API is unreachable"),
  // API Priority and Fairness rejects requests that wait too long (Kubernetes: apiserver/pkg/util/flowcontrol).
  {
    kind: "kubernetes-api-overloaded",
    title: "The API server responds with 429 to some requests",
    draw: (random) => ({ kind: "kubernetes-api-overloaded", oneOf: 1 + random.integer(5) }),
  },
  // An etcd with a slow disk makes every call slow.
  {
    kind: "kubernetes-api-slow",
    title: "The Kubernetes API is slow",
    draw: (random) => ({ kind: "kubernetes-api-slow", ms: 250 * (1 + random.integer(40)) }),
  },
  // A proxy that closes or drops long connections, or an API server whose cache no longer follows etcd.
  {
    kind: "kubernetes-watch-fails",
    title: "Watches of the Kubernetes API fail",
    draw: (random) => ({
      kind: "kubernetes-watch-fails",
      how: oneOf(random, ["broken", "silent", "stale", "expired"] as const) ?? "broken",
    }),
  },
  // Another client constantly updates the Node (Kubernetes: 409, "the object has been modified").
  nodeFault("patch-conflicts", "Patches of a Node fail with conflicts"),
  // An admission webhook that denies evictions (Kubernetes: pkg/registry/core/pod/storage/eviction.go).
  nodeFault("eviction-refused", "Every eviction from the node is rejected"),
  // A finalizer whose controller is gone leaves the pod Terminating.
  nodeFault("pod-stuck-terminating", "A deleted pod keeps a finalizer", {
    arm: (sim) => () => {
      releasePods(sim);
    },
  }),
];

function restoreKubelet(
  sim: SimulatedCluster,
  { node: name }: FaultOf<"kubelet-other-version">,
): void {
  const node = sim.nodes.get(name);
  if (node?.kubelet.isReporting !== true) return;
  node.kubelet.image = configurationOf(node).kubeletImage ?? node.kubelet.image;
  internalsOf(sim).reconcile();
  notifyListeners(sim, { kind: "node", node: name });
}

const finalizer = "sandbox.example.org/never-removed";

function releasePods(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  for (const pod of store.peekAll("Pod").filter(isStuck)) {
    const finalizers = pod.metadata.finalizers?.filter((one) => one !== finalizer);
    store.update({ ...pod, metadata: { ...pod.metadata, finalizers } });
  }
  requestReconcile(sim);
}

/** The image that the node's kubelet actually starts. */
export function startedKubeletImage(
  sim: SimulatedCluster,
  node: SimulatedNode,
  image: string,
): string {
  const fault = armedOn(sim, "kubelet-other-version", node.name);
  if (fault === undefined || imageVersion(image) === fault.version) return image;
  countFired(sim, fault);
  return image.replace(/:v[^:]+$/, `:v${fault.version}`);
}

/** Called for client requests. @throws ClusterError `unavailable` while the fault is armed. */
export function requireApiServer(sim: SimulatedCluster): void {
  if (triggerFault(sim, "kubernetes-api-away") !== undefined)
    throw new ClusterError("unavailable", "the Kubernetes API does not answer");
}

/**
 * Rejects client requests at random. Call it once per request.
 *
 * @throws ClusterError `too-many-requests` for one in `oneOf` requests while the fault is armed.
 */
export function requireCapacity(sim: SimulatedCluster): void {
  const fault = armedAnywhere(sim, "kubernetes-api-overloaded");
  if (fault === undefined || sim.random.integer(fault.oneOf) !== 0) return;
  countFired(sim, fault);
  throw new ClusterError("too-many-requests", "Too many requests, please try again later.");
}

/** The extra latency of a request, in milliseconds. Call it once per request. */
export function kubernetesDelay(sim: SimulatedCluster): number {
  return triggerFault(sim, "kubernetes-api-slow")?.ms ?? 0;
}

/** How a watch fails. Call it for each line that it is about to deliver. */
export function watchFailure(
  sim: SimulatedCluster,
): FaultOf<"kubernetes-watch-fails">["how"] | undefined {
  return triggerFault(sim, "kubernetes-watch-fails")?.how;
}

/** Called for Node updates. @throws ClusterError `conflict` while the fault is armed on the node. */
export function requireNoConflict(sim: SimulatedCluster, node: string): void {
  if (triggerFaultOn(sim, "patch-conflicts", node) === undefined) return;
  throw new ClusterError(
    "conflict",
    `Operation cannot be fulfilled on nodes "${node}": the object has been modified; please apply your changes to the latest version and try again`,
  );
}

/** The API's error message for an eviction from this node, if the fault is armed on it. */
export function evictionRejection(
  sim: SimulatedCluster,
  node: string | undefined,
): string | undefined {
  if (node === undefined || triggerFaultOn(sim, "eviction-refused", node) === undefined)
    return undefined;
  return "Cannot evict pod as it would violate the pod's disruption budget.";
}

/** Adds the finalizer to a pod that is being deleted, if the fault is armed on its node. */
export function addStuckFinalizer(
  sim: SimulatedCluster,
  pod: KubernetesObject,
  node: string | undefined,
): void {
  if (node === undefined || triggerFaultOn(sim, "pod-stuck-terminating", node) === undefined)
    return;
  pod.metadata.finalizers = [...(pod.metadata.finalizers ?? []), finalizer];
}

/** Whether the fault's finalizer blocks the pod's deletion. */
export function isStuck({ metadata }: KubernetesObject): boolean {
  return metadata.finalizers?.includes(finalizer) === true;
}
