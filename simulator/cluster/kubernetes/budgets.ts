import { refusalOfEviction } from "../faults/kubernetes-faults";
import { internalsOf } from "../internals";
import { isJsonObject } from "../json";
import type { KubernetesObject } from "../object-store";
import { recordMutation } from "../record";
import type { SimulatedCluster } from "../types";
import { ClusterError } from "../cluster-error";
import { demandAdmission } from "./admission";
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
import { demandQuorum } from "./recording-store";
import { type LabelSelector, matchesSelector } from "./selectors";

/** Keeps the status of every PodDisruptionBudget current (Kubernetes: pkg/controller/disruption/disruption.go). */
export function reconcileBudgets(sim: SimulatedCluster): void {
  const { store, changes } = internalsOf(sim);
  const definitions = store.peekAll("CustomResourceDefinition");
  for (const budget of store.peekAll("PodDisruptionBudget")) {
    const seen = [changes.within(budget.metadata.namespace), definitions];
    unlessSettled(sim, { object: budget, seen }, () => {
      writeStatus(sim, budget);
    });
  }
}

function writeStatus(sim: SimulatedCluster, budget: KubernetesObject): void {
  const { syncFailure, ...numbers } = budgetNumbers(sim, budget);
  const before = (budget.status ?? {}) as { conditions?: Condition[] };
  const allowed = numbers.disruptionsAllowed > 0;
  const isSynced = syncFailure === undefined;
  const status = {
    ...before,
    ...numbers,
    ...(isSynced ? { observedGeneration: budget.metadata.generation ?? 1 } : {}),
    conditions: withCondition(sim, before.conditions, {
      type: "DisruptionAllowed",
      status: allowed ? "True" : "False",
      reason: allowed ? "SufficientPods" : "InsufficientPods",
      ...(isSynced ? {} : { reason: "SyncFailed", message: syncFailure }),
    }),
  };
  internalsOf(sim).store.write({ ...budget, status });
}

/**
 * The first budget that lets this pod not be evicted now. One that runs and is not Ready is let go where the others
 * are as many as the budget wants, or where it says so (Kubernetes: pkg/registry/core/pod/storage/eviction.go).
 */
export function budgetThatForbids(
  sim: SimulatedCluster,
  pod: KubernetesObject,
): KubernetesObject | undefined {
  if (isUnguarded(pod)) return undefined;
  const isReady = isPodReady(pod);
  return internalsOf(sim)
    .store.peekAll("PodDisruptionBudget", pod.metadata.namespace)
    .filter((budget) => guards(budget, pod))
    .filter((budget) => isReady || !letsUnreadyGo(sim, budget))
    .find((budget) => budgetNumbers(sim, budget).disruptionsAllowed === 0);
}

/** A pod that is pending, has ended or is being deleted (Kubernetes: eviction.go, canIgnorePDB). */
function isUnguarded(pod: KubernetesObject): boolean {
  return phaseOf(pod) === "Pending" || isFinished(pod) || isTerminating(pod);
}

interface BudgetSpec {
  readonly selector?: LabelSelector;
  readonly minAvailable?: number | string;
  readonly maxUnavailable?: number | string;
  readonly unhealthyPodEvictionPolicy?: "IfHealthyBudget" | "AlwaysAllow";
}

function guards(budget: KubernetesObject, pod: KubernetesObject): boolean {
  const { selector } = (budget.spec ?? {}) as BudgetSpec;
  return selector !== undefined && matchesSelector(selector, pod.metadata.labels ?? {});
}

function letsUnreadyGo(sim: SimulatedCluster, budget: KubernetesObject): boolean {
  const { unhealthyPodEvictionPolicy } = (budget.spec ?? {}) as BudgetSpec;
  if (unhealthyPodEvictionPolicy === "AlwaysAllow") return true;
  const { currentHealthy, desiredHealthy } = budgetNumbers(sim, budget);
  return desiredHealthy > 0 && currentHealthy >= desiredHealthy;
}

/** What a budget grants now. */
interface BudgetNumbers {
  readonly expectedPods: number;
  readonly currentHealthy: number;
  readonly desiredHealthy: number;
  readonly disruptionsAllowed: number;
  /** Why the numbers could not be computed. They then stay as they were, and no disruption is allowed. */
  readonly syncFailure?: string;
}

export function budgetNumbers(sim: SimulatedCluster, budget: KubernetesObject): BudgetNumbers {
  const { minAvailable, maxUnavailable } = (budget.spec ?? {}) as BudgetSpec;
  const pods = internalsOf(sim)
    .store.peekAll("Pod", budget.metadata.namespace)
    .filter((pod) => guards(budget, pod));
  const usesScale = maxUnavailable !== undefined || typeof minAvailable === "string";
  const countedPods = minAvailable === undefined ? 0 : pods.length;
  const expectedPods = usesScale ? expectedScale(sim, pods) : countedPods;
  if (typeof expectedPods === "string") return failSafe(budget, expectedPods);
  const currentHealthy = pods.filter((pod) => isPodReady(pod) && !isTerminating(pod)).length;
  const desiredHealthy =
    maxUnavailable === undefined
      ? scaledValue(minAvailable ?? 0, expectedPods)
      : Math.max(0, expectedPods - scaledValue(maxUnavailable, expectedPods));
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  return { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed };
}

function failSafe({ status }: KubernetesObject, syncFailure: string): BudgetNumbers {
  const before = (status ?? {}) as Partial<BudgetNumbers>;
  const { expectedPods = 0, currentHealthy = 0, desiredHealthy = 0 } = before;
  return { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed: 0, syncFailure };
}

/** The sum of the scales of the pods' controllers, or why there is none. Pods without a controller add nothing. */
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

/** A Deployment stands for all its ReplicaSets. */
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
const manyBudgets =
  "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";

interface Eviction {
  readonly namespace: string;
  readonly name: string;
  readonly uid?: string;
}

/** Evicts a pod (policy/v1). @throws WorldError as `checkEviction` does. */
export function evictPod(sim: SimulatedCluster, eviction: Eviction): void {
  const pod = checkEviction(sim, eviction);
  const detail = `${eviction.namespace}/${eviction.name}`;
  recordMutation(sim, { node: nodeNameOf(pod), action: "evict", detail });
  terminatePod(sim, pod);
}

/**
 * The dry run of an eviction; returns the pod. A `uid` is compared after the budgets were evaluated.
 *
 * @throws WorldError `conflict` for another uid, `too-many-requests` naming the budget that forbids it, `internal`
 * for a pod of several budgets or an unavailable webhook, `not-found`, `unavailable` without quorum.
 */
export function checkEviction(
  sim: SimulatedCluster,
  { namespace, name, uid }: Eviction,
): KubernetesObject {
  demandQuorum(sim);
  // Object selectors are matched against the Eviction, which has none of the pod's labels.
  const object = { apiVersion: "v1", kind: "Pod", metadata: { namespace, name } };
  demandAdmission(sim, { operation: "CREATE", object, subresource: "eviction" });
  const pod = internalsOf(sim).store.peek("Pod", namespace, name);
  if (pod === undefined) throw new ClusterError("not-found", `pods "${name}" not found`);
  const refused = refusalOfEviction(sim, nodeNameOf(pod));
  if (refused !== undefined) throw new ClusterError("too-many-requests", refused);
  if (hasManyBudgets(sim, pod)) throw new ClusterError("internal", manyBudgets);
  const budget = budgetThatForbids(sim, pod);
  if (budget !== undefined) throw refusal(sim, budget);
  if (uid !== undefined && uid !== pod.metadata.uid) throw anotherPod(uid, pod);
  return pod;
}

/** Whether more than one budget guards the pod. */
function hasManyBudgets(sim: SimulatedCluster, pod: KubernetesObject): boolean {
  if (isUnguarded(pod)) return false;
  const budgets = internalsOf(sim).store.peekAll("PodDisruptionBudget", pod.metadata.namespace);
  return budgets.filter((budget) => guards(budget, pod)).length > 1;
}

function refusal(sim: SimulatedCluster, budget: KubernetesObject): ClusterError {
  const { desiredHealthy, currentHealthy } = budgetNumbers(sim, budget);
  return new ClusterError(
    "too-many-requests",
    "Cannot evict pod as it would violate the pod's disruption budget. " +
      `The disruption budget ${budget.metadata.name} needs ${String(desiredHealthy)} healthy pods and has ${String(currentHealthy)} currently`,
  );
}

/** Kubernetes: apiserver pkg/storage/interfaces.go, Preconditions.Check. */
function anotherPod(uid: string, { metadata }: KubernetesObject): ClusterError {
  return new ClusterError(
    "conflict",
    `Precondition failed: UID in precondition: ${uid}, UID in object meta: ${metadata.uid ?? ""}`,
  );
}
