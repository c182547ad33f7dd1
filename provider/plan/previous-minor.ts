import { apiServerVersionsOf, type ClusterSnapshot, kubernetesVersionsOf } from "../model/snapshot";
import { minorDistance, type Version } from "../model/version";

/** Whether Kubernetes can go back to this version after a failed update. */
export function canReturnTo(snapshot: ClusterSnapshot, version: Version): boolean {
  const hasLeftMinor = kubernetesVersionsOf(snapshot).some(
    (each) => minorDistance(version, each) > 0,
  );
  return !hasLeftMinor || mayAbandonMinor(snapshot, version);
}

/**
 * Whether only some API servers have left the version's minor. The others still read everything that is stored, and
 * no component depends on the new minor (Kubernetes Version Skew Policy).
 */
export function mayAbandonMinor(snapshot: ClusterSnapshot, version: Version): boolean {
  const others = snapshot.nodes.flatMap(({ components, kubeletVersion }) => [
    kubeletVersion,
    ...components.filter(({ name }) => name !== "kube-apiserver").map((pod) => pod.version),
  ]);
  if (others.some((other) => minorDistance(version, other) > 0)) return false;
  const distances = apiServerVersionsOf(snapshot).map((each) => minorDistance(version, each));
  return Math.min(...distances) === 0 && Math.max(...distances) === 1;
}
