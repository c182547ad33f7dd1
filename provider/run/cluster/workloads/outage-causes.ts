import { reportedDenial } from "../../../model/admission";
import { unlessPortError } from "../../../ports";
import { undetachableVolumes } from "../../../storage/attached-volumes";
import type { PodFacts } from "../../../workloads/pod";
import { isKind, type WorkloadRef } from "../../../workloads/workload";
import type { CachedReads } from "./cached-reads";

/** Why a workload is down, as far as the status of its pods does not show it. What cannot be read is left out. */
export async function readOutageCauses(
  { kubernetes, workloads }: CachedReads,
  owner: WorkloadRef,
  pods: readonly PodFacts[],
): Promise<readonly string[]> {
  if (pods.length === 0 && isKind(owner, "Deployment", "ReplicaSet")) {
    const denial = reportedDenial((await unlessPortError(workloads.objectOf(owner))) ?? {});
    return denial === undefined ? [] : [`its new pods are denied (${denial})`];
  }
  const mounting = pods.filter(({ node, phase }) => node !== "" && phase === "Pending");
  const volumes = (await unlessPortError(undetachableVolumes(kubernetes, mounting))) ?? [];
  return volumes.map((volume) => `volume ${volume} is still attached`);
}
