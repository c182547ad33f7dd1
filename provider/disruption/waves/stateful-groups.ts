import { findAddOn, isPerNode, willFinish } from "../../add-ons/match";
import type { AddOn } from "../../model/add-on";
import { nameOf } from "../../model/text";
import { needsEviction, type PodFacts } from "../../workloads/pod";
import { describeWorkload, isStateful, workloadOf } from "../../workloads/workload";

/**
 * The StatefulSets and clusters of add-ons that these pods are members of, such as `StatefulSet data/db`. A member that
 * is ready again may still be catching up, which no PDB shows, so only one node of each group is changed at a time.
 */
export function statefulGroups(
  addOns: readonly AddOn[],
  pods: readonly PodFacts[],
): ReadonlySet<string> {
  const members = pods.filter(
    (pod) => needsEviction(pod) && !willFinish(addOns, pod) && !isPerNode(addOns, pod),
  );
  return new Set(members.flatMap((pod) => groupOf(addOns, pod) ?? []));
}

function groupOf(addOns: readonly AddOn[], pod: PodFacts): string | undefined {
  const addOn = findAddOn(addOns, pod);
  const name = addOn?.nameLabel === undefined ? undefined : pod.labels[addOn.nameLabel];
  // One cluster may consist of several StatefulSets, or of none.
  if (addOn !== undefined && name !== undefined)
    return `${addOn.name} ${nameOf({ namespace: pod.namespace, name })}`;
  const workload = workloadOf(pod);
  const isMember = workload.kind === "StatefulSet" || (addOn !== undefined && isStateful(workload));
  return isMember ? describeWorkload(workload) : undefined;
}
