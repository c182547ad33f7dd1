import { type Fields, fieldsOf, listOf, textIn } from "../../model/fields";
import { type LabelSelector, replicaCounts } from "../../model/kubernetes-objects";
import type { SurgeObstacle } from "../../model/surge";

/** Volume sources that several nodes can write to without a claim. */
const sharedFileSystems = ["nfs", "cephfs", "glusterfs", "azureFile"];

/** Multus takes `ips` and `mac` in its list of networks. The others are of Calico and Kube-OVN. */
const addressAnnotations = [
  "cni.projectcalico.org/ipAddrs",
  "cni.projectcalico.org/ipAddrsNoIpam",
  "cni.projectcalico.org/hwAddr",
  "ovn.kubernetes.io/ip_address",
  "ovn.kubernetes.io/mac_address",
];

/**
 * Why a Deployment with one replica may not tolerate a second, such as an application with SQLite on a shared volume.
 * `readOnlyClaims` are the names of the claims that allow no writing.
 */
export function findSingletonReason(
  deployment: Fields,
  readOnlyClaims: readonly string[],
): SurgeObstacle | undefined {
  if (replicaCounts("Deployment", deployment).desired !== 1) return undefined;
  const { template, strategy } = fieldsOf(deployment["spec"]);
  const { metadata, spec } = fieldsOf(template);
  if (writesToSharedVolume(fieldsOf(spec), readOnlyClaims)) return "single-writer";
  if (hasFixedAddress(fieldsOf(fieldsOf(metadata)["annotations"]))) return "fixed-address";
  // A percentage rounds down, so only 100% covers the one replica.
  const { maxUnavailable } = fieldsOf(fieldsOf(strategy)["rollingUpdate"]);
  return maxUnavailable === "100%" || Number(maxUnavailable) >= 1 ? "stops-first" : undefined;
}

function writesToSharedVolume(spec: Fields, readOnlyClaims: readonly string[]): boolean {
  const containers = [...listOf(spec["initContainers"]), ...listOf(spec["containers"])];
  const mounts = containers.flatMap(({ volumeMounts }) => listOf(volumeMounts));
  return listOf(spec["volumes"]).some((volume) => {
    const kind = ["persistentVolumeClaim", ...sharedFileSystems].find((each) => each in volume);
    if (kind === undefined) return false;
    const { readOnly, claimName } = fieldsOf(volume[kind]);
    if (readOnly === true || readOnlyClaims.includes(String(claimName))) return false;
    const own = mounts.filter(({ name }) => name === volume["name"]);
    return own.length === 0 || own.some((mount) => mount["readOnly"] !== true);
  });
}

function hasFixedAddress(annotations: Fields): boolean {
  const networks = textIn(annotations["k8s.v1.cni.cncf.io/networks"]) ?? "";
  return /"(?:ips|mac)"\s*:/.test(networks) || addressAnnotations.some((key) => key in annotations);
}

/** Whether the selector asks for its pods by a label. `true` and a selector that only excludes others do not. */
export function namesPods({
  matchLabels = {},
  matchExpressions = [],
}: LabelSelector = {}): boolean {
  if (Object.keys(matchLabels).length > 0) return true;
  return matchExpressions.some(({ operator }) => operator === "In" || operator === "Exists");
}
