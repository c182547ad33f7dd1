import { acceptingNames, isReleased, allows } from "../model/allow";
import { isKubeProxy, isSameWorkload } from "../model/changes/kubernetes-change";
import type { WorkloadRollout } from "../model/unresolved";
import { areShipped, shippedWorkloads } from "../workloads/shipped-workloads";
import { revisionOf, templateOf } from "../workloads/templates";
import type { HeldManifests, ManifestPair, PreflightInput } from "./facts";
import { isTriedAgain } from "../model/fallback";
import { isRollback } from "../state/repair";

/** Predicts whether a run skips the manifests that Talos serves now, because they have a pod template that has failed. */
export function findHeldManifests(
  { unresolved, request, damage, plan }: PreflightInput,
  pairs: readonly ManifestPair[],
): HeldManifests | undefined {
  const workloads = shippedWorkloads(pairs.map(({ manifest }) => manifest));
  const failed = unresolved?.hopAtStart?.kubernetes;
  const suspects = failed?.rollouts.filter((each) => each.isSuspect && !isKubeProxy(each)) ?? [];
  if (
    failed !== undefined &&
    areShipped(suspects, workloads) &&
    !allows(request, "retry-fallback", failed.to)
  ) {
    const restored = suspects.filter(
      ({ isOfTalos, before, after }) => damage && isOfTalos && before && after,
    );
    if (restored.length > 0 || suspects.some((each) => isUndone(each, pairs)))
      return { templates: suspects, restored, acceptedAs: failed.to };
  }
  const held = unresolved?.heldTemplates
    ?.filter((each) => plan.hops.some(isRollback) || !isTriedAgain(each, request))
    .find((each) => !isReleased(each, request) && areShipped(each.templates ?? [], workloads));
  return (
    held && { templates: held.templates ?? [], restored: [], acceptedAs: acceptingNames(held)[0] }
  );
}

function isUndone(rollout: WorkloadRollout, pairs: readonly ManifestPair[]): boolean {
  const { live } = pairs.find(({ manifest }) => isSameWorkload(manifest, rollout)) ?? {};
  return (live && revisionOf(templateOf(live)).digest) === rollout.before?.digest;
}
