import { nameOf } from "../../../model/text";
import type { KubernetesApi, PdbFacts } from "../../../ports";
import { canBeBlockedBy } from "../../../ports/inspection";
import type { PodFacts } from "../../../workloads/pod";
import { namespacesOf } from "../../cluster/drain/assess";
import { disruptedPods } from "../../cluster/drain/pods";

/**
 * Why a PDB makes the node wait for the running ones; undefined if its drain can start. Two drains that need the same
 * PDB would starve each other. Throws PortError.
 */
export async function parallelPdbObstacle(
  kubernetes: Pick<KubernetesApi, "podsOnNode" | "pdbs">,
  node: string,
  running: readonly string[],
): Promise<string | undefined> {
  const pods = await disruptedPods(kubernetes, node);
  if (pods.length === 0) return undefined;
  const pdbs = pdbsCovering(pods, await kubernetes.pdbs(namespacesOf(pods), { liveFor: pods }));
  if (pdbs.length === 0) return undefined;
  const exhausted = pdbs.find(({ disruptionsAllowed }) => disruptionsAllowed < 1);
  if (exhausted !== undefined)
    return `PodDisruptionBudget ${nameOf(exhausted)} allows no disruption now`;
  for (const other of running) {
    const [shared] = pdbsCovering(await disruptedPods(kubernetes, other), pdbs);
    if (shared !== undefined)
      return `pods of PodDisruptionBudget ${nameOf(shared)} are still leaving ${other}`;
  }
  return undefined;
}

function pdbsCovering(pods: readonly PodFacts[], pdbs: readonly PdbFacts[]): readonly PdbFacts[] {
  return pdbs.filter((pdb) => pods.some((pod) => canBeBlockedBy(pod, pdb)));
}
