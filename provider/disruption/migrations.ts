import { findPodRule } from "../add-ons/match";
import type { AddOn } from "../model/add-on";
import { isActive, type PodFacts } from "../workloads/pod";
import { controllerOf, describeWorkload } from "../workloads/workload";
import type { OwnersByPod } from "./pod-owners";

/** Whether the pod stays until its operator has moved its application to a second pod on another node. */
export function leavesByMigrating(
  addOns: readonly AddOn[],
  owners: OwnersByPod | undefined,
  pod: PodFacts,
): boolean {
  const isMoved = !pod.terminating && owners?.get(pod.uid)?.eviction === "moves";
  // An idle pod only serves the one that migrates, and may be bound to its node.
  const { leavesOnEviction = false, idle = false } = findPodRule(addOns, pod) ?? {};
  return isMoved && leavesOnEviction && !idle;
}

/** Whether the second pod of a migration has been scheduled. */
export function hasMigrationTarget(pod: PodFacts, pods: readonly PodFacts[]): boolean {
  const owner = describeWorkload(controllerOf(pod));
  return pods
    .filter((other) => isActive(other) && other.node !== "" && other.node !== pod.node)
    .some((other) => describeWorkload(controllerOf(other)) === owner);
}
