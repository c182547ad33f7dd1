import type { Node, StrayNode, UnreadableNode } from "./node";
import type { Version } from "./version";

/** An etcd member as one member's list names it. */
export interface EtcdMember {
  /** 16 hexadecimal digits. */
  readonly id: string;
  /** Empty while the member has not started. */
  readonly name: string;
  readonly isLearner: boolean;
  readonly peerUrls: readonly string[];
}

/**
 * etcd as one member sees it. A learner tells only its status (etcd v3.6 server/etcdserver/api/v3rpc/util.go,
 * isRPCSupportedForLearner).
 */
export interface EtcdView {
  /** Name of the node that answered. */
  readonly node: string;
  readonly memberId: string;
  /** 16 zeros when this member knows no leader. */
  readonly leaderId: string;
  readonly raftTerm: number;
  /** What the member knew as committed when the look began. */
  readonly raftIndex: number;
  /** What it had applied when the look ended. */
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  /** What its status names besides alarms and a missing leader. */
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

/** The observed cluster, one value. Nothing in it is secret. */
export interface ClusterSnapshot {
  /** UID of the `kube-system` namespace: the cluster's identity. */
  readonly clusterUid: string;
  /** Sorted by name. */
  readonly nodes: readonly Node[];
  readonly unreadable: readonly UnreadableNode[];
  /** Sorted by name; absent where there are none. */
  readonly strays?: readonly StrayNode[];
  /** Machines that only Talos discovery knows, gone or still being installed; sorted, absent if there are none. */
  readonly leftOut?: readonly string[];
  /** One for each control-plane node that answered. */
  readonly etcd: readonly EtcdView[];
  /** kube-proxy pods that Talos manages; empty where the cluster runs none. */
  readonly kubeProxy: readonly ComponentPod[];
  /** kube-proxy pods that `upgrade-k8s` does not update, so their version is ignored; absent if there are none. */
  readonly unmanagedKubeProxy?: readonly UnmanagedPod[];
}

/** The nodes of a cluster, read or not. */
export type NodesOf = Pick<ClusterSnapshot, "nodes" | "unreadable" | "strays">;

/** Every machine of the cluster that is there and could not be read, also where the upgrade leaves it out. */
export function unreadNodes({
  unreadable,
  strays = [],
}: Omit<NodesOf, "nodes">): readonly Pick<UnreadableNode, "name" | "address">[] {
  return [...unreadable, ...strays.filter(({ spared }) => spared !== undefined)];
}

/** Talos versions of all nodes that were read. */
export function talosVersionsOf(cluster: {
  readonly nodes: readonly Pick<Node, "talosVersion">[];
}): readonly Version[] {
  return cluster.nodes.map((node) => node.talosVersion);
}

/** Versions of all that is Kubernetes: control-plane components, kube-proxy pods and kubelets. */
export function kubernetesVersionsOf(snapshot: ClusterSnapshot): readonly Version[] {
  return [
    ...snapshot.nodes.flatMap((node) => node.components.map((component) => component.version)),
    ...snapshot.kubeProxy.map((pod) => pod.version),
    ...snapshot.nodes.map((node) => node.kubeletVersion),
  ];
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
