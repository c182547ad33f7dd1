import { otherMembers } from "../../../disruption/local-data";
import { groupBy } from "../../../model/text";
import type { KubernetesApi } from "../../../ports";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";

export interface MemberTask {
  /** Selects the pods whose data survives only in another member. Default: none. */
  readonly needsOtherMember?: (pod: PodFacts) => boolean;
}

/**
 * Narrows the pods that have yet to be evicted from one node. Of each workload that replicates a directory, one ready
 * member stays unless another is ready that is not among these pods. Throws PortError.
 */
export async function withoutLastMembers(
  kubernetes: Pick<KubernetesApi, "podsIn">,
  staying: readonly PodFacts[],
  { needsOtherMember }: MemberTask,
): Promise<readonly PodFacts[]> {
  const members = staying.filter((pod) => isServing(pod) && needsOtherMember?.(pod) === true);
  const kept = new Set<PodFacts>();
  for (const leaving of groupBy(members, workloadName).values()) {
    const [pod] = leaving;
    const uids = new Set(leaving.map(({ uid }) => uid));
    const others = otherMembers(pod, await kubernetes.podsIn(pod.namespace));
    if (others.every(({ uid }) => uids.has(uid))) kept.add(pod);
  }
  return staying.filter((pod) => !kept.has(pod));
}
