import { type KubernetesApi, type TalosApi, unlessPortError } from "../ports";
import { UpgradeError } from "../errors/upgrade-error";
import type { ClusterSnapshot } from "../model/snapshot";
import { allowEntries, type AllowFields, allows } from "../model/allow";

interface ClusterSources {
  /** Read through the talosconfig and the kubeconfig that is in use. */
  readonly snapshot: ClusterSnapshot;
  /** Queried directly, because the UUIDs in a snapshot may come from the Node objects. */
  readonly talos: Pick<TalosApi, "systemUuid">;
  /** The Kubernetes API through the kubeconfig in use. */
  readonly inUse: Pick<KubernetesApi, "nodes">;
  /** The Kubernetes API through the kubeconfig from Talos. Undefined if that is the one in use. */
  readonly throughTalos: Pick<KubernetesApi, "clusterUid"> | undefined;
}

/**
 * Throws CLUSTER_MISMATCH unless the talosconfig and the given kubeconfig point to the same cluster. Compares the UIDs
 * of `kube-system` or, if the endpoint from Talos is unreachable, each machine's system UUID with that of its Node.
 */
export async function assertSameCluster(sources: ClusterSources): Promise<void> {
  if (sources.throughTalos === undefined) return;
  const uid = await unlessPortError(sources.throughTalos.clusterUid(), "unreachable");
  if (uid === undefined) {
    await assertSameMachines(sources);
    return;
  }
  if (uid === sources.snapshot.clusterUid) return;
  throw new UpgradeError("CLUSTER_MISMATCH", {
    values: {
      difference: `kube-system has the UID ${uid} through Talos and ${sources.snapshot.clusterUid} through the kubeconfig`,
    },
  });
}

export interface ClusterIdentity {
  /** From state; undefined or empty before the first run. */
  readonly storedUid: string | undefined;
  readonly liveUid: string;
  readonly request: AllowFields;
}

/** False if the Pulumi state is for another cluster, unless `cluster-changed` is allowed. */
export function isKnownCluster({ storedUid, liveUid, request }: ClusterIdentity): boolean {
  if (storedUid === undefined || storedUid === "" || storedUid === liveUid) return true;
  return allows(request, "cluster-changed");
}

/** Throws CLUSTER_CHANGED. */
export function assertKnownCluster(identity: ClusterIdentity): void {
  if (isKnownCluster(identity)) return;
  const { storedUid = "", liveUid, request } = identity;
  throw new UpgradeError("CLUSTER_CHANGED", {
    values: { stored: storedUid, live: liveUid },
  }).withAllowed(allowEntries(request), request.allowScope);
}

async function assertSameMachines({ snapshot, talos, inUse }: ClusterSources): Promise<void> {
  const kubernetesNodes = await inUse.nodes();
  const compared = await Promise.all(
    snapshot.nodes.map(async ({ name, address }) => {
      const seen = kubernetesNodes.find((node) => node.name === name);
      const isSame =
        seen !== undefined && isSameUuid(await talos.systemUuid(address), seen.systemUuid);
      return { name, isSame, isStale: seen?.ready === false };
    }),
  );
  // A Node that is not Ready shows the UUID of an earlier boot, which a new bootloader may have changed.
  const hasMatch = compared.some(({ isSame }) => isSame);
  const differing = compared.filter(({ isSame, isStale }) => !isSame && !(isStale && hasMatch));
  if (differing.length === 0) return;
  const names = differing.map(({ name }) => name).join(", ");
  throw new UpgradeError("CLUSTER_MISMATCH", {
    values: {
      difference: `the endpoint from Talos is unreachable, and the system UUIDs of ${names} do not match their Nodes`,
    },
  });
}

/**
 * Whether two UUIDs identify the same machine. An empty UUID never matches. The first three groups may be byte-swapped:
 * SMBIOS 2.6 changed their byte order, and not every reader accounts for it (DMTF DSP0134, "System — UUID").
 */
export function isSameUuid(left: string, right: string): boolean {
  const [wanted, seen] = [left.toLowerCase(), right.toLowerCase()];
  return wanted !== "" && (wanted === seen || swapped(wanted) === seen);
}

function swapped(uuid: string): string {
  return uuid
    .split("-")
    .map((group, index) => (index < 3 ? (group.match(/../g) ?? []).reverse().join("") : group))
    .join("-");
}
