import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster, SimulatedNode } from "../types";
import { podCreationFailure } from "./admission";
import { ownedBy, unlessSettled } from "./deployments";
import {
  freshPodName,
  type PodTemplate,
  startPod,
  templateHash,
  templateOf,
  terminatePod,
} from "./pods";
import { isFinished, isPodReady, isTerminating, nodeNameOf, referenceTo } from "./read-objects";
import { chooseNode, placementMismatch } from "./schedule";
import { recordRevision } from "./controller-revisions";

/** Simulates the DaemonSet controller: one pod per node, updated one at a time. */
export function reconcileDaemonSets(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  for (const set of store.peekAll("DaemonSet")) {
    const seen = [...podsOf(sim, set), ...eligibleNodes(sim, set)];
    unlessSettled(sim, { object: set, seen }, () => {
      recordRevision(sim, set);
      createMissing(sim, set);
      replaceOutdated(sim, set);
      store.write(withStatus(sim, set));
    });
  }
}

function podsOf(sim: SimulatedCluster, set: KubernetesObject): readonly KubernetesObject[] {
  return ownedBy(internalsOf(sim).store.peekAll("Pod", set.metadata.namespace), set);
}

function eligibleNodes(sim: SimulatedCluster, set: KubernetesObject): SimulatedNode[] {
  const { store } = internalsOf(sim);
  return [...sim.nodes.values()].filter(({ name }) => {
    const object = store.peek("Node", undefined, name);
    return object !== undefined && placementMismatch(templateOf(set).spec, object) === undefined;
  });
}

function createMissing(sim: SimulatedCluster, set: KubernetesObject): void {
  const pods = podsOf(sim, set);
  const namespace = set.metadata.namespace ?? "default";
  for (const node of eligibleNodes(sim, set)) {
    if (pods.some((pod) => nodeNameOf(pod) === node.name)) continue;
    if (podCreationFailure(sim, set) !== undefined) return;
    startPod(sim, {
      namespace,
      name: freshPodName(sim, { namespace, prefix: set.metadata.name }),
      labels: { "controller-revision-hash": templateHash(set) },
      owner: {
        apiVersion: "apps/v1",
        kind: "DaemonSet",
        name: set.metadata.name,
        uid: set.metadata.uid ?? "",
      },
      template: templateOf(set),
      node,
    });
  }
}

/**
 * Outdated pods that are unavailable are all replaced at once. With a maxUnavailable of 1, any other is replaced only
 * while all pods are ready (Kubernetes: pkg/controller/daemon/update.go).
 */
function replaceOutdated(sim: SimulatedCluster, set: KubernetesObject): void {
  const { updateStrategy } = set.spec as { readonly updateStrategy?: { readonly type?: string } };
  if (updateStrategy?.type === "OnDelete") return;
  const pods = podsOf(sim, set);
  const outdated = pods.filter((pod) => !isUpdated(set, pod) && !isTerminating(pod));
  const areAllAvailable = pods.every((pod) => isPodReady(pod) && !isTerminating(pod));
  const next = areAllAvailable ? outdated.slice(0, 1) : outdated.filter((pod) => !isPodReady(pod));
  for (const pod of next) terminatePod(sim, pod);
}

function isUpdated(set: KubernetesObject, pod: KubernetesObject): boolean {
  return pod.metadata.labels?.["controller-revision-hash"] === templateHash(set);
}

function withStatus(sim: SimulatedCluster, set: KubernetesObject): KubernetesObject {
  const pods = podsOf(sim, set);
  const live = pods.filter((pod) => !isTerminating(pod));
  const desired = eligibleNodes(sim, set).length;
  const ready = live.filter(isPodReady).length;
  const status = {
    currentNumberScheduled: live.length,
    desiredNumberScheduled: desired,
    numberAvailable: ready,
    numberMisscheduled: 0,
    numberReady: ready,
    observedGeneration: set.metadata.generation ?? 1,
    updatedNumberScheduled: live.filter((pod) => isUpdated(set, pod)).length,
    ...(ready < desired ? { numberUnavailable: desired - ready } : {}),
  };
  return { ...set, status };
}

/**
 * Simulates the StatefulSet controller with `podManagementPolicy: Parallel`. A pod is recreated only after its
 * predecessor is removed, and a terminating pod still counts as ready (Kubernetes:
 * pkg/controller/statefulset/stateful_set_control.go). A new template reaches a pod only when that is deleted.
 */
export function reconcileStatefulSets(sim: SimulatedCluster): void {
  const { store, changes } = internalsOf(sim);
  for (const set of store.peekAll("StatefulSet"))
    unlessSettled(sim, { object: set, seen: [changes.within(set.metadata.namespace)] }, () => {
      const { replicas = 1 } = (set.spec ?? {}) as { replicas?: number };
      for (let ordinal = 0; ordinal < replicas; ordinal += 1) ensurePod(sim, set, { ordinal });
      writeStatus(sim, set);
    });
}

/** Starts the pods of a StatefulSet on these nodes, by ordinal. The scheduler places one without a node. */
export function placeOrdinals(
  sim: SimulatedCluster,
  set: KubernetesObject,
  nodes: readonly (SimulatedNode | undefined)[],
): void {
  for (const [ordinal, node] of nodes.entries()) ensurePod(sim, set, { ordinal, node });
}

function ensurePod(
  sim: SimulatedCluster,
  set: KubernetesObject,
  { ordinal, node }: { readonly ordinal: number; readonly node?: SimulatedNode | undefined },
): void {
  const { namespace = "default" } = set.metadata;
  const name = `${set.metadata.name}-${String(ordinal)}`;
  const existing = internalsOf(sim).store.peek("Pod", namespace, name);
  if (existing !== undefined && isFinished(existing)) terminatePod(sim, existing);
  if (existing !== undefined || podCreationFailure(sim, set) !== undefined) return;
  const template = withClaims(sim, set, name);
  startPod(sim, {
    namespace,
    name,
    labels: {
      "apps.kubernetes.io/pod-index": String(ordinal),
      "controller-revision-hash": templateHash(set),
      "statefulset.kubernetes.io/pod-name": name,
    },
    owner: referenceTo(set),
    template,
    node: node ?? chooseNode(sim, { ...set, spec: { template } }, podsOf(sim, set)),
  });
}

/** The template of one replica with its own claims, which are created if missing and outlive the pod. */
function withClaims(sim: SimulatedCluster, set: KubernetesObject, pod: string): PodTemplate {
  const { store } = internalsOf(sim);
  const { namespace = "default" } = set.metadata;
  const template = templateOf(set);
  const { volumeClaimTemplates } = set.spec as {
    volumeClaimTemplates?: readonly Pick<KubernetesObject, "metadata" | "spec">[];
  };
  if (volumeClaimTemplates === undefined) return template;
  const volumes = volumeClaimTemplates.map(({ metadata, spec }) => {
    const claimName = `${metadata.name}-${pod}`;
    const kind = "PersistentVolumeClaim";
    if (store.peek(kind, namespace, claimName) === undefined)
      store.create({
        apiVersion: "v1",
        kind,
        metadata: { name: claimName, namespace },
        spec,
        status: { phase: "Pending" },
      });
    return { name: metadata.name, persistentVolumeClaim: { claimName } };
  });
  const others = (template.spec?.volumes ?? []) as readonly object[];
  return { ...template, spec: { ...template.spec, volumes: [...volumes, ...others] } };
}

function writeStatus(sim: SimulatedCluster, set: KubernetesObject): void {
  const pods = podsOf(sim, set);
  const ready = pods.filter(isPodReady).length;
  const outdated = pods.find((pod) => !isUpdated(set, pod));
  const status = {
    observedGeneration: set.metadata.generation ?? 1,
    replicas: pods.length,
    readyReplicas: ready,
    availableReplicas: ready,
    updateRevision: templateHash(set),
    currentRevision: outdated?.metadata.labels?.["controller-revision-hash"] ?? templateHash(set),
  };
  internalsOf(sim).store.write({ ...set, status });
}
