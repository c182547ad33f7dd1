import { groupBy } from "../../../model/text";
import { isApplicationPod } from "../../../workloads/kubelet-watch";
import { isServing, needsEviction, type PodFacts } from "../../../workloads/pod";
import { isStateful, workloadName, workloadOf } from "../../../workloads/workload";

/** The node whose kubelet changes first: it has pods that can show a fault, and the least to lose. Ties keep their order. */
export function chooseCanary<Candidate extends { readonly node: string }>(
  candidates: readonly Candidate[],
  pods: readonly PodFacts[],
): Candidate | undefined {
  const serving = pods.filter((pod) => isServing(pod) && needsEviction(pod));
  const byNode = groupBy(serving, ({ node }) => node);
  const byWorkload = groupBy(serving, workloadName);
  const isOnlyHere = (pod: PodFacts): boolean =>
    byWorkload.get(workloadName(pod))?.every(({ node }) => node === pod.node) === true;
  const ranked = candidates.map((candidate) => {
    const own = byNode.get(candidate.node) ?? [];
    const costs = [
      Number(!own.some(isApplicationPod)),
      Number(own.length === 0),
      own.filter(isOnlyHere).length,
      own.filter((pod) => isStateful(workloadOf(pod))).length,
      own.length,
    ];
    return { candidate, costs };
  });
  return ranked.toSorted((left, right) => compareCosts(left.costs, right.costs))[0]?.candidate;
}

/** The first difference decides. */
function compareCosts(left: readonly number[], right: readonly number[]): number {
  const differences = left.map((cost, index) => cost - (right[index] ?? 0));
  return differences.find((difference) => difference !== 0) ?? 0;
}
