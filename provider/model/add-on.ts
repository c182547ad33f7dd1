/** Selects pods. A pod must meet every field that is set. */
export interface PodMatcher {
  /** A label selector in the syntax of `kubectl -l`. */
  readonly labels?: string;
  /** A regular expression. */
  readonly namespace?: string;
  /** The kind of the pod's controller. */
  readonly ownerKind?: string;
}

/** Has the fields of `PodMatcher`, and these, which describe the pods that it selects. */
export interface PodRule extends PodMatcher {
  /** It keeps running although its `restartPolicy` is not `Always`. Requires `ownerKind`. */
  readonly longLived?: boolean;
  /** It serves only its own node, so its eviction is no outage. */
  readonly perNode?: boolean;
  /** It normally stops long before its termination grace period ends. */
  readonly stopsEarly?: boolean;
  /** It has no work to finish although its `restartPolicy` is not `Always`, so it is not waited for. */
  readonly idle?: boolean;
  /** A refused eviction makes its operator move it, so the drain keeps waiting. */
  readonly leavesOnEviction?: boolean;
  /** Mount paths at which it keeps data. The preview refuses to delete an emptyDir volume with one of them. */
  readonly dataDirectories?: readonly string[];
  /**
   * Mount paths that the ready pods of one workload copy from each other. An emptyDir volume there needs no consent while
   * another of them is ready and stays.
   */
  readonly replicatedDirectories?: readonly string[];
  /** Clients may reach the cluster through it: as a proxy of the Kubernetes API, or as a router for both APIs. */
  readonly carries?: "kubernetes-api" | "network";
}

/** The pod of an application that takes the writes. */
export interface PrimaryRule {
  /** Label selectors, of which the primary matches at least one. */
  readonly labels: readonly string[];
  /** Whether the operator promotes a replica when the primary's node is cordoned. */
  readonly switchover: "on-cordon" | "if-configured" | "never";
  /** The switchover waits for every other instance that is running to be ready, and not just for one. */
  readonly needsAllReplicas?: boolean;
}

/**
 * When an operator lets a pod go that its PodDisruptionBudget blocks.
 *
 * - `on-cordon`: once the pod's node is cordoned or its eviction is requested.
 * - `on-drain`: once the application has recovered. After the first eviction, it releases all pods of that node.
 * - `after-recovery`: once the application has recovered, and then only as many pods as the PDB allows.
 * - `if-configured`: like `on-cordon`, but only with a setting or a component that the run cannot see.
 */
export type PdbRelease = "on-cordon" | "on-drain" | "after-recovery" | "if-configured";

/** Selects PodDisruptionBudgets. A PDB must meet every field that is set. */
export interface PdbRule {
  /** A regular expression. */
  readonly name?: string;
  /** A regular expression. */
  readonly namespace?: string;
  /** The kind of the controller of the PDB or of one of its pods. */
  readonly ownerKind?: string;
  /** When the operator lets the pods go. `on-drain` releases all pods of a node after the first eviction. */
  readonly release: PdbRelease;
}

/** CEL expressions over `object`, `spec`, `status` and `metadata` of a custom resource. */
export interface ResourceRule {
  /** The first that the API server serves is read. */
  readonly apiVersions: readonly string[];
  readonly kind: string;
  /** True if it can lose a node now. Replaces the comparison by conventions. */
  readonly safe?: string;
  /** A resource that is not safe before the run gets a warning, and is not waited for. */
  readonly toleratedAtStart?: boolean;
  /** True during an operation that the loss of a node would interrupt, such as a backup. */
  readonly busy?: string;
  /** True if `unchecked` does not apply to it. */
  readonly verified?: string;
  /** True if it wants no pods, whatever its replica count says. */
  readonly stopped?: string;
  /** True if the pods that it owns, directly or not, have no work to finish. Default: `busy` is false. */
  readonly idle?: string;
  /** True if an eviction shuts it down. If it is false, an eviction moves it without downtime. */
  readonly stopsOnEviction?: string;
  /** True if the eviction of its pods is refused, however long the drain waits. */
  readonly refusesEviction?: string;
}

/** Kubernetes objects do not show whether the data is replicated. */
export interface Unchecked {
  /** One clause without a full stop. */
  readonly reason: string;
  /** A setting of the add-on that solves it, in the form of `Advice`. */
  readonly remedy?: string;
  /** A Prometheus query whose result is 0 while all replicas are in sync. */
  readonly query?: string;
}

/**
 * Full sentences. `{namespace}` and `{name}` stand for the application, `{pod}` and `{owner}` for a pod and its controller.
 * A `talosctl` or `kubectl` command in backticks is printed with the flags that select the stack's cluster.
 */
export interface Advice {
  /** For a PDB that cannot allow a disruption although all replicas are ready. */
  readonly blockedPdb?: string;
  /** For a PDB whose pods the operator may release: what that depends on. */
  readonly release?: string;
  /** For a resource that an eviction shuts down, or that refuses it. */
  readonly eviction?: string;
  /** For a restarted pod that may not become ready until a person acts. */
  readonly unready?: string;
}

/** The Kubernetes versions that the releases of an add-on support. */
export interface AddOnReleases {
  /** The end of the repository of an image whose tag is the add-on's version, such as `rook/ceph`. */
  readonly image: string;
  /** By minor of the add-on, a range of Kubernetes minors, such as `{ "1.19": "1.30 - 1.35" }`. */
  readonly kubernetes: Readonly<Record<string, string>>;
}

/** What is known of an operator or a storage system. Without `pods`, its resources concern every node. */
export interface AddOn {
  readonly name: string;
  /** Where the facts come from. */
  readonly sources?: readonly string[];
  /** Its pods. The first rule that matches applies. */
  readonly pods?: readonly PodRule[];
  /** The pod label whose value names the application. Default: the name of the pod's controller. */
  readonly nameLabel?: string;
  readonly primary?: PrimaryRule;
  /** The first rule that matches applies. Any other PDB is expected to stay as it is. */
  readonly pdbs?: readonly PdbRule[];
  readonly resources?: readonly ResourceRule[];
  /** API groups whose resources are not compared by conventions. */
  readonly ignoredGroups?: readonly string[];
  /** Regular expressions for the names of its CSI drivers. Their volumes get a warning only if `unchecked` is set. */
  readonly csiDrivers?: readonly string[];
  readonly unchecked?: Unchecked;
  readonly advice?: Advice;
  readonly releases?: AddOnReleases;
}
