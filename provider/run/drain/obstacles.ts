import { UpgradeError } from "../../errors/upgrade-error";
import { cordonMark, lockMark } from "../../model/node";
import type { DrainRequest } from "../../model/request";
import { counted, listed, nameOf } from "../../model/text";
import type { BudgetFacts, KubernetesNodeFacts, PodFacts } from "../../ports";
import { isGuardedBy, isHeldBy, operatorOf } from "../../ports/inspection";

/** A pod that the user wants left alone, with the setting that says so. */
interface PolicyObstacle {
  readonly pod: string;
  readonly reason: string;
  readonly setting: string;
}

/** The first pod which the drain settings forbid to evict. */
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

/** A budget with those of the pods that it holds. */
interface BudgetObstacle {
  readonly budget: string;
  readonly pods: string;
  /** `it needs 2 ready pods and has 2` */
  readonly needs: string;
  /** The kind of its operator, or nothing. */
  readonly operator: string;
}

/** The first budget that does not let one of the pods go now. */
export function budgetObstacle(
  pods: readonly PodFacts[],
  budgets: readonly BudgetFacts[],
): BudgetObstacle | undefined {
  const shut = budgets.filter(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  return obstacleIn(shut, (budget) => pods.filter((pod) => isHeldBy(pod, budget)));
}

function obstacleIn(
  budgets: readonly BudgetFacts[],
  heldBy: (budget: BudgetFacts) => readonly PodFacts[],
): BudgetObstacle | undefined {
  for (const budget of budgets) {
    const held = heldBy(budget);
    if (held.length === 0) continue;
    const { desiredHealthy, currentHealthy } = budget;
    const needs = `it needs ${counted(desiredHealthy, "ready pod")} and has ${currentHealthy}`;
    return {
      budget: nameOf(budget),
      pods: listed(held.map(nameOf)),
      needs,
      operator: operatorOf(budget, held) ?? "",
    };
  }
  return undefined;
}

/**
 * The first pod with more than one budget, and all of these. The eviction API answers status 500 for it until
 * the budgets are narrowed (Kubernetes: pkg/registry/core/pod/storage/eviction.go).
 */
export function manyBudgetsObstacle(
  pods: readonly PodFacts[],
  budgets: readonly BudgetFacts[],
): { readonly pod: string; readonly budgets: string } | undefined {
  for (const pod of pods) {
    const guards = budgets
      .filter((budget) => isGuardedBy(pod, budget))
      .map(nameOf)
      .toSorted();
    if (guards.length > 1) return { pod: nameOf(pod), budgets: guards.join(" and ") };
  }
  return undefined;
}

/**
 * The first budget that lets fewer pods go than are to go. Where no replacement can start elsewhere that
 * never changes.
 */
export function lastingObstacle(
  pods: readonly PodFacts[],
  budgets: readonly BudgetFacts[],
): BudgetObstacle | undefined {
  return obstacleIn(budgets, (budget) => {
    const held = pods.filter((pod) => isHeldBy(pod, budget));
    return held.length > budget.disruptionsAllowed ? held : [];
  });
}

/** `namespace/name` of a budget that guards the pod, whatever it allows now. */
export function guardOf(pod: PodFacts, budgets: readonly BudgetFacts[]): string | undefined {
  const [budget] = budgetsOf(pod, budgets);
  return budget && nameOf(budget);
}

/** The only Node of a cluster is neither cordoned nor drained: its pods have nowhere to go and shut down with it. */
export function isSingleNode(nodes: readonly KubernetesNodeFacts[]): boolean {
  return nodes.length === 1;
}

/** Whether any other node could take a pod; taints are not looked at. */
export function hasAnotherPlace(nodes: readonly KubernetesNodeFacts[], node: string): boolean {
  return nodes.some(({ name, ready, unschedulable }) => name !== node && ready && !unschedulable);
}

/** The budgets that can hold the pod, whatever they allow now. */
export function budgetsOf(pod: PodFacts, budgets: readonly BudgetFacts[]): readonly BudgetFacts[] {
  return budgets.filter((budget) => isHeldBy(pod, budget));
}

/**
 * Why the drain must end: the Node was deleted, uncordoned or locked by hand, or another machine has taken its name. A
 * second cordon on top of ours cannot be seen; to keep a node cordoned, set our mark to `true` or remove it.
 */
export function overruling(
  nodes: readonly KubernetesNodeFacts[],
  node: string,
): UpgradeError | undefined {
  const facts = nodes.find(({ name }) => name === node);
  if (facts === undefined) return new UpgradeError("NODE_LEFT_KUBERNETES", { values: { node } });
  const lock = facts.annotations[lockMark];
  if (lock !== undefined) return overruled(node, `someone locked it: ${lock || "no reason given"}`);
  if (facts.unschedulable) return undefined;
  const isOurs = facts.annotations[cordonMark] !== undefined;
  return overruled(node, isOurs ? "someone uncordoned it" : "its cordon and our mark are gone");
}

function overruled(node: string, reason: string): UpgradeError {
  return new UpgradeError("DRAIN_OVERRULED", { values: { node, reason } });
}
