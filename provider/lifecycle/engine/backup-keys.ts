import { clusterKeyFindings } from "../../backup/missing-key";
import { type KeyMachine, userKeyFindings } from "../../backup/user-key";
import type { Finding } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import { cachedConfiguration } from "../../observe/configuration-reader";
import { type TalosApi, unlessPortError } from "../../ports";

interface PlannedBackup {
  readonly request: Request;
  readonly snapshot: ClusterSnapshot;
  readonly cluster: { readonly talos: Pick<TalosApi, "machineConfiguration"> };
}

/** The keys that the backup of an upgrade would lack. Both findings have the same remedy, so only one is returned. */
export async function keyFindings(
  { request, snapshot, cluster }: PlannedBackup,
  machine: KeyMachine,
): Promise<readonly Finding[]> {
  const ofUser = await userKeyFindings(request, machine);
  const source = snapshot.nodes.find(({ role }) => role === "controlplane");
  if (ofUser.length > 0 || source === undefined) return ofUser;
  // Other checks report a configuration that cannot be read.
  const configuration = await unlessPortError(cachedConfiguration(cluster.talos, source.address));
  return configuration === undefined ? [] : clusterKeyFindings(request, configuration, machine);
}
