import type { Request } from "../../model/request";
import { apiServerVersionsOf, type ClusterSnapshot } from "../../model/snapshot";
import { isOlder, lowestVersion, parseVersion, type Version } from "../../model/version";
import type { StoredState } from "./stored-state";

/** Machine configurations name the Kubernetes images, and Talos accepts older ones (siderolabs/talos#11754). */
export function storedConfigurationsAdvice(version: Version): string {
  return `note: Applying older machine configurations from Git or Terraform reverts Kubernetes ${version}: see docs/machine-configuration.md in the package.`;
}

/** A Pulumi program that provisions a cluster usually passes one version to all of its resources. */
export function sameProgramWarning(version: Version): string {
  return `If this program generates machine configurations for Kubernetes ${version}, ConfigurationApply upgrades every node at once, before the backup. With an older version, its next apply reverts this upgrade. Generate them with runningVersions(): see docs/machine-configuration.md in the package.`;
}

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
