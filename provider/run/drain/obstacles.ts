import { UpgradeError } from "../../errors/upgrade-error";
import { cordonAnnotation, lockAnnotation } from "../../model/node";
import type { DrainRequest } from "../../model/request";
import { counted, listed, nameOf } from "../../model/text";
import type { PdbFacts, KubernetesNodeFacts, PodFacts } from "../../ports";
import { isCoveredBy, canBeBlockedBy, operatorOf } from "../../ports/inspection";

/** A pod that a drain setting protects from eviction. */
interface PolicyObstacle {
  readonly pod: string;
  readonly reason: string;
  readonly setting: string;
}

/** The first pod whose eviction the drain settings forbid. */
export function policyObstacle(
  pods: readonly PodFacts[],
  drain: DrainRequest,
): PolicyObstacle | undefined {
  const bare = pods.find(({ controller }) => controller === undefined);
  if (bare !== undefined && drain.barePods === "refuse") {
    const reason = "no controller would recreate it";
    return { pod: nameOf(bare), reason, setting: "drain.barePods" };
  }
  const local = pods.find(({ hasLocalData }) => hasLocalData);
  if (local !== undefined && drain.localData === "refuse") {
    const reason = "it would lose the data in its emptyDir volume";
    return { pod: nameOf(local), reason, setting: "drain.localData" };
  }
  return undefined;
}

/** A PDB and the pods that it blocks. */
interface BudgetObstacle {
  readonly budget: string;
  readonly pods: string;
  /** `it needs 2 ready pods and has 2` */
  readonly needs: string;
  /** The kind of the operator that manages it, or empty. */
  readonly operator: string;
}

/** The first PDB that blocks the eviction of one of the pods right now. */
export function pdbObstacle(
  pods: readonly PodFacts[],
  budgets: readonly PdbFacts[],
): BudgetObstacle | undefined {
  const exhausted = budgets.filter(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  return obstacleIn(exhausted, (budget) => pods.filter((pod) => canBeBlockedBy(pod, budget)));
}

function obstacleIn(
  budgets: readonly PdbFacts[],
  blockedBy: (budget: PdbFacts) => readonly PodFacts[],
): BudgetObstacle | undefined {
  for (const budget of budgets) {
    const blocked = blockedBy(budget);
    if (blocked.length === 0) continue;
    const { desiredHealthy, currentHealthy } = budget;
    const needs = `it needs ${counted(desiredHealthy, "ready pod")} and has ${currentHealthy}`;
    return {
      budget: nameOf(budget),
      pods: listed(blocked.map(nameOf)),
      needs,
      operator: operatorOf(budget, blocked) ?? "",
    };
  }
  return undefined;
}

/**
 * The first pod covered by more than one PDB. The eviction API returns status 500 for such a pod (Kubernetes:
 * pkg/registry/core/pod/storage/eviction.go).
 */
export function multiplePdbsObstacle(
  pods: readonly PodFacts[],
  budgets: readonly PdbFacts[],
): { readonly pod: string; readonly budgets: string } | undefined {
  for (const pod of pods) {
    const covering = budgets
      .filter((budget) => isCoveredBy(pod, budget))
      .map(nameOf)
      .toSorted();
    if (covering.length > 1) return { pod: nameOf(pod), budgets: covering.join(" and ") };
  }
  return undefined;
}

/** The first PDB that allows fewer evictions than are needed. That is permanent if no replacement can be scheduled. */
export function permanentPdbObstacle(
  pods: readonly PodFacts[],
  budgets: readonly PdbFacts[],
): BudgetObstacle | undefined {
  return obstacleIn(budgets, (budget) => {
    const blocked = pods.filter((pod) => canBeBlockedBy(pod, budget));
    return blocked.length > budget.disruptionsAllowed ? blocked : [];
  });
}

/** `namespace/name` of a PDB that covers the pod, regardless of its status. */
export function coveringPdbName(pod: PodFacts, budgets: readonly PdbFacts[]): string | undefined {
  const [budget] = pdbsOf(pod, budgets);
  return budget && nameOf(budget);
}

/** The only Node of a cluster is neither cordoned nor drained: its pods have nowhere to go and shut down with it. */
export function isSingleNode(nodes: readonly KubernetesNodeFacts[]): boolean {
  return nodes.length === 1;
}

/** Whether another node is Ready and schedulable. Taints are ignored. */
export function hasOtherSchedulableNode(
  nodes: readonly KubernetesNodeFacts[],
  node: string,
): boolean {
  return nodes.some(({ name, ready, unschedulable }) => name !== node && ready && !unschedulable);
}

/** The PDBs that can block the pod's eviction, regardless of their status. */
export function pdbsOf(pod: PodFacts, budgets: readonly PdbFacts[]): readonly PdbFacts[] {
  return budgets.filter((budget) => canBeBlockedBy(pod, budget));
}

/**
 * The error that ends a drain if the Node was deleted, uncordoned, locked or replaced by another machine. A second
 * cordon cannot be detected; to keep a node cordoned, set the cordon annotation to `true` or remove it.
 */
export function overruledError(
  nodes: readonly KubernetesNodeFacts[],
  node: string,
): UpgradeError | undefined {
  const facts = nodes.find(({ name }) => name === node);
  if (facts === undefined) return new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node } });
  const lock = facts.annotations[lockAnnotation];
  if (lock !== undefined) return overruled(node, `someone locked it: ${lock || "no reason given"}`);
  if (facts.unschedulable) return undefined;
  const isOurs = facts.annotations[cordonAnnotation] !== undefined;
  return overruled(
    node,
    isOurs ? "someone uncordoned it" : "its cordon and the cordon annotation were removed",
  );
}

function overruled(node: string, reason: string): UpgradeError {
  return new UpgradeError("DRAIN_OVERRULED", { values: { node, reason } });
}
