import type { Node, UnreadableNode } from "../model/node";
import {
  type ClusterSnapshot,
  type EtcdView,
  kubernetesVersionsOf,
  talosVersionsOf,
} from "../model/snapshot";
import { highestVersion, lowestVersion, type Version } from "../model/version";
import type { BackupManifest } from "./manifest";

/** What a backup needs to know about its cluster. */
export interface BackupSubject {
  /** UID of the namespace `kube-system`. */
  readonly clusterUid: string;
  readonly nodes: readonly Pick<Node, "name" | "address" | "role" | "talosVersion" | "staged">[];
  /** Nodes that could not be read. The backup lacks their machine configurations. */
  readonly unread: readonly Pick<UnreadableNode, "name" | "role" | "reason">[];
  /** As each member sees it. */
  readonly etcd: readonly EtcdView[];
  /** The lowest running versions. */
  readonly versions: BackupManifest["versions"];
  /** Undefined if all nodes and components run the same versions. */
  readonly highestVersions?: BackupManifest["highestVersions"];
}

export function backupSubjectOf(snapshot: ClusterSnapshot): BackupSubject {
  const { clusterUid, nodes, unreadable, etcd } = snapshot;
  return {
    clusterUid,
    nodes,
    unread: unreadable,
    etcd,
    ...versionRange(talosVersionsOf(snapshot), kubernetesVersionsOf(snapshot)),
  };
}

/** The lowest of the running versions, and the highest if they are mixed. */
export function versionRange(
  talos: readonly Version[],
  kubernetes: readonly Version[],
): Pick<BackupSubject, "versions" | "highestVersions"> {
  const pairOf = (pick: typeof lowestVersion): BackupManifest["versions"] => ({
    talos: pick(talos) ?? "0.0.0",
    kubernetes: pick(kubernetes) ?? "0.0.0",
  });
  const [versions, highestVersions] = [pairOf(lowestVersion), pairOf(highestVersion)];
  const isMixed =
    versions.talos !== highestVersions.talos || versions.kubernetes !== highestVersions.kubernetes;
  return isMixed ? { versions, highestVersions } : { versions };
}

/** The part of a manifest that describes the cluster. */
export function factsOfCluster({
  etcd,
  versions,
  highestVersions,
  unread,
}: BackupSubject): Pick<BackupManifest, "members" | "versions" | "highestVersions"> {
  const responding = etcd.map(({ node, memberId }) => ({ name: node, memberId }));
  return {
    members: [...responding, ...unresponsiveMembers(etcd, unread)],
    versions,
    ...(highestVersions && { highestVersions }),
  };
}

/** Members that are listed but did not respond. A member that never started has no name and nothing to restore. */
function unresponsiveMembers(
  views: readonly EtcdView[],
  unread: BackupSubject["unread"],
): BackupManifest["members"] {
  const responding = new Set(views.map(({ memberId }) => memberId));
  const listed = new Map(views.flatMap(({ members }) => members.map(({ id, name }) => [id, name])));
  return [...listed]
    .filter(([id, name]) => name !== "" && !responding.has(id))
    .map(([memberId, name]) => ({ name: nodeNamed(name, unread) ?? name, memberId }));
}

/** A member has its machine's host name. The node name is lowercased and may add the domain (Talos, `registerWithFQDN`). */
function nodeNamed(member: string, unread: BackupSubject["unread"]): string | undefined {
  return unread.find(({ name }) => hostIn(name) === hostIn(member))?.name;
}

function hostIn(name: string): string {
  return name.toLowerCase().replace(/\..*$/s, "");
}

/** The nodes that have the cluster's key. */
export function controlPlaneAddresses({ nodes }: Pick<BackupSubject, "nodes">): readonly string[] {
  return nodes.flatMap(({ role, address }) => (role === "controlplane" ? address : []));
}
