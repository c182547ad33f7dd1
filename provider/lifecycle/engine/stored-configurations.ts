import type { Request } from "../../model/request";
import { apiServerVersionsOf, type ClusterSnapshot } from "../../model/snapshot";
import { isOlder, lowestVersion, parseVersion } from "../../model/version";
import type { StoredState } from "./stored-state";

/** Undefined unless an API server runs an older version than the state records, and the request does not explain it. */
export function describeRevert(
  snapshot: ClusterSnapshot,
  stored: Pick<StoredState, "clusterUid" | "kubernetesVersion">,
  { kubernetesVersion: requested }: Pick<Request, "kubernetesVersion">,
): string | undefined {
  const before = parseVersion(stored.kubernetesVersion ?? "");
  const now = lowestVersion(apiServerVersionsOf(snapshot));
  if (stored.clusterUid !== snapshot.clusterUid || before === undefined || now === undefined)
    return undefined;
  if (!isOlder(now, before) || requested === now) return undefined;
  return `Kubernetes went back from ${before} to ${now} outside this stack; a stored machine configuration was probably applied. Update its Kubernetes version, or the next apply reverts the cluster again.`;
}
