import type { ReplacedExtension } from "./images";
import type { Hazard } from "./request";
import { isAtLeastMinor, type Version } from "./version";

/** Kubernetes goes one move up on the whole cluster. */
export interface UpgradeKubernetes {
  readonly kind: "upgrade-kubernetes";
  /** The lowest version running now. */
  readonly from: Version;
  readonly to: Version;
  readonly prune: boolean;
}

/** One node gets a new Talos image and boots it. */
export interface UpgradeNode {
  readonly kind: "upgrade-control-plane-node" | "upgrade-worker";
  /** Node name. */
  readonly node: string;
  readonly address: string;
  readonly from: Version;
  readonly to: Version;
  /** Installer image reference, schematic kept. */
  readonly image: string;
  /** Needs talosctl's `--legacy`: GRUB with extra kernel arguments (talos#13967). */
  readonly legacy: boolean;
  /** The schematic that an earlier upgrade gave the node and that it did not come back with. */
  readonly owedSchematic?: string;
  /** Names of the extensions that an earlier upgrade lost and this one must bring back; absent where none were lost. */
  readonly owedExtensions?: readonly string[];
  /** Extensions for which images of this version contain another one; absent if there are none. */
  readonly replacedExtensions?: readonly ReplacedExtension[];
}

/** Whether Talos checks etcd and drains the node by itself: up to 1.12, and where that way is asked for. */
export function takesLegacyPath({ legacy, from }: Pick<UpgradeNode, "legacy" | "from">): boolean {
  return legacy || !isAtLeastMinor(from, 13);
}

/** A node that an earlier run of ours cordoned and left so becomes as schedulable as it was before. */
export interface RestoreCordon {
  readonly kind: "restore-cordon";
  /** Node name. */
  readonly node: string;
  /** A human had cordoned it before: only our mark goes. */
  readonly staysCordoned: boolean;
}

/** A node has a mark of an earlier upgrade that is obsolete, or that `allow` lifts by name. */
export interface ClearFallback {
  readonly kind: "lift-fallback";
  /** Node name. */
  readonly node: string;
}

/** A killed run has begun its hooks, and those after it are still to be run. */
export interface FinishHooks {
  readonly kind: "finish-hooks";
}

/** The profile file names other versions than requested. */
export interface UpdateProfile {
  readonly kind: "update-profile";
  readonly path: string;
  /** What is written anew in it. */
  readonly moves: readonly ProfileMove[];
}

export interface ProfileMove {
  readonly component: "Talos" | "Kubernetes";
  /** As the file names it, which need not be what runs. */
  readonly from: Version;
  readonly to: Version;
}

export type PendingChange =
  RestoreCordon | ClearFallback | UpgradeKubernetes | UpgradeNode | FinishHooks | UpdateProfile;

/**
 * Kubernetes goes to a version, or Talos to a version and image on every node that waits for it. The cluster stays
 * inside the support matrix all the time.
 */
export interface Hop {
  readonly kind: "kubernetes" | "talos";
  /** The lowest version that runs before it, of the component that moves. */
  readonly from: Version;
  readonly to: Version;
  /** Why it comes now: a clause without full stop, for people. */
  readonly reason: string;
  readonly hazards: readonly Hazard[];
  /** One change of Kubernetes, or the nodes: control-plane nodes first, each kind sorted by name. */
  readonly changes: readonly (UpgradeKubernetes | UpgradeNode)[];
}

/** A pair of versions that could be asked for instead. */
export interface VersionPair {
  readonly talos: Version;
  readonly kubernetes: Version;
}

/** A reason why the plan cannot run, with what to type next. */
export interface Refusal {
  readonly code: string;
  readonly message: string;
  /** Name of the node that it is about, where it is about one. */
  readonly node?: string;
  /** The hazard which, named in `allow`, lifts this refusal. */
  readonly hazard: Hazard | undefined;
  /** The node that fell back and which, named in `allow` as `retry-fallback:<node>`, lifts this refusal. */
  readonly retry?: string;
  /** The nearest pair of versions that could be reached, where one is known. */
  readonly nearest?: VersionPair;
}

/** What is pending, in order of execution except that the etcd leader goes last among its peers. */
export interface Plan {
  /** All of them in order: cordons, the changes of every hop, the profile file. */
  readonly changes: readonly PendingChange[];
  /** The way to the request, hop by hop; only the first is to be run before looking and planning again. */
  readonly hops: readonly Hop[];
  readonly hazards: readonly Hazard[];
  /** Plain sentences for the preview: sorted by order of execution, no times, no secrets. */
  readonly lines: readonly string[];
}

export type Planned =
  | { readonly kind: "plan"; readonly plan: Plan }
  | { readonly kind: "refused"; readonly refusals: readonly Refusal[]; readonly plan: Plan };

/** What a cluster profile file declares: `talos.version` and `talos.kubernetes_version`. */
export interface ProfileVersions {
  readonly talosVersion: Version;
  readonly kubernetesVersion: Version;
}

/** A blocker refuses the plan, a warning may hurt, a note is good to know. */
export type Severity = "blocker" | "warning" | "note";

/** What a rehearsal found out about the upgrade before anything moved. Never secret. */
export interface Finding {
  /** Permanent, in kebab-case: `drain-blocked-by-budget`. */
  readonly code: string;
  readonly severity: Severity;
  /** Name of the node that it is about; undefined for the whole cluster. */
  readonly node: string | undefined;
  /** What was seen, one sentence. */
  readonly message: string;
  /** What to do or type next, one sentence. */
  readonly remedy: string;
}
