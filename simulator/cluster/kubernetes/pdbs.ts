import { evictionRejection } from "../faults/kubernetes-faults";
import { internalsOf } from "../internals";
import { isJsonObject } from "../json";
import type { KubernetesObject } from "../object-store";
import { recordMutation } from "../record";
import type { SimulatedCluster } from "../types";
import { ClusterError } from "../cluster-error";
import { requireAdmission } from "./admission";
import { replicasOf, scaledValue, unlessSettled } from "./deployments";
import { terminatePod } from "./pods";
import {
  type Condition,
  controllerOf,
  isFinished,
  isPodReady,
  isTerminating,
  nodeNameOf,
  type OwnerReference,
  phaseOf,
  withCondition,
} from "./read-objects";
import { requireQuorum } from "./recording-store";
import { type LabelSelector, matchesSelector } from "./selectors";

/** Keeps the status of every PodDisruptionBudget current (Kubernetes: pkg/controller/disruption/disruption.go). */
export function reconcilePdbs(sim: SimulatedCluster): void {
  const { store, changes } = internalsOf(sim);
  const definitions = store.peekAll("CustomResourceDefinition");
  for (const pdb of store.peekAll("PodDisruptionBudget")) {
    const seen = [changes.within(pdb.metadata.namespace), definitions];
    unlessSettled(sim, { object: pdb, seen }, () => {
      writeStatus(sim, pdb);
    });
  }
}

function writeStatus(sim: SimulatedCluster, pdb: KubernetesObject): void {
  const { syncFailure, ...numbers } = computePdbStatus(sim, pdb);
  const before = (pdb.status ?? {}) as { conditions?: Condition[] };
  const allowed = numbers.disruptionsAllowed > 0;
  const isSynced = syncFailure === undefined;
  const status = {
    ...before,
    ...numbers,
    ...(isSynced ? { observedGeneration: pdb.metadata.generation ?? 1 } : {}),
    conditions: withCondition(sim, before.conditions, {
      type: "DisruptionAllowed",
      status: allowed ? "True" : "False",
      reason: allowed ? "SufficientPods" : "InsufficientPods",
      ...(isSynced ? {} : { reason: "SyncFailed", message: syncFailure }),
    }),
  };
  internalsOf(sim).store.write({ ...pdb, status });
}

/**
 * The first PDB that blocks the pod's eviction. A running pod that is not Ready can be evicted if the PDB has enough
 * healthy pods, or if its policy is AlwaysAllow (Kubernetes: pkg/registry/core/pod/storage/eviction.go).
 */
export function blockingPdb(
  sim: SimulatedCluster,
  pod: KubernetesObject,
): KubernetesObject | undefined {
  if (canIgnorePdb(pod)) return undefined;
  const isReady = isPodReady(pod);
  return internalsOf(sim)
    .store.peekAll("PodDisruptionBudget", pod.metadata.namespace)
    .filter((pdb) => covers(pdb, pod))
    .filter((pdb) => isReady || !allowsUnhealthyEviction(sim, pdb))
    .find((pdb) => computePdbStatus(sim, pdb).disruptionsAllowed === 0);
}

/** PDBs do not apply to pending, finished or terminating pods (Kubernetes: eviction.go, canIgnorePDB). */
function canIgnorePdb(pod: KubernetesObject): boolean {
  return phaseOf(pod) === "Pending" || isFinished(pod) || isTerminating(pod);
}

interface PdbSpec {
  readonly selector?: LabelSelector;
  readonly minAvailable?: number | string;
  readonly maxUnavailable?: number | string;
  readonly unhealthyPodEvictionPolicy?: "IfHealthyBudget" | "AlwaysAllow";
}

function covers(pdb: KubernetesObject, pod: KubernetesObject): boolean {
  const { selector } = (pdb.spec ?? {}) as PdbSpec;
  return selector !== undefined && matchesSelector(selector, pod.metadata.labels ?? {});
}

function allowsUnhealthyEviction(sim: SimulatedCluster, pdb: KubernetesObject): boolean {
  const { unhealthyPodEvictionPolicy } = (pdb.spec ?? {}) as PdbSpec;
  if (unhealthyPodEvictionPolicy === "AlwaysAllow") return true;
  const { currentHealthy, desiredHealthy } = computePdbStatus(sim, pdb);
  return desiredHealthy > 0 && currentHealthy >= desiredHealthy;
}

/** The computed status of a PDB. */
interface PdbStatus {
  readonly expectedPods: number;
  readonly currentHealthy: number;
  readonly desiredHealthy: number;
  readonly disruptionsAllowed: number;
  /** Why the counts could not be computed. The previous counts are kept, and no disruption is allowed. */
  readonly syncFailure?: string;
}

export function computePdbStatus(sim: SimulatedCluster, pdb: KubernetesObject): PdbStatus {
  const { minAvailable, maxUnavailable } = (pdb.spec ?? {}) as PdbSpec;
  const pods = internalsOf(sim)
    .store.peekAll("Pod", pdb.metadata.namespace)
    .filter((pod) => covers(pdb, pod));
  const usesScale = maxUnavailable !== undefined || typeof minAvailable === "string";
  const countedPods = minAvailable === undefined ? 0 : pods.length;
  const expectedPods = usesScale ? expectedScale(sim, pods) : countedPods;
  if (typeof expectedPods === "string") return failSafe(pdb, expectedPods);
  const currentHealthy = pods.filter((pod) => isPodReady(pod) && !isTerminating(pod)).length;
  const desiredHealthy =
    maxUnavailable === undefined
      ? scaledValue(minAvailable ?? 0, expectedPods)
      : Math.max(0, expectedPods - scaledValue(maxUnavailable, expectedPods));
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  return { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed };
}

function failSafe({ status }: KubernetesObject, syncFailure: string): PdbStatus {
  const before = (status ?? {}) as Partial<PdbStatus>;
  const { expectedPods = 0, currentHealthy = 0, desiredHealthy = 0 } = before;
  return { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed: 0, syncFailure };
}

/** The total scale of the pods' controllers, or an error message. Pods without a controller are not counted. */
function expectedScale(sim: SimulatedCluster, pods: readonly KubernetesObject[]): number | string {
  const scales = new Map<string | undefined, number>();
  for (const pod of pods) {
    const reference = controllerOf(pod);
    if (reference === undefined) continue;
    const owner = scaledOwner(sim, pod, reference);
    if (owner === undefined) return `found no controllers for pod "${pod.metadata.name}"`;
    const scale = scaleOf(sim, owner);
    if (scale === undefined) return `${owner.kind} does not implement the scale subresource`;
    scales.set(owner.metadata.uid, scale);
  }
  return [...scales.values()].reduce((sum, scale) => sum + scale, 0);
}

/** The owner whose scale counts: for a ReplicaSet, its Deployment. */
function scaledOwner(
  sim: SimulatedCluster,
  { metadata }: KubernetesObject,
  { kind, name, uid }: OwnerReference,
): KubernetesObject | undefined {
  const owner = internalsOf(sim).store.peek(kind, metadata.namespace, name);
  if (owner?.metadata.uid !== uid) return undefined;
  const above = kind === "ReplicaSet" ? controllerOf(owner) : undefined;
  return above?.kind === "Deployment" ? scaledOwner(sim, owner, above) : owner;
}

interface Definition {
  readonly names: { readonly kind: string };
  readonly versions: readonly {
    readonly subresources?: { readonly scale?: { readonly specReplicasPath: string } };
  }[];
}

function scaleOf(sim: SimulatedCluster, owner: KubernetesObject): number | undefined {
  if (["Deployment", "ReplicaSet", "StatefulSet"].includes(owner.kind)) return replicasOf(owner);
  const path = internalsOf(sim)
    .store.peekAll("CustomResourceDefinition")
    .map(({ spec }) => spec as Definition)
    .find(({ names }) => names.kind === owner.kind)?.versions[0]?.subresources
    ?.scale?.specReplicasPath;
  if (path === undefined) return undefined;
  const keys = path.split(".").slice(1);
  return Number(keys.reduce<unknown>((at, key) => (isJsonObject(at) ? at[key] : 0), owner) ?? 0);
}

/** Kubernetes: pkg/registry/core/pod/storage/eviction.go. */
const multiplePdbsMessage =
  "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";

interface Eviction {
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string;
}

/** Evicts a pod (policy/v1). @throws ClusterError as `checkEviction` does. */
export function evictPod(sim: SimulatedCluster, eviction: Eviction): void {
  const pod = checkEviction(sim, eviction);
  const detail = `${eviction.namespace}/${eviction.name}`;
  recordMutation(sim, { node: nodeNameOf(pod), action: "evict", detail });
  terminatePod(sim, pod);
}

/**
 * Dry-runs an eviction and returns the pod. The `uid` precondition is checked after the PDBs.
 *
 * @throws ClusterError `conflict` for a different uid, `too-many-requests` naming the blocking PDB, `internal`
 * for a pod with several PDBs or an unavailable webhook, `not-found`, `unavailable` without quorum.
 */
export function checkEviction(
  sim: SimulatedCluster,
  { namespace, name, uid }: Eviction,
): KubernetesObject {
  requireQuorum(sim);
  // Object selectors are matched against the Eviction, which has none of the pod's labels.
  const object = { apiVersion: "v1", kind: "Pod", metadata: { namespace, name } };
  requireAdmission(sim, { operation: "CREATE", object, subresource: "eviction" });
  const pod = internalsOf(sim).store.peek("Pod", namespace, name);
  if (pod === undefined) throw new ClusterError("not-found", `pods "${name}" not found`);
  const refused = evictionRejection(sim, nodeNameOf(pod));
  if (refused !== undefined) throw new ClusterError("too-many-requests", refused);
  if (hasMultiplePdbs(sim, pod)) throw new ClusterError("internal", multiplePdbsMessage);
  const pdb = blockingPdb(sim, pod);
  if (pdb !== undefined) throw pdbViolation(sim, pdb);
  if (uid !== undefined && uid !== pod.metadata.uid) throw uidConflict(uid, pod);
  return pod;
}

function hasMultiplePdbs(sim: SimulatedCluster, pod: KubernetesObject): boolean {
  if (canIgnorePdb(pod)) return false;
  const pdbs = internalsOf(sim).store.peekAll("PodDisruptionBudget", pod.metadata.namespace);
  return pdbs.filter((pdb) => covers(pdb, pod)).length > 1;
}

function pdbViolation(sim: SimulatedCluster, pdb: KubernetesObject): ClusterError {
  const { desiredHealthy, currentHealthy } = computePdbStatus(sim, pdb);
  return new ClusterError(
    "too-many-requests",
    "Cannot evict pod as it would violate the pod's disruption budget. " +
      `The disruption budget ${pdb.metadata.name} needs ${String(desiredHealthy)} healthy pods and has ${String(currentHealthy)} currently`,
  );
}

/** Kubernetes: apiserver pkg/storage/interfaces.go, Preconditions.Check. */
function uidConflict(uid: string, { metadata }: KubernetesObject): ClusterError {
  return new ClusterError(
    "conflict",
    `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${metadata.uid ?? ""}`,
  );
}
