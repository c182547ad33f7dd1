import { protectsOnlyFailure } from "../../../disruption/force-drain";
import { nameOf } from "../../../model/text";
import type { EvictionResult, Ports } from "../../../ports";
import { isActive, type PodFacts } from "../../../workloads/pod";

/**
 * Evicts a pod that fails on a changed node. By default, a PDB that is not met also protects unready pods, and would keep
 * this one where it cannot work. It is then deleted, which takes no ready pod away. Throws PortError.
 */
export async function evictFailingPod(
  { kubernetes, reporter }: Pick<Ports, "kubernetes" | "reporter">,
  pod: PodFacts,
): Promise<EvictionResult> {
  const result = await kubernetes.evict(pod);
  if (result.kind !== "refused") return result;
  const pdbs = await kubernetes.pdbs([pod.namespace]);
  const pods = await kubernetes.listPods({ node: pod.node });
  const live = pods.find((each) => each.uid === pod.uid && isActive(each));
  if (live === undefined || !protectsOnlyFailure(live, result.reason, pdbs)) return result;
  await kubernetes.deletePod(live);
  reporter.warn(
    `${pod.node}: deleted the failing pod ${nameOf(pod)}, because its PodDisruptionBudget allows no eviction until it is ready`,
  );
  return { kind: "accepted" };
}
