/** A failure that is active while it is armed. `faults.ts` has the catalogue. Durations are in milliseconds. */
export type Fault =
  | NodeFault
  | TalosctlFault
  /** The registry does not have this image. */
  | { readonly kind: "image-missing"; readonly reference: string }
  /** The upgrader cannot reach the factory or the registries. The nodes can still pull from them. */
  | { readonly kind: "factory-unreachable" }
  /** Another session holds Talos' etcd upgrade mutex, so a legacy upgrade is rejected. */
  | { readonly kind: "upgrade-mutex-held" }
  /** The Kubernetes API is unreachable, although its pods and etcd are healthy. */
  | { readonly kind: "kubernetes-api-away" }
  /** The API server is overloaded and responds with 429 to one in `oneOf` requests. */
  | { readonly kind: "kubernetes-api-overloaded"; readonly oneOf: number }
  /** Every Kubernetes API response is delayed by `ms`. */
  | { readonly kind: "kubernetes-api-slow"; readonly ms: number }
  /**
   * Watches fail, while other requests work. `broken`: they end early. `silent`: they deliver nothing and never end.
   * `stale`: they deliver nothing, but end on time. `expired`: they end with 410 Gone.
   */
  | {
      readonly kind: "kubernetes-watch-fails";
      readonly how: "broken" | "silent" | "stale" | "expired";
    }
  /** The upgrader's clock is ahead of the cluster's by `ms`, or behind if it is negative. */
  | { readonly kind: "clock-jumps"; readonly ms: number }
  /** The upgrader's disk is full. */
  /** With `isForRestore`, it has room for backups, but not for restoring one. */
  | { readonly kind: "disk-full"; readonly isForRestore?: true }
  /** An operator adds a worker with this name that runs the same versions as the existing ones. */
  | { readonly kind: "operator-adds-worker"; readonly name: string };

/** Faults whose only parameter is the node. */
export type NodeFaultKind =
  /** The installer ends with exit code 1 before it has written the other slot. */
  | "installer-fails"
  /** The installer has switched the slot when it ends with exit code 1. */
  | "installer-fails-late"
  /** A freshly installed system does not boot: the node comes back on its old slot. */
  | "boot-fallback"
  /** A node that goes down stays down until the fault is cleared. */
  | "node-stays-down"
  /** A node boots without its machine configuration until the fault is cleared. */
  | "maintenance-mode"
  /** The installed system has none of its extensions. */
  | "extensions-lost"
  /** The installed system was built from the empty schematic. */
  | "another-schematic"
  /** An upgrade reports success but installs nothing, so the node reboots into the same system. */
  | "upgrade-exits-without-doing"
  /** An image pull stops making progress. */
  | "pull-stalls"
  /** The registry rejects the node's image pulls. */
  | "pull-fails"
  /** apid aborts every installer output stream. */
  | "apid-stream-dies"
  /** The control-plane node is unreachable as an endpoint, but reachable through other endpoints. */
  | "endpoint-dead"
  /** The node's etcd member has not been promoted to a voter. */
  | "etcd-learner"
  /** The node's etcd member raises NOSPACE. */
  | "etcd-alarm"
  /** The node's etcd member raises CORRUPT. */
  | "etcd-corrupt"
  /** The node's etcd member omits another member from its member list. */
  | "etcd-lists-differ"
  /** Leadership moves to the member of the node when that node is upgraded. */
  | "etcd-leader-moves"
  /** The node's etcd member does not start after a boot. */
  | "etcd-stays-down"
  /** kubelet runs but its Node is not Ready. */
  | "kubelet-not-ready"
  /** Every patch of the Node fails with a conflict. */
  | "patch-conflicts"
  /** Every eviction from the node is rejected, even if the pod's PDB allows it. */
  | "eviction-refused"
  /** Pods that are deleted on the node keep a finalizer indefinitely. */
  | "pod-stuck-terminating"
  | "operator-cordons"
  | "operator-uncordons"
  /** An operator permanently removes the worker. */
  | "operator-removes-worker"
  /** An operator replaces the worker with a new machine of the same name. */
  | "operator-replaces-worker";

type NodeFault =
  | { readonly kind: NodeFaultKind; readonly node: string }
  /** A boot takes `ms` longer. */
  | { readonly kind: "boot-slow"; readonly node: string; readonly ms: number }
  /** Every response of the node's apid is delayed by `ms`. */
  | { readonly kind: "apid-answers-late"; readonly node: string; readonly ms: number }
  /** Another node responds to requests for this node. */
  | { readonly kind: "apid-answers-for-another"; readonly node: string; readonly instead: string }
  /** The node has a different address until the fault is cleared. */
  | { readonly kind: "endpoint-moves"; readonly node: string; readonly address: string }
  /** The node's etcd member stops applying committed entries, and immediately falls `entries` behind. */
  | { readonly kind: "etcd-lagging"; readonly node: string; readonly entries: number }
  /** kubelet starts with a different version than the configured one. */
  | { readonly kind: "kubelet-other-version"; readonly node: string; readonly version: string }
  /** Another tool upgrades the node to the next patch, or reboots it. */
  | { readonly kind: "second-upgrader"; readonly node: string; readonly act: "upgrade" | "reboot" }
  /** An operator manually upgrades the node to this version. */
  | {
      readonly kind: "operator-upgrades";
      readonly node: string;
      readonly talosVersion: string;
    };

/** The talosctl commands that faults can affect. */
export type TalosctlCommand =
  | "health"
  | "etcd-snapshot"
  | "upgrade"
  | "upgrade-k8s"
  | "reboot"
  | "apply-config"
  | "patch"
  | "image-pull"
  | "validate"
  | "forfeit-leadership";

type TalosctlFault =
  /** Exits with code 0 without sending any request. */
  | { readonly kind: "talosctl-exits-without-doing"; readonly command: TalosctlCommand }
  /** Exits with code 1 after the operation succeeded. */
  | { readonly kind: "talosctl-fails-after-success"; readonly command: TalosctlCommand }
  /** Never exits, although the operation succeeded. */
  | { readonly kind: "talosctl-hangs-after-success"; readonly command: TalosctlCommand }
  /** Killed by a signal after `afterMs`. The operation continues in the cluster. */
  | {
      readonly kind: "talosctl-killed";
      readonly command: TalosctlCommand;
      readonly afterMs: number;
    }
  /** Fails because its stream breaks after `afterMs`. The operation continues in the cluster. */
  | {
      readonly kind: "talosctl-stream-dies";
      readonly command: TalosctlCommand;
      readonly afterMs: number;
    }
  /** The etcd snapshot file is corrupted while it is written to disk. */
  | { readonly kind: "talosctl-damages-file" };

export type FaultKind = Fault["kind"];

/** The fault of a kind. */
export type FaultOf<Kind extends FaultKind> = Kind extends NodeFaultKind
  ? { readonly kind: Kind; readonly node: string }
  : Extract<Fault, { readonly kind: Kind }>;

/** Faults without parameters. */
export type PlainFaultKind =
  | "factory-unreachable"
  | "upgrade-mutex-held"
  | "kubernetes-api-away"
  | "disk-full"
  | "talosctl-damages-file";

/** Faults that affect one node. */
export type KindOnNode = NodeFault["kind"];

/** Faults that affect one talosctl command. */
export type TalosctlFaultKind = Extract<
  TalosctlFault,
  { readonly command: TalosctlCommand }
>["kind"];
