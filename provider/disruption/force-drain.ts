import { nameOf } from "../model/text";
import type { PdbFacts } from "../ports";
import { canBeBlockedBy, isCoveredBy } from "../ports/inspection";
import type { PodFacts } from "../workloads/pod";
import { workloadName } from "../workloads/workload";
import { isStalled } from "../workloads/failing-pods";

/** Admission webhooks are called before any PDB is consulted (k8s.io/apiserver: webhook/errors/statuserror.go). */
export function isDeniedByWebhook(refusal = ""): boolean {
  return /admission webhook .* denied/.test(refusal);
}

/** The PDBs that have caused this refusal of the pod's eviction. Empty if it has another cause. */
export function refusingPdbs(
  pod: PodFacts,
  refusal: string,
  pdbs: readonly PdbFacts[],
): readonly PdbFacts[] {
  if (isDeniedByWebhook(refusal)) return [];
  const covering = pdbs.filter((pdb) => isCoveredBy(pod, pdb));
  if (covering.length > 1) return covering;
  return covering.filter((pdb) => pdb.disruptionsAllowed < 1 && canBeBlockedBy(pod, pdb));
}

/** Whether a PDB has refused the eviction of a pod that is not ready, and so serves nobody. */
export function protectsOnlyFailure(
  pod: PodFacts,
  refusal: string,
  pdbs: readonly PdbFacts[],
): boolean {
  if (pod.ready || pod.controller === undefined) return false;
  return refusingPdbs(pod, refusal, pdbs).length > 0;
}

/** A pod that a forced drain has evicted or deleted. */
export interface Removal {
  readonly pod: PodFacts;
  /** The PDBs that covered it, as they were before. */
  readonly pdbs: readonly PdbFacts[];
}

/**
 * Whether the pod must stay because another member of its set, a workload or a PDB, has been removed and is not back
 * yet. A replacement that fails or cannot be scheduled is not waited for.
 */
export function mustAwaitMember(
  pod: PodFacts,
  removal: Removal,
  now: { readonly pods: readonly PodFacts[]; readonly pdbs: readonly PdbFacts[] },
): boolean {
  const isSameSet =
    workloadName(pod) === workloadName(removal.pod) ||
    removal.pdbs.some((pdb) => isCoveredBy(pod, pdb));
  if (!isSameSet) return false;
  if (now.pods.some(({ uid }) => uid === removal.pod.uid)) return true;
  const isRecovering = (before: PdbFacts): boolean =>
    now.pdbs.some(
      (pdb) =>
        nameOf(pdb) === nameOf(before) &&
        pdb.currentHealthy < before.currentHealthy &&
        countStalled(pdb) <= countStalled(before),
    );
  return removal.pod.controller !== undefined && removal.pdbs.some(isRecovering);
}

function countStalled({ unreadyPods = [] }: PdbFacts): number {
  return unreadyPods.filter((pod) => isStalled(pod)).length;
}
