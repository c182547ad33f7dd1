import type { Clock, KubernetesApi, KubernetesNodeFacts, TalosApi } from "../ports";
import { type BackupSubject, versionRange } from "../backup/subject";
import { reachable } from "./read-cluster";
import { readEtcdViews } from "./read-etcd-views";

interface BackupObservationPorts {
  readonly talos: Pick<TalosApi, "etcdStatus" | "etcdMembers" | "etcdAlarms">;
  readonly kubernetes: Pick<KubernetesApi, "nodes" | "clusterUid">;
  readonly clock: Pick<Clock, "sleep">;
}

/**
 * Reads what a backup needs to know about a cluster, using only the Talos role os:etcd:backup (v1.13.0
 * internal/app/machined/pkg/system/services/machined.go). Throws CLUSTER_UNREACHABLE; changes nothing.
 */
export async function observeForBackup({
  talos,
  kubernetes,
  clock,
}: BackupObservationPorts): Promise<BackupSubject> {
  const [clusterUid, known] = await Promise.all([
    reachable("Kubernetes API", kubernetes.clusterUid()),
    reachable("Kubernetes API", kubernetes.nodes()),
  ]);
  const nodes = known.flatMap(nodeOf);
  const members = nodes.filter(({ role }) => role === "controlplane");
  const views = await readEtcdViews(
    { talos, clock },
    members.map(({ address }) => address),
  );
  return {
    clusterUid,
    nodes,
    unread: known
      .filter((node) => nodeOf(node).length === 0)
      .map(({ name, role }) => ({
        name,
        role,
        reason: "its Node has no address or does not run Talos",
      })),
    etcd: views.map(({ address, ...view }) => ({
      ...view,
      node: members.find((node) => node.address === address)?.name ?? address,
    })),
    ...versionRange(
      nodes.map(({ talosVersion }) => talosVersion),
      known.flatMap((node) => (nodeOf(node).length === 0 ? [] : node.kubeletVersion)),
    ),
  };
}

/** Empty if the Node has no address or no Talos version. */
function nodeOf({ name, addresses, role, osImage }: KubernetesNodeFacts) {
  const [address] = addresses;
  const talosVersion = /\(v(\d+\.\d+\.\d+[^)]*)\)/.exec(osImage)?.[1];
  return address === undefined || talosVersion === undefined
    ? []
    : [{ name, address, role, talosVersion }];
}
