import { isKubeProxy } from "../model/changes/kubernetes-change";
import type { Unresolved } from "../model/unresolved";
import { unlessPortError } from "../ports";
import type { TalosInspection } from "../ports/inspection";
import { areShipped, shippedWorkloads } from "../workloads/shipped-workloads";

/** Adds whether the manifest of a rollout that has failed has been changed since. One that cannot be read has not. */
export async function withCorrectedManifests(
  unresolved: Unresolved,
  talos: Pick<TalosInspection, "manifests"> | undefined,
): Promise<Unresolved> {
  const { rollouts = [] } = unresolved.hopAtStart?.kubernetes ?? {};
  const suspects = rollouts.filter((each) => each.isSuspect && !isKubeProxy(each));
  if (suspects.length === 0 || talos === undefined) return unresolved;
  const manifests = await unlessPortError(talos.manifests());
  if (manifests === undefined || areShipped(suspects, shippedWorkloads(manifests)))
    return unresolved;
  return { ...unresolved, hasCorrectedManifest: true };
}
