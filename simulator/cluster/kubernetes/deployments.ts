import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { countFailedCreations, podCreationFailure } from "./admission";
import { isOrphan } from "./change-index";
import { ownedBy } from "./owners";
import { behaviorOf } from "./pod-behavior";
import {
  freshPodName,
  type PodOptions,
  startPod,
  templateHash,
  templateOf,
  terminatePod,
} from "./pods";
import {
  type Condition,
  isActive,
  isFinished,
  isPodReady,
  nodeNameOf,
  referenceTo,
  controllerOf,
} from "./read-objects";
import { chooseNode } from "./schedule";
import { getOrCreate } from "../../../provider/model/memoize";
import { fieldsOf, listOf } from "../../../provider/model/fields";
import { type LabelSelector, matchesSelector } from "./selectors";

export { ownedBy };

/** Simulates the Deployment and ReplicaSet controllers. */
export function reconcileDeployments(sim: SimulatedCluster): void {
  const { store, changes } = internalsOf(sim);
  for (const deployment of store.peekAll("Deployment")) {
    unlessSettled(sim, { object: deployment, seen: [changes.below(deployment)] }, () => {
      scaleReplicaSets(sim, deployment, ensureReplicaSet(sim, deployment));
      for (const set of replicaSetsOf(sim, deployment)) reconcileReplicaSet(sim, set);
      writeStatus(sim, deployment);
    });
  }
}

function podsOf(sim: SimulatedCluster, set: KubernetesObject): readonly KubernetesObject[] {
  const owned = ownedBy(internalsOf(sim).store.peekAll("Pod", set.metadata.namespace), set);
  return owned.filter((pod) => controllerOf(pod)?.uid === set.metadata.uid);
}

/**
 * A ReplicaSet releases a pod that no longer has its hash, and adopts one that has it and no controller (Kubernetes:
 * pkg/controller/controller_ref_manager.go). Only pods that name it as an owner are considered.
 */
function claimPods(sim: SimulatedCluster, set: KubernetesObject): void {
  const { store } = internalsOf(sim);
  const hash = set.metadata.labels?.["pod-template-hash"];
  for (const pod of ownedBy(store.peekAll("Pod", set.metadata.namespace), set)) {
    const matches = pod.metadata.labels?.["pod-template-hash"] === hash;
    if (!isActive(pod)) continue;
    const isControlled = controllerOf(pod) !== undefined;
    if (!matches && !isControlled && isSelectedByDaemonSet(sim, pod)) terminatePod(sim, pod);
    if (matches === isControlled) continue;
    const ownerReferences = matches ? [referenceTo(set)] : [];
    store.write({ ...pod, metadata: { ...pod.metadata, ownerReferences } });
  }
}

/** A DaemonSet adopts a matching pod that has no controller, and then deletes it as surplus or outdated. */
function isSelectedByDaemonSet(sim: SimulatedCluster, { metadata }: KubernetesObject): boolean {
  const sets = internalsOf(sim).store.peekAll("DaemonSet", metadata.namespace);
  return sets.some(({ spec }) => {
    const { selector } = spec as { selector?: LabelSelector };
    return selector !== undefined && matchesSelector(selector, metadata.labels ?? {});
  });
}

function replicaSetsOf(
  sim: SimulatedCluster,
  deployment: KubernetesObject,
): readonly KubernetesObject[] {
  const { store } = internalsOf(sim);
  return ownedBy(store.peekAll("ReplicaSet", deployment.metadata.namespace), deployment);
}

/** The active pods of a StatefulSet or a ReplicaSet, or of all ReplicaSets of a Deployment. */
export function activePodsOf(
  sim: SimulatedCluster,
  workload: KubernetesObject,
): KubernetesObject[] {
  const sets = workload.kind === "Deployment" ? replicaSetsOf(sim, workload) : [workload];
  const active: KubernetesObject[] = [];
  for (const set of sets) for (const pod of podsOf(sim, set)) if (isActive(pod)) active.push(pod);
  return active;
}

function readyCount(sim: SimulatedCluster, workload: KubernetesObject): number {
  return activePodsOf(sim, workload).filter(isPodReady).length;
}

interface DeploymentSpec {
  readonly replicas?: number;
  readonly minReadySeconds?: number;
  readonly selector?: unknown;
  readonly strategy?: {
    readonly type?: "Recreate" | "RollingUpdate";
    readonly rollingUpdate?: {
      readonly maxSurge?: number | string;
      readonly maxUnavailable?: number | string;
    };
  };
}

export function replicasOf(workload: KubernetesObject): number {
  return (workload.spec as DeploymentSpec | undefined)?.replicas ?? 1;
}

/** Resolves an integer or a percentage of `total`. */
export function scaledValue(value: number | string, total: number, round = Math.ceil): number {
  if (typeof value === "number") return value;
  const number = Number.parseInt(value, 10);
  return value.endsWith("%") ? round((number * total) / 100) : number;
}

function limitsOf(deployment: KubernetesObject): { surge: number; unavailable: number } {
  const { strategy } = (deployment.spec ?? {}) as DeploymentSpec;
  if (strategy?.type === "Recreate") return { surge: 0, unavailable: 0 };
  const { maxSurge = "25%", maxUnavailable = "25%" } = strategy?.rollingUpdate ?? {};
  const surge = scaledValue(maxSurge, replicasOf(deployment));
  const unavailable = scaledValue(maxUnavailable, replicasOf(deployment), Math.floor);
  return { surge, unavailable: surge === 0 ? Math.max(1, unavailable) : unavailable };
}

const revisionAnnotation = "deployment.kubernetes.io/revision";

function revisionOf({ metadata }: KubernetesObject): number {
  return Number(metadata.annotations?.[revisionAnnotation] ?? 0);
}

function withRevision(object: KubernetesObject, revision: number): KubernetesObject {
  const annotations = { ...object.metadata.annotations, [revisionAnnotation]: String(revision) };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

/** A template that returns keeps its ReplicaSet, with a new revision (Kubernetes: pkg/controller/deployment/sync.go). */
function ensureReplicaSet(sim: SimulatedCluster, deployment: KubernetesObject): KubernetesObject {
  const { store } = internalsOf(sim);
  const { name, namespace } = deployment.metadata;
  const hash = templateHash(deployment);
  const existing = store.peek("ReplicaSet", namespace, `${name}-${hash}`);
  const newest = Math.max(0, ...replicaSetsOf(sim, deployment).map(revisionOf));
  const revision = newest + 1;
  if (existing !== undefined)
    return revisionOf(existing) < newest ? store.write(withRevision(existing, revision)) : existing;
  const { metadata, spec } = templateOf(deployment);
  const labels = { ...metadata?.labels, "pod-template-hash": hash };
  return store.create({
    apiVersion: "apps/v1",
    kind: "ReplicaSet",
    metadata: {
      name: `${name}-${hash}`,
      namespace: namespace ?? "default",
      labels,
      annotations: { [revisionAnnotation]: String(revision) },
      ownerReferences: [referenceTo(deployment)],
    },
    spec: {
      replicas: revision === 1 ? replicasOf(deployment) : 0,
      selector: (deployment.spec as DeploymentSpec | undefined)?.selector,
      template: { metadata: { ...metadata, labels }, spec },
    },
  });
}

/** One step of a rollout (Kubernetes: pkg/controller/deployment/rolling.go). */
function scaleReplicaSets(
  sim: SimulatedCluster,
  deployment: KubernetesObject,
  current: KubernetesObject,
): void {
  const scale = (set: KubernetesObject, replicas: number): void => {
    if (replicas === replicasOf(set)) return;
    internalsOf(sim).store.write({ ...set, spec: { ...(set.spec as object), replicas } });
  };
  const wanted = replicasOf(deployment);
  const old = replicaSetsOf(sim, deployment).filter(
    ({ metadata }) => metadata.uid !== current.metadata.uid,
  );
  if ((deployment.spec as DeploymentSpec | undefined)?.strategy?.type === "Recreate") {
    for (const set of old) scale(set, 0);
    if (old.flatMap((set) => podsOf(sim, set)).every(isFinished)) scale(current, wanted);
    return;
  }
  const { surge, unavailable } = limitsOf(deployment);
  const oldReplicas = old.reduce((sum, set) => sum + replicasOf(set), 0);
  scale(current, Math.min(wanted, Math.max(replicasOf(current), wanted + surge - oldReplicas)));
  // Old replicas that are not ready are removed first, since that costs no availability.
  let removable = oldReplicas + readyCount(sim, current) - (wanted - unavailable);
  let surplus = readyCount(sim, deployment) - (wanted - unavailable);
  for (const set of old) {
    const ready = Math.min(readyCount(sim, set), replicasOf(set));
    const unhealthy = Math.max(0, Math.min(removable, replicasOf(set) - ready));
    const healthy = Math.max(0, Math.min(surplus, ready));
    removable -= unhealthy + healthy;
    surplus -= healthy;
    scale(set, replicasOf(set) - unhealthy - healthy);
  }
}

function reconcileReplicaSet(sim: SimulatedCluster, set: KubernetesObject): void {
  claimPods(sim, set);
  const wanted = replicasOf(set);
  const isShort = (): boolean => activePodsOf(sim, set).length < wanted;
  const failure = isShort() ? podCreationFailure(sim, set) : undefined;
  while (failure === undefined && isShort())
    startReplica(sim, set, chooseNode(sim, set, activePodsOf(sim, set)));
  const worth = (pod: KubernetesObject): number =>
    Number(isPodReady(pod)) + Number(nodeNameOf(pod) !== undefined);
  const ranked = activePodsOf(sim, set).sort((left, right) => worth(right) - worth(left));
  for (const pod of ranked.slice(wanted)) terminatePod(sim, pod);
  const condition = { type: "ReplicaFailure", status: "True", reason: "FailedCreate" };
  const status = {
    replicas: activePodsOf(sim, set).length,
    readyReplicas: readyCount(sim, set),
    ...(failure === undefined ? {} : { conditions: [{ ...condition, message: failure }] }),
  };
  internalsOf(sim).store.write({ ...set, status });
}

function startReplica(
  sim: SimulatedCluster,
  set: KubernetesObject,
  node: PodOptions["node"],
): void {
  const { namespace = "default", name: prefix } = set.metadata;
  const name = freshPodName(sim, { namespace, prefix });
  const template = templateOf(set);
  startPod(sim, { namespace, name, labels: {}, owner: referenceTo(set), template, node });
}

function writeStatus(sim: SimulatedCluster, deployment: KubernetesObject): void {
  const replicas = activePodsOf(sim, deployment).length;
  const current = ensureReplicaSet(sim, deployment);
  const updated = activePodsOf(sim, current).length;
  const ready = readyCount(sim, deployment);
  const wanted = replicasOf(deployment);
  const isAvailable = ready >= wanted - limitsOf(deployment).unavailable;
  const status = {
    observedGeneration: deployment.metadata.generation ?? 1,
    replicas,
    updatedReplicas: updated,
    readyReplicas: ready,
    availableReplicas: availableCount(sim, deployment),
    ...(ready < wanted ? { unavailableReplicas: wanted - ready } : {}),
    conditions: [
      { type: "Available", status: isAvailable ? "True" : "False" },
      progressOf(deployment, { isUpdated: updated === replicas, isReady: ready === wanted }),
      // The only condition of a ReplicaSet is ReplicaFailure, which its Deployment repeats.
      ...replicaSetsOf(sim, deployment).flatMap((set) =>
        listOf(fieldsOf(set.status)["conditions"]),
      ),
    ],
  };
  internalsOf(sim).store.write({ ...withRevision(deployment, revisionOf(current)), status });
}

/** By cluster and pod UID: whether a ready pod has been ready for `minReadySeconds`. */
const availability = new WeakMap<SimulatedCluster, Map<string | undefined, boolean>>();

function availableCount(sim: SimulatedCluster, deployment: KubernetesObject): number {
  const { minReadySeconds = 0 } = (deployment.spec ?? {}) as DeploymentSpec;
  const ready = activePodsOf(sim, deployment).filter(isPodReady);
  if (minReadySeconds === 0) return ready.length;
  const { store, isInitializing } = internalsOf(sim);
  const known = getOrCreate(availability, sim, () => new Map<string | undefined, boolean>());
  for (const { metadata } of ready.filter((pod) => !known.has(pod.metadata.uid))) {
    known.set(metadata.uid, isInitializing);
    sim.clock.after(minReadySeconds * 1_000, () => {
      known.set(metadata.uid, true);
      const current = store.peek("Deployment", metadata.namespace, deployment.metadata.name);
      if (current !== undefined) writeStatus(sim, current);
    });
  }
  return ready.filter(({ metadata }) => known.get(metadata.uid)).length;
}

/** A finished rollout stays finished when pods are lost later. One that cannot finish has passed its deadline. */
function progressOf(
  deployment: KubernetesObject,
  { isUpdated, isReady }: { readonly isUpdated: boolean; readonly isReady: boolean },
): Condition {
  const type = "Progressing";
  const complete = "NewReplicaSetAvailable";
  const { conditions = [] } = (deployment.status ?? {}) as { conditions?: Condition[] };
  if (isUpdated && (isReady || conditions.some(({ reason }) => reason === complete)))
    return { type, status: "True", reason: complete };
  return behaviorOf(templateOf(deployment)).isNeverReady === true
    ? { type, status: "False", reason: "ProgressDeadlineExceeded" }
    : { type, status: "True", reason: "ReplicaSetUpdated" };
}

/** Creates a Deployment whose first pod is on the given node. */
export function placeDeployment(
  sim: SimulatedCluster,
  wanted: KubernetesObject,
  node: PodOptions["node"],
): void {
  placeReplicas(sim, internalsOf(sim).store.create(wanted), [node]);
}

/** Starts a pod of a Deployment on each of the nodes. The scheduler places one without a node. */
export function placeReplicas(
  sim: SimulatedCluster,
  deployment: KubernetesObject,
  nodes: readonly PodOptions["node"][],
): void {
  const set = ensureReplicaSet(sim, deployment);
  for (const node of nodes) startReplica(sim, set, node);
}

/** Simulates the garbage collector: deletes the dependents of deleted DaemonSets and Deployments. */
export function reconcileOrphans(sim: SimulatedCluster): void {
  const { store } = internalsOf(sim);
  for (const each of [...store.peekAll("ReplicaSet"), ...store.peekAll("ControllerRevision")])
    if (isOrphan(store, each)) store.delete(each.kind, each.metadata.namespace, each.metadata.name);
  for (const pod of store.peekAll("Pod")) if (isOrphan(store, pod)) terminatePod(sim, pod);
}

/** The inputs of a controller's last no-op pass, keyed by its object. A write replaces the object. */
const settled = new WeakMap<object, readonly unknown[]>();

/** Runs a controller for an object, unless its last pass had the same inputs and wrote nothing. */
export function unlessSettled(
  sim: SimulatedCluster,
  { object, seen }: { readonly object: object; readonly seen: readonly unknown[] },
  work: () => void,
): void {
  const before = settled.get(object);
  if (before !== undefined && isSameList(before, seen)) return;
  const { store } = internalsOf(sim);
  const revision = store.resourceVersion;
  const failures = countFailedCreations(sim);
  work();
  // A controller whose pods admission rejects writes nothing either, and must try again.
  if (store.resourceVersion === revision && countFailedCreations(sim) === failures)
    settled.set(object, seen);
  else settled.delete(object);
}

function isSameList(left: readonly unknown[], right: readonly unknown[]): boolean {
  if (left.length !== right.length) return false;
  for (let index = 0; index < left.length; index += 1)
    if (left[index] !== right[index]) return false;
  return true;
}
