/** A problem that exists in a cluster before an upgrade starts. */
export type Defect =
  /** A ready pod on the node whose PDB allows no disruptions. */
  | { readonly kind: "budget-without-disruptions"; readonly node: string }
  /** A pod on the node that is covered by two PDBs, each of which would allow its eviction. */
  | { readonly kind: "two-budgets"; readonly node: string }
  /** A pod without a controller. */
  | { readonly kind: "bare-pod"; readonly node: string }
  /** A pod on the node whose PersistentVolume is reachable only from that node. */
  | { readonly kind: "local-volume"; readonly node: string }
  /** A pod on the node that keeps its only copy of some data in this kind of volume, and can run anywhere. */
  | {
      readonly kind: "data-on-node";
      readonly node: string;
      readonly volume: "emptyDir" | "hostPath";
    }
  /** A pod on the node with this termination grace period. */
  | { readonly kind: "long-grace-period"; readonly node: string; readonly seconds: number }
  /** One workload fills every schedulable node, so none of its pods can be rescheduled. */
  | { readonly kind: "no-room-elsewhere" }
  /** A pod whose node selector matches only this node. */
  | { readonly kind: "pinned-to-node"; readonly node: string }
  /** Two workloads whose only replica runs on the node. */
  | { readonly kind: "last-replicas"; readonly node: string }
  /** The DaemonSet `network-plugin`, whose pods crash on nodes that run this Talos version. */
  | { readonly kind: "plugin-crashes"; readonly talosVersion: string }
  /**
   * Pods with this label `app` crash `afterSeconds` after each start, by default 1, and are restarted with the kubelet's
   * backoff. With `talosVersion` they do so only on that Talos, and with `without` only while no pod with that label is ready.
   */
  | {
      readonly kind: "pods-crash";
      readonly app: string;
      readonly talosVersion?: string;
      readonly without?: string;
      readonly afterSeconds?: number;
    }
  /** The control-plane component exits at once in this version. */
  | {
      readonly kind: "component-crashes";
      readonly component: string;
      readonly kubernetesVersion: string;
    }
  /** Under a kubelet of this version, all pods with the label `app` are unready, or only those that it has started. */
  | {
      readonly kind: "kubelet-breaks-pods";
      readonly app: string;
      readonly kubernetesVersion: string;
      readonly pods: "all" | "new";
      /** Default: every node. */
      readonly node?: string;
      /** Counted from the kubelet's start. Default: 0. */
      readonly afterSeconds?: number;
    }
  /** On this Talos version, `node` or every node lacks the item. By default it does so from its boot on, and for good. */
  | {
      readonly kind: "inventory-lost";
      readonly item: (typeof harmfulLosses)[number] | (typeof harmlessLosses)[number];
      readonly talosVersion: string;
      readonly node?: string;
      readonly afterSeconds?: number;
      readonly forSeconds?: number;
      /** How long a crashing service runs each time. Default: 1. */
      readonly runSeconds?: number;
    }
  /** The Kubernetes endpoint sends nothing to nodes with this Talos version, or to any node. In-process only. */
  | { readonly kind: "endpoint-skips-nodes"; readonly talosVersion?: string }
  /** The storage links of two nodes are connected without a switch, so each has a carrier only while the other node is up. */
  | { readonly kind: "direct-cable"; readonly nodes: readonly [string, string] }
  /** The node has a GPU that this Talos version does not detect. */
  | { readonly kind: "gpu-not-found"; readonly node: string; readonly talosVersion: string }
  /** Nodes that run this Talos version, or only the named one, drop pod traffic to and from other nodes. Their pods stay ready. */
  | { readonly kind: "pod-network-down"; readonly talosVersion: string; readonly node?: string }
  /** A node drops pod traffic to and from other nodes while it has a ready pod with this image. */
  | { readonly kind: "image-cuts-pod-network"; readonly image: string }
  /** The pods of a node lose DNS, Services or the pods of other nodes, while all that is given holds for that node. */
  | {
      readonly kind: "pod-path-lost";
      readonly path: PodPath;
      readonly node?: string;
      readonly talosVersion?: string;
      readonly kubeletVersion?: string;
      /** That of a ready pod on the node, such as kube-proxy or an add-on. */
      readonly image?: string;
      /** Counted from when that began to hold, and again from each boot. Default: 0. */
      readonly afterSeconds?: number;
    }
  /** The image of a pod that checks the network has neither getent nor openssl. */
  | { readonly kind: "image-lacks-tools" }
  /** kube-proxy of this version, or on this Talos, is ready, but cannot write its rules. */
  | {
      readonly kind: "proxy-cannot-sync";
      readonly kubernetesVersion?: string;
      readonly talosVersion?: string;
    }
  /** `upgrade-k8s` reads the manifests before Talos has rendered kube-proxy's new image, and exits with 0. In-process only. */
  | { readonly kind: "stale-proxy-manifest" }
  /** kube-proxy of this version runs, but logs nothing and does not listen on its health port. */
  | { readonly kind: "proxy-opens-no-port"; readonly kubernetesVersion: string }
  /** A shutdown fails the node's DaemonSet pods, and their controller is in backoff, so it does not delete them. */
  | { readonly kind: "daemon-set-backoff" }
  /** The upgrader reaches the API servers only through the cluster's endpoint. */
  | { readonly kind: "private-api-servers" }
  /** The node's etcd member raises NOSPACE. */
  | { readonly kind: "etcd-alarm"; readonly node: string }
  /** The node's etcd member has not been promoted to a voter. */
  | { readonly kind: "etcd-learner"; readonly node: string }
  /** The node's etcd member omits another member from its member list. */
  | { readonly kind: "differing-member-list"; readonly node: string }
  /** The control-plane node has no etcd member. */
  | { readonly kind: "missing-member"; readonly node: string }
  /** An operator left the node cordoned. */
  | { readonly kind: "human-cordon"; readonly node: string }
  /** The node's clock is ahead by `skewMs`, or behind if it is negative. */
  | { readonly kind: "clock-skew"; readonly node: string; readonly skewMs: number }
  /** Whenever one of their pods is deleted, the controllers of Deployments and StatefulSets pause for `delayMs`. */
  | { readonly kind: "slow-controllers"; readonly delayMs: number }
  /** A client requests an API version that a later Kubernetes release removes. */
  | ({ readonly kind: "deprecated-api-in-use" } & DeprecatedApi)
  /** An object of a resource that a later Kubernetes release removes. Clients also request it. */
  | ({
      readonly kind: "removed-resource-in-use";
      /** Such as `PodSchedulingContext`. */
      readonly objectKind: string;
      readonly name: string;
    } & DeprecatedApi)
  /** The node's kubelet runs an image other than the Talos default. */
  | {
      readonly kind: "overridden-kubelet-image";
      readonly node: string;
      /** Without its tag, such as `registry.example.org/kubelet`. */
      readonly repository: string;
    }
  /** The partition that receives new boot assets (BOOT with GRUB, EFI with systemd-boot) has this size. */
  | { readonly kind: "small-boot-partition"; readonly node: string; readonly sizeBytes: number }
  /** The cluster shows signs of being managed by another upgrade tool. */
  | { readonly kind: "managed-elsewhere"; readonly by: "omni" | "tuppr" | "cluster-api" }
  /** The node's machine configuration has a field or a document that talosctl rejects as unknown. */
  | {
      readonly kind: "rejected-configuration";
      readonly node: string;
      readonly part: "field" | "document";
    }
  /** An object that Talos wrote was changed. */
  | { readonly kind: "changed-object"; readonly object: "coredns" | "kube-proxy" }
  /** The inventory lists an existing object that is no longer in Talos' manifests. */
  | { readonly kind: "stale-inventory-object"; readonly name: string }
  /** Talos discovery is disabled or unreachable, so each machine lists only itself. */
  | { readonly kind: "discovery-away" }
  /** The machine also has a public address, behind a firewall that blocks Talos. */
  | { readonly kind: "public-address"; readonly node: string; readonly address: string }
  /** A worker that runs another operating system, such as `Ubuntu 22.04.5 LTS`. */
  | {
      readonly kind: "another-system";
      readonly name: string;
      readonly address: string;
      readonly system: string;
    }
  /** The machine has no Node, because its configuration sets `skipNodeRegistration`. */
  | { readonly kind: "never-registered"; readonly node: string }
  /** The machine was renamed, and the Node with its previous name still exists. */
  | { readonly kind: "left-behind-node"; readonly node: string; readonly name: string }
  /** The kubeconfig user lacks this permission, such as `create` on `leases`. */
  | { readonly kind: "missing-permission"; readonly verb: string; readonly resource: string }
  /** The image factory cannot build this extension, such as `siderolabs/iscsi-tools`, for a Talos version. */
  | {
      readonly kind: "missing-extension";
      readonly extension: string;
      readonly talosVersion: string;
    };

/**
 * What the pods of a node can lose, while they stay ready and every host still reaches them.
 *
 * - `dns`: their UDP packets to Services, as with a wrong checksum. TCP works.
 * - `services`: all their packets to cluster IPs, which include that of DNS.
 * - `pod-traffic`: the packets between them and the pods of other nodes, in both directions.
 */
export type PodPath = "dns" | "services" | "pod-traffic";

/** `link` is a network card without its driver. */
export const harmfulLosses = [
  "carrier",
  "link",
  "bond-member",
  "default-route",
  "resolvers",
  "extension-service",
  "link-use",
] as const;

/** `passed-through` is a network card that a pod has taken, and `driver` that of an unused GPU. */
export const harmlessLosses = ["unused-port", "link-name", "passed-through", "driver"] as const;

/** An API version that is scheduled for removal. */
export interface DeprecatedApi {
  /** Group and version, such as `flowcontrol.apiserver.k8s.io/v1beta3`. */
  readonly apiVersion: string;
  /** Plural, such as `flowschemas`. */
  readonly resource: string;
  /** The Kubernetes minor that no longer serves it, such as `1.32`. */
  readonly removedIn: string;
}

/** A problem with the client's credentials, present from the start. */
export type AccessDefect =
  /** The client certificate of the talosconfig expires `inMs` after the start. */
  | { readonly kind: "certificate-expires-soon"; readonly inMs: number }
  /** The talosconfig's only role is os:reader. */
  | { readonly kind: "reader-only" };

export type DefectOf<Kind extends Defect["kind"]> = Extract<Defect, { readonly kind: Kind }>;
