import type { Node, UnmanagedNode, UnreadableNode } from "./node";
import type { Version } from "./version";

/** An entry of an etcd member list. */
export interface EtcdMember {
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** Empty while the member has not started. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
}

/**
 * etcd as one member sees it. A learner reports only its status (etcd v3.6 server/etcdserver/api/v3rpc/util.go,
 * isRPCSupportedForLearner).
 */
export interface EtcdView {
  /** Name of the node that responded. */
  readonly node: string;
  readonly memberId: string;
  /** Of the running etcd, such as `3.6.11`. */
  readonly version?: string;
  /** 16 zeros if this member has no leader. */
  readonly leaderId: string;
  readonly raftTerm: number;
  /** The committed index at the start of the observation. */
  readonly raftIndex: number;
  /** The applied index at the end of the observation. */
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  /** The errors in its status, except alarms and a missing leader. */
  readonly errors: readonly string[];
  /** Empty for a learner; every other member lists at least itself. */
  readonly members: readonly EtcdMember[];
  /** Of the whole cluster, such as `NOSPACE 8e9e05c52164694d`, with the member's id. */
  readonly alarms: readonly string[];
  readonly databaseSizeBytes: number;
}

/** A container of kube-proxy or another cluster-wide component, per pod. */
export interface ComponentPod {
  readonly component: string;
  readonly node: string;
  readonly version: Version;
  readonly ready: boolean;
}

/** A pod that is left over from a disabled component, or that the user deployed. */
export interface UnmanagedPod extends ComponentPod {
  /** Name of the DaemonSet that owns it; undefined if none does. */
  readonly daemonSet: string | undefined;
}

/** The observed cluster. Contains no secrets. */
export interface ClusterSnapshot {
  /** UID of the `kube-system` namespace: the cluster's identity. */
  readonly clusterUid: string;
  /** Sorted by name. */
  readonly nodes: readonly Node[];
  /** Workers whose Talos facts are those of an earlier observation. Absent if all nodes were read. */
  readonly settledWorkers?: ReadonlySet<string>;
  readonly unreadable: readonly UnreadableNode[];
  /** Sorted by name; absent where there are none. */
  readonly unmanagedNodes?: readonly UnmanagedNode[];
  /** Machines that only Talos discovery knows, gone or still being installed; sorted, absent if there are none. */
  readonly leftOut?: readonly string[];
  /**
   * ISO 8601: when a Node last became Ready, or a control-plane container last started. Absent if neither
   * has happened since the nodes joined.
   */
  readonly lastRestart?: string;
  /** One for each control-plane node that responded. */
  readonly etcd: readonly EtcdView[];
  /** kube-proxy pods that Talos manages; empty where the cluster runs none. */
  readonly kubeProxy: readonly ComponentPod[];
  /** kube-proxy pods that `upgrade-k8s` does not update, so their version is ignored; absent if there are none. */
  readonly unmanagedKubeProxy?: readonly UnmanagedPod[];
}

/** The nodes of a cluster, read or not. */
export type NodesOf = Pick<ClusterSnapshot, "nodes" | "unreadable" | "unmanagedNodes">;

/** Every machine that could not be read, including those that the upgrade skips. */
export function unreadNodes({
  unreadable,
  unmanagedNodes = [],
}: Omit<NodesOf, "nodes">): readonly Pick<UnreadableNode, "name" | "address">[] {
  return [...unreadable, ...unmanagedNodes.filter(({ skipped }) => skipped !== undefined)];
}

/** Whether a node of this name belongs to the cluster, read or not. */
export function hasNode(cluster: NodesOf, name: string): boolean {
  return [...cluster.nodes, ...unreadNodes(cluster)].some((node) => node.name === name);
}

export function controlPlaneOf({ nodes }: Pick<ClusterSnapshot, "nodes">): readonly Node[] {
  return nodes.filter(({ role }) => role === "controlplane");
}

/** Talos versions of all nodes that were read. */
export function talosVersionsOf(cluster: {
  readonly nodes: readonly Pick<Node, "talosVersion">[];
}): readonly Version[] {
  return cluster.nodes.map((node) => node.talosVersion);
}

/** Versions of all control-plane components, kube-proxy pods and kubelets. */
export function kubernetesVersionsOf(snapshot: ClusterSnapshot): readonly Version[] {
  return [
    ...snapshot.nodes.flatMap((node) => node.components.map((component) => component.version)),
    ...snapshot.kubeProxy.map((pod) => pod.version),
    ...snapshot.nodes.map((node) => node.kubeletVersion),
  ];
}

/** The version of each kube-apiserver. */
export function apiServerVersionsOf({ nodes }: ClusterSnapshot): readonly Version[] {
  const components = nodes.flatMap((node) => node.components);
  return components.flatMap(({ name, version }) => (name === "kube-apiserver" ? version : []));
}

type Progress = Pick<EtcdView, "raftIndex" | "raftAppliedIndex">;

/**
 * How many committed entries the member has not applied. The leader commits first, so the newest index is its own
 * (etcd v3.6.0 server/etcdserver/api/v3rpc/maintenance.go).
 */
export function applyLagOf(view: Progress, views: readonly Progress[]): number {
  const committed = Math.max(0, ...views.map(({ raftIndex }) => raftIndex));
  return Math.max(0, committed - view.raftAppliedIndex);
}
