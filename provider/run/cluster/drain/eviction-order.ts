import { type KubernetesApi, unlessPortError } from "../../../ports";
import { canBeBlockedBy } from "../../../ports/inspection";
import { watched } from "../../../ports/requests";
import type { Request } from "../../../model/request";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import { namespacesOf, strandedAmong } from "./assess";

/** For each pod that must wait, the pods that leave before it. All by UID. */
export type Predecessors = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * Under one PDB, the pods that can move leave before those that cannot, which use up a disruption until the node is
 * back. `pods` are the evictable pods of one node. Throws PortError.
 */
export async function readPredecessors(
  kubernetes: KubernetesApi,
  pods: readonly PodFacts[],
  { addOns }: Pick<Request, "addOns">,
): Promise<Predecessors> {
  const serving = pods.filter(isServing);
  const pdbs = serving.length < 2 ? [] : await watched(kubernetes).pdbs(namespacesOf(serving));
  const groups = pdbs
    .map((pdb) => ({ pdb, covered: serving.filter((pod) => canBeBlockedBy(pod, pdb)) }))
    .filter(({ pdb, covered }) => covered.length > pdb.disruptionsAllowed && mayDiffer(covered));
  // This lists every pod of the cluster. Without it, the drain is attempted in any order.
  const facts =
    groups.length === 0
      ? undefined
      : await unlessPortError(kubernetes.scheduling(), "not-permitted");
  if (facts === undefined) return new Map();
  const findStranded = strandedAmong({ ...facts, addOns });
  return new Map(
    groups.flatMap(({ covered }) => {
      const pinned = covered.filter((pod) => findStranded([pod]).length > 0);
      const movable = new Set(covered.filter((pod) => !pinned.includes(pod)).map(({ uid }) => uid));
      return movable.size === 0 ? [] : pinned.map(({ uid }) => [uid, movable] as const);
    }),
  );
}

/** Replicas without volumes can all run on the same nodes. */
function mayDiffer(pods: readonly PodFacts[]): boolean {
  const hasVolumes = pods.some(({ mountedClaims }) => mountedClaims !== undefined);
  return pods.length > 1 && (hasVolumes || new Set(pods.map(workloadName)).size > 1);
}
