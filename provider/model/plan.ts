import type { Message } from "../errors/message";
import type { ReplacedExtension } from "./images";
import type { Hazard, RebootMode } from "./request";
import { type Version, isOlder } from "./version";
import type { PendingInstallation } from "./fallback";

/** Upgrades Kubernetes by one hop on the whole cluster. */
export interface UpgradeKubernetes {
  readonly kind: "upgrade-kubernetes";
  /** The lowest version running now. */
  readonly from: Version;
  readonly to: Version;
  readonly prune: boolean;
  /** Absent if the hop changes every kubelet. */
  readonly deferred?: DeferredKubelets;
}

/** The kubelets that a Kubernetes hop leaves to a later hop. */
interface DeferredKubelets {
  /** Node names, sorted. */
  readonly nodes: readonly string[];
  /** The hop has yet to test its version on one kubelet, which the run chooses. That may be one of these. */
  readonly triesFirst: boolean;
}

/** `requested`: by `rebootRequest`. `staged`: by `rebootIfStaged`. */
export type RebootCause = "requested" | "staged";

/** One node gets a new Talos image and boots it, or only reboots. */
export interface UpgradeNode {
  readonly kind: "upgrade-control-plane-node" | "upgrade-worker";
  /** Node name. */
  readonly node: string;
  readonly address: string;
  readonly from: Version;
  readonly to: Version;
  /** Installer image reference, schematic kept. Empty if the node only reboots. */
  readonly image: string;
  /** Why the node must reboot even without a new image; absent if it need not. */
  readonly causes?: readonly RebootCause[];
  /** Needs talosctl's `--legacy`: GRUB with extra kernel arguments (talos#13967). */
  readonly legacy: boolean;
  /** The indexes of the overrides that match the node; absent if none does. */
  readonly overrides?: readonly number[];
  /** Absent unless an override sets it. */
  readonly rebootMode?: RebootMode;
  /** The schematic that an earlier upgrade should have installed on the node, but did not. */
  readonly expectedSchematic?: string;
  /** Names of the extensions that an earlier upgrade lost and this one must restore; absent if there are none. */
  readonly lostExtensions?: readonly string[];
  /** Extensions for which images of this version contain another one; absent if there are none. */
  readonly replacedExtensions?: readonly ReplacedExtension[];
  /** Absent unless the node's etcd member moves to another minor. */
  readonly etcd?: EtcdChange;
  /** The image that its etcd starts after the boot. Absent if it runs that already, or if the name is not known. */
  readonly etcdImage?: string;
  /** Its boot replaces a machine configuration on which a run has failed. */
  readonly repairsConfiguration?: true;
  /** Its etcd member is down on a version that has failed, so its reboot costs no vote. */
  readonly hasFailedMember?: true;
  /** Present if its kubelet changes in the same turn, between the drain and the installation. */
  readonly kubelet?: { readonly from: Version; readonly to: Version };
  /** Why `rollbackOnFailure` will not undo it; absent if it will, and without that setting. */
  readonly noRollback?: string;
}

/** A patch that is not known is the oldest possible one. */
export interface EtcdChange {
  readonly from: Version;
  readonly to: Version;
  /** The oldest version of any member. Present for a reboot, which the path search has not checked. */
  readonly oldest?: Version;
}

/** The nodes that these changes reboot, once each and in order. */
export function rebootedNames(changes: readonly PendingChange[]): readonly string[] {
  return [...new Set(changes.flatMap((change) => ("image" in change ? change.node : [])))];
}

/** The Kubernetes version at which these changes end, also if only kubelets in a Talos hop are left. */
export function lastKubernetes(changes: readonly PendingChange[]): Version | undefined {
  const versions = changes.flatMap((change) => {
    if (change.kind === "upgrade-kubernetes") return change.to;
    return "image" in change ? (change.kubelet?.to ?? []) : [];
  });
  return versions.at(-1);
}

/** The first change that reboots the node. */
export function nextBoot(node: string, changes: readonly PendingChange[]): UpgradeNode | undefined {
  return changes.find((change): change is UpgradeNode => "image" in change && change.node === node);
}

/** The node that is repaired next although its etcd member is down. */
export function failedMemberOf([next]: readonly Hop[]): string | undefined {
  const first = next?.changes[0];
  return first !== undefined && "node" in first && first.hasFailedMember ? first.node : undefined;
}

/** Whether the change reboots a node without installing anything. */
export function isRebootOnly(change: object): boolean {
  return "causes" in change && "image" in change && change.image === "";
}

/** Whether Talos checks etcd and drains the node itself: up to 1.12, and with `--legacy`. */
export function takesLegacyPath(change: Pick<UpgradeNode, "legacy" | "from">): boolean {
  return !isRebootOnly(change) && (change.legacy || !hasLifecycleApi(change.from));
}

/** Whether this Talos can install an image without rebooting (v1.13.0 cmd/talosctl/cmd/talos/upgrade.go). */
export function hasLifecycleApi(version: Version): boolean {
  return isOlder("1.13.0-alpha.2", version);
}

/** Restores the schedulability of a node that an earlier run left cordoned. */
export interface RestoreCordon {
  readonly kind: "restore-cordon";
  /** Node name. */
  readonly node: string;
  /** A user had cordoned it before, so only our annotation is removed. */
  readonly staysCordoned: boolean;
}

/** Clears a node's fallback annotation, because it is obsolete or `allow` names the node. */
export interface ClearFallback {
  readonly kind: "lift-fallback";
  /** Node name. */
  readonly node: string;
}

/** Finishes the rollback that an earlier run has begun. */
export interface FinishRollback {
  readonly kind: "roll-back";
  /** Node name. */
  readonly node: string;
}

/** Removes the taint that an interrupted run left on waiting nodes. */
export interface RemoveTaints {
  readonly kind: "remove-taints";
  /** Node names, sorted. */
  readonly nodes: readonly string[];
}

/** Restores the autoscaler annotations that an interrupted run left on upgraded workers. */
export interface RestoreAutoscalerAnnotations {
  readonly kind: "restore-autoscaler-annotations";
  /** Node names, sorted. */
  readonly nodes: readonly string[];
}

/** Runs the afterRun hooks that a killed run did not reach. */
export interface FinishHooks {
  readonly kind: "finish-hooks";
}

/** The profile file names other versions than requested. */
export interface UpdateProfile {
  readonly kind: "update-profile";
  readonly path: string;
  /** The versions to change in it. */
  readonly moves: readonly ProfileMove[];
}

export interface ProfileMove {
  readonly component: "Talos" | "Kubernetes";
  /** As the file names it, which need not be what runs. */
  readonly from: Version;
  readonly to: Version;
}

export type PendingChange =
  | FinishRollback
  | RestoreCordon
  | RemoveTaints
  | RestoreAutoscalerAnnotations
  | ClearFallback
  | UpgradeKubernetes
  | UpgradeNode
  | FinishHooks
  | UpdateProfile;

/**
 * An upgrade of Kubernetes to one version, or of Talos to one version and image on every node that needs it. The
 * cluster stays within the support matrix throughout. A `reboot` changes no version, and names the lowest Talos.
 */
export interface Hop {
  readonly kind: "kubernetes" | "talos" | "reboot";
  /** The lowest running version of the component before the hop. */
  readonly from: Version;
  readonly to: Version;
  /** Why this hop comes next: a clause without a full stop. */
  readonly reason: string;
  /** The parts of `reason`, if it has several. See `joinClauses`. */
  readonly clauses?: readonly ReasonClause[];
  readonly hazards: readonly Hazard[];
  /** The running versions that it replaces and that `repair-from` declares broken. Absent if there are none. */
  readonly repairs?: readonly Version[];
  /** One change of Kubernetes, or the nodes: control-plane nodes first, each kind sorted by name. */
  readonly changes: readonly (UpgradeKubernetes | UpgradeNode)[];
}

/** `Talos 1.12.0 → 1.13.0`, or `rolling reboot`. */
export function describeMove({ kind, from, to }: Pick<Hop, "kind" | "from" | "to">): string {
  if (kind === "reboot") return "rolling reboot";
  return `${kind === "talos" ? "Talos" : "Kubernetes"} ${from === to ? to : `${from} → ${to}`}`;
}

/** A pair of versions that could be requested instead. */
export interface VersionPair {
  readonly talos: Version;
  readonly kubernetes: Version;
}

/** A reason why the plan cannot run, with advice. */
export interface Refusal {
  readonly code: string;
  readonly message: Message;
  /** The affected node, if any. */
  readonly node?: string;
  /** The hazard that overrides this refusal when listed in `allow`. */
  readonly hazard: Hazard | undefined;
  /** The node for which `retry-fallback:<node>` in `allow` overrides this refusal. */
  readonly retry?: string;
  /** The nearest pair of versions that could be reached, where one is known. */
  readonly nearest?: VersionPair;
  /** Present if the message offers to set this version back. `message` leaves that out, for a screen that shows it already. */
  readonly withoutWayBack?: { readonly setting: string; readonly message: Message };
}

/** What is pending, in order of execution except that the etcd leader goes last among its peers. */
export interface Plan {
  /** All of them in order: cordons, the changes of every hop, the profile file. */
  readonly changes: readonly PendingChange[];
  /** The upgrade path. Only the first hop runs before the cluster is observed and planned again. */
  readonly hops: readonly Hop[];
  /** The hops that a closed gate or a recovery has removed from `hops` and `changes`. */
  readonly waiting?: readonly Hop[];
  /** The due reboots as one hop, for when a closed gate holds back the hops that include them. */
  readonly ungated?: Hop;
  /** The same with each kubelet in its Kubernetes hop, for when a closed gate holds back the hop that has taken it over. */
  readonly undeferred?: Pick<Plan, "changes" | "hops"> | undefined;
  /** These nodes must reboot before any installer runs on them. Absent if there are none. */
  readonly installations?: readonly PendingInstallation[];
  /** The Kubernetes version that stays, because the requested one is of an earlier minor. */
  readonly keptKubernetes?: Version;
  readonly hazards: readonly Hazard[];
  /** Plain sentences for the preview: sorted by order of execution, no times, no secrets. */
  readonly lines: readonly string[];
  /** The duration that the first line states. Absent without hops. */
  readonly estimatedMs?: number;
}

export type Planned =
  | { readonly kind: "plan"; readonly plan: Plan }
  | { readonly kind: "refused"; readonly refusals: readonly Refusal[]; readonly plan: Plan };

/** What a cluster profile file declares: `talos.version` and `talos.kubernetes_version`. */
export interface ProfileVersions {
  readonly talosVersion: Version;
  readonly kubernetesVersion: Version;
}

/** A blocker refuses the plan, a warning is a risk, and a note is information. */
export type Severity = "blocker" | "warning" | "note";

/** A result of the preflight checks. Contains no secrets. */
export interface Finding {
  /** Permanent, in kebab-case: `drain-blocked-by-budget`. */
  readonly code: string;
  readonly severity: Severity;
  /** The affected node; absent for the whole cluster. */
  readonly node?: string | undefined;
  /** What was seen, in whole sentences. */
  readonly message: string;
  /** The short form of a long or repeated message: one sentence with its consequence. A screen adds the objects. */
  readonly summary?: string | undefined;
  /** The start of `message`, if a refusal prints it on a line of its own. */
  readonly headline?: string | undefined;
  /** What to do next, one sentence. */
  readonly remedy: Message;
  /** Replaces `remedy` next to the summary. */
  readonly shortRemedy?: Message;
  /** Replaces `remedy` in a retry, whose own error prints the way back. Some of its commands must run only once. */
  readonly remedyInRetry?: Message;
  /** A line that may hold a secret. It is printed after the finding, and never stored or sent. */
  readonly terminalOnly?: string | undefined;
  /** The name that overrules this blocker, if that is not its code. */
  readonly overruledAs?: string;
  /** The release that a note recommends. */
  readonly recommendedTalos?: Version;
  /** All workloads that will have no ready replica for a while. The message names only the first few. */
  readonly pauses?: readonly string[];
  /** All that it is about, unless that is only its node or the cluster. The message may name just the first few. */
  readonly objects?: readonly FindingObject[];
  /** A setting that would reduce an effect. Screens print it once, below the table of effects. */
  readonly tip?: Message;
  /** What it adds to the plan's estimate, which must not depend on where pods run. */
  readonly addedMs?: number;
}

/** What an upgrade normally does to a workload. */
export type Effect =
  | "down"
  | "down-with-node"
  | "no-room"
  | "switchover"
  | "replica-down"
  | "runs-twice"
  | "loses-data";

export interface PauseCount {
  readonly min: number;
  readonly max: number;
}

export interface FindingObject {
  /** Such as `Deployment`. Absent for what is no Kubernetes object. */
  readonly kind?: string;
  /** `namespace/name`, if it has a namespace. */
  readonly name: string;
  readonly node?: string;
  /** Why it is affected, as a clause. */
  readonly reason?: string;
  /** Present if a screen shows it in the table of effects, instead of the finding's text. */
  readonly effect?: Effect;
  /** How often the effect occurs during the plan. Present for the effects that are a pause. */
  readonly times?: PauseCount;
  /** What other workloads need it for. */
  readonly provides?: "DNS" | "ingress" | "webhook";
}

/** Whether anything is pending on the cluster itself; the profile file and hooks are not part of it. */
export function hasClusterChanges(plan: Plan): boolean {
  return plan.changes.some(isClusterChange);
}

function isClusterChange(change: PendingChange): boolean {
  return change.kind !== "update-profile" && change.kind !== "finish-hooks";
}

/** The cause of a hop, a note on it, or a known issue. */
export type ReasonClause = string | { readonly problem: string; readonly workaround?: string };

/** `label` introduces a known issue. */
export function clausePhrases(clause: ReasonClause, label = "known: "): readonly string[] {
  if (typeof clause === "string") return [clause];
  const phrases = [`${label}${clause.problem}`];
  if (clause.workaround !== undefined) phrases.push(`workaround: ${clause.workaround}`);
  return phrases;
}

export function joinClauses(clauses: readonly ReasonClause[]): Pick<Hop, "reason" | "clauses"> {
  const phrases = clauses.flatMap((clause) => clausePhrases(clause));
  const reason = phrases.join("; ");
  return phrases.length > 1 ? { reason, clauses } : { reason };
}

export function reasonClauses(hop: Pick<Hop, "reason" | "clauses">): readonly ReasonClause[] {
  return hop.clauses ?? [hop.reason];
}
