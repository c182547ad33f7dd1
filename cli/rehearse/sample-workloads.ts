import type { ClusterCopy } from "./cluster-copy";

const sampleSize = 10;

/**
 * The copy with a few of its workloads, for runs that do not report pauses: workloads account for most of a run's
 * cost. Those with a pod on `node` are preferred.
 */
export function sampleWorkloads(copy: ClusterCopy, node?: string): ClusterCopy {
  if (copy.workloads.length <= sampleSize) return copy;
  const onNode = copy.workloads.filter(
    ({ pods = [], isLeft }) =>
      node !== undefined && isLeft !== true && pods.some((pod) => pod.node === node),
  );
  const candidates = onNode.length > 0 ? onNode : copy.workloads;
  const stride = Math.ceil(candidates.length / sampleSize);
  return { ...copy, workloads: candidates.filter((_, index) => index % stride === 0) };
}
