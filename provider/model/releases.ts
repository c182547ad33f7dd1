import type { ConfiguredComponent, Role } from "./node";
import type { ReplacedExtension } from "./images";
import type { Severity } from "./plan";
import type { Hazard } from "./request";
import type { Version } from "./version";

/** What is known about Talos and Kubernetes releases. Minors are in ascending order. */
export interface SupportMatrix {
  /** The date of the data, such as `2026-12-26`. */
  readonly updated: string;
  readonly talos: readonly TalosMinor[];
  readonly kubernetes: readonly KubernetesMinor[];
  readonly badReleases: readonly BadRelease[];
  readonly advisories: readonly Advisory[];
}

/** The contents of a `supportMatrix` file. */
export type MatrixAdditions = Partial<SupportMatrix>;

/** An inclusive range of minors of major 1: `{ from: 31, to: 36 }` is 1.31 to 1.36. */
export interface MinorRange {
  readonly from: number;
  readonly to: number;
}

export interface Minor {
  /** Such as `1.13`. */
  readonly minor: string;
  /** The newest good patch. A hop that only passes through this minor ends on it. */
  readonly latest: Version;
  /** The newest patch that dated data lists. That says only that it exists: see `reviewedUpTo`. */
  readonly coveredUpTo?: Version;
  /** A URL, or the path of the user's file. */
  readonly source: string;
}

export interface TalosMinor extends Minor {
  /** The newest release whose notes were reviewed for advisories. Absent if none was. */
  readonly reviewedUpTo?: Version;
  /** Talos minors over which its installer may be installed, from above and from below. */
  readonly hosts: MinorRange;
  /** Kubernetes minors that it accepts. */
  readonly kubernetes: MinorRange;
  /** Such as `3.6`. */
  readonly etcd: string;
  /** The tag of the etcd that its releases ship, by npm semver range of Talos versions. It need not list all of them. */
  readonly etcdVersions?: Readonly<Record<string, string>>;
  readonly upgradeApi: "legacy" | "lifecycle";
  /** Where its installer is published. */
  readonly installers: readonly ("ghcr" | "factory")[];
  /** Older clients of this minor have a defect in `upgrade-k8s`, such as siderolabs/talos#14258. */
  readonly oldestTalosctl?: Version;
  /** talosctl of this minor and later ones cannot pull images on nodes before this version. */
  readonly oldestNodeForPull?: Version;
  /** The Kubernetes version of components whose image is not configured, by npm semver range of Talos versions. */
  readonly defaultKubernetes?: Readonly<Record<string, Version>>;
  /** Replacements that begin with this minor. They apply to all later ones too. */
  readonly replacedExtensions?: readonly ReplacedExtension[];
}

/** A component that is given a removed flag, feature gate or admission plugin does not start. */
export interface KubernetesMinor extends Minor {
  /** How many minors a kubelet may be older than its API server (Kubernetes, Version Skew Policy). */
  readonly kubeletSkew: number;
  /** Such as `flowcontrol.apiserver.k8s.io/v1beta3`. */
  readonly removedApis?: readonly string[];
  /** Without leading dashes. */
  readonly removedFlags?: Partial<Readonly<Record<ConfiguredComponent, readonly string[]>>>;
  /** Absent if it is not known which were removed. */
  readonly removedFeatureGates?: readonly string[];
  /** Gates that accept only one value from this minor on, such as `NodeSwap=true`. */
  readonly lockedFeatureGates?: readonly string[];
  /** Group versions that `--runtime-config` must no longer name, such as `networking.k8s.io/v1alpha1`. */
  readonly unregisteredApis?: readonly string[];
  readonly removedAdmissionPlugins?: readonly string[];
  /** `talosctl upgrade-k8s` refuses this minor while such objects exist: `resource.k8s.io/v1alpha3 podschedulingcontexts`. */
  readonly refusedResources?: readonly string[];
}

/** Properties of a node that the path search can take into account. */
export const nodeTraits = [
  /** GRUB with extra kernel arguments that do not come with the image. */
  "legacy-path",
  /** The node runs an installer image of `ghcr.io/siderolabs`. */
  "ghcr-installer",
  /** Extensions come from `.machine.install.extensions`, not from the image. */
  "install-extensions",
  /** Another system, such as Omni, writes META keys that Talos owns. */
  "writes-meta",
  /** Talos mounts volumes of the machine configuration under `/var/mnt`. */
  "user-volumes",
] as const;

export type NodeTrait = (typeof nodeTraits)[number];

export const badReleaseEffects = [
  "forbid",
  /** Taken only if there is no other path, even at the price of a reboot. */
  "avoid",
  "note",
  /** What is avoided is a Kubernetes hop while a node runs a Talos in the range `to`. */
  "avoid-kubernetes-upgrade",
] as const;

/** A Talos upgrade that the path search forbids, avoids or mentions in the plan. */
export interface BadRelease {
  /** Permanent, in kebab-case. */
  readonly code: string;
  /** npm semver ranges; pre-releases count. */
  readonly from: string;
  readonly to: string;
  /** It applies only to nodes that run such a Kubernetes. */
  readonly kubernetes?: string;
  /** With `etcd-members`: it applies only to members that run such an etcd. */
  readonly etcd?: string;
  /** `etcd-members`: a member moves to a newer etcd minor, and any member of an older one is in the range `from`. */
  readonly cluster: "any" | "etcd-members" | NodeTrait;
  readonly effect: (typeof badReleaseEffects)[number];
  /** What the hop needs in `allow` if it cannot be avoided. */
  readonly hazard?: Hazard;
  /** A clause without a full stop. */
  readonly problem: string;
  /** A noun phrase, such as `a later patch of 1.13`. */
  readonly remedy: string;
  readonly source: string;
}

/** A known problem of an upgrade, reported as a finding for the nodes that it applies to. */
export interface Advisory {
  /** The finding's code. Permanent, in kebab-case. */
  readonly code: string;
  /** `etcd`: it applies to control-plane nodes whose member moves to another minor. */
  readonly component: "talos" | "kubernetes" | "etcd";
  /** npm semver ranges of the versions before and after one hop; pre-releases count. */
  readonly from: string;
  readonly to: string;
  /** It applies only to nodes that run a Talos in this range when the hop starts. */
  readonly talos?: string;
  readonly when?: Condition;
  readonly severity: Severity;
  /** Listed in `allow`, it turns a blocker into a warning. */
  readonly hazard?: Hazard;
  /** `<from>` and `<to>` are replaced by the minors before and after the change. */
  readonly message: string;
  /** One sentence with the consequence, for a crowded screen. */
  readonly summary?: string | undefined;
  /** `<addresses>` is replaced by the addresses of the affected nodes, separated by spaces. */
  readonly remedy: string;
  /** `remove-fields`: the finding ends with the commands that delete the fields that met the condition. */
  readonly fix?: "remove-fields";
  /** A URL. */
  readonly source: string;
}

/** A condition on one node. All fields that are present must hold. `*` in a name or value matches any text. */
export interface Condition {
  readonly role?: Role;
  /** The node has an extension of this name: in the requested schematic if there is one, else in its running image. */
  readonly extension?: string;
  /** The machine configuration has a document of this kind. `path` is then looked up only there. */
  readonly kind?: string;
  /**
   * A document has a field at this path, such as `cluster.etcd.extraArgs.experimental-*`. Lists are searched. A final
   * `**` stands for every scalar at any depth.
   */
  readonly path?: string;
  /** The field at `path` has this value, or is a list that has it. */
  readonly value?: string;
  /** The field at `path` is a whole number, or is a list that has one. */
  readonly type?: "integer";
  /** Holds for some node of the cluster, which need not be this one. */
  readonly anyNode?: Condition;
  readonly all?: readonly Condition[];
  readonly any?: readonly Condition[];
  readonly not?: Condition;
}
