import type { AddOn } from "./add-on";
import type { After } from "./gate";
import type { BackupStorage, VerificationLevel } from "./backup-settings";
import type { LabelSelector } from "./kubernetes-objects";
import type { Version } from "./version";
import type { RebootRequest } from "./node";
import type { EntryName } from "../errors/allow-entries";

/** What to upgrade: Kubernetes, Talos or both. */
export type UpgradeType = "k8s" | "os" | "both";

/** Where a credential comes from that the user did not set as such. Not secret. */
export type CredentialSource =
  | { readonly kind: "stack"; readonly stack: string; readonly output: string }
  | { readonly kind: "client-configuration" };

/** A secret given as text or as the path of a file that holds it. */
export type Credential =
  | { readonly kind: "content"; readonly content: string; readonly source?: CredentialSource }
  | { readonly kind: "path"; readonly path: string };

/** At most this many workers at once: a number, or a share of all workers, rounded down, at least 1. */
export type Parallelism = (
  | { readonly kind: "count"; readonly count: number }
  | { readonly kind: "percent"; readonly percent: number }
) & {
  /** The user has set none, so a wave stays within one zone, and storage that cannot be checked lowers it to 1. */
  readonly isDefault?: true;
};

/** What a drain does with pods that have no controller or that have local data. */
export type DrainPolicy = "evict" | "refuse";

/** How long a drain may take while the remaining pods are making progress. */
export function longestDrainMs({ timeoutMs, waitMs }: DrainRequest): number {
  return Math.max(12 * timeoutMs, waitMs);
}

export interface DrainRequest {
  /** Timeout for draining one node. */
  readonly timeoutMs: number;
  /** Maximum wait before a cordon for transient obstacles, such as a storage rebuild. */
  readonly waitMs: number;
  /** Owners, such as `CronJob default/report`, whose running pods are not waited for. */
  readonly interrupt?: readonly string[];
  /** Selects the pods whose Deployments start a replacement before an eviction; undefined for none. */
  readonly surge: LabelSelector | undefined;
  /** Pods without a controller. */
  readonly barePods: DrainPolicy;
  /** `evict` gives up all local data. Otherwise known data is protected, and so is any emptyDir of the selected pods. */
  readonly localData: DrainPolicy | LabelSelector | undefined;
}

/** Timeouts for each kind of step. */
export interface Timeouts {
  readonly healthMs: number;
  readonly backupMs: number;
  /** Undefined for an hour, and in clusters of more than 30 nodes two minutes for each. */
  readonly kubernetesMs: number | undefined;
  /** One node from the start of its upgrade until it is back and in sync, drain not included. */
  readonly nodeMs: number;
  readonly verifyMs: number;
  /** For the workloads and resources of an upgraded node to recover. */
  readonly recoveryMs: number;
  /** The whole run. No new change starts after it. Undefined for no limit. */
  readonly runMs: number | undefined;
}

/**
 * `default` uses kexec if it can, `powercycle` the firmware, which shows problems that kexec hides (`talosctl
 * upgrade --reboot-mode`, v1.9 to v1.14).
 */
export type RebootMode = "default" | "powercycle";

/** The Lease that prevents concurrent upgrades. */
export interface LeaseRequest {
  readonly namespace: string;
  readonly name: string;
  /** How long after its last renewal it counts as abandoned. A whole number of seconds, in milliseconds. */
  readonly durationMs: number;
  /** Maximum wait for another run to finish; 0 fails immediately. */
  readonly waitMs: number;
}

/** The arguments that choose an installer image. Without any, a node keeps its own. */
export interface ImageChoice {
  /** The schematic given as a customization; `schematicId` is then its id. */
  readonly schematic: SchematicCustomization | undefined;
  readonly schematicId: string | undefined;
  readonly installerImage: string | undefined;
}

/** Some of the nodes. At most one of the two is set. */
export interface NodeSelection {
  /** Names or addresses. */
  readonly nodes: readonly string[] | undefined;
  readonly nodeSelector?: LabelSelector | undefined;
}

/** What a `NodeSelection` is matched against. */
export interface NodeIdentity {
  readonly name: string;
  readonly address: string;
  readonly labels: Readonly<Record<string, string>>;
}

/** Settings that replace the request's on the selected nodes. */
export interface NodeOverride extends NodeSelection, ImageChoice {
  readonly talosVersion: Version | undefined;
  readonly rebootMode: RebootMode | undefined;
}

/**
 * The user's parsed arguments, with defaults applied. Its selection limits the nodes on which Talos is upgraded. What
 * a node should run comes from `desiredSystem`, never from the version and image here.
 */
export interface Request extends NodeSelection, ImageChoice {
  readonly upgradeType: UpgradeType;
  /** Present exactly when the upgrade type needs it. */
  readonly talosVersion: Version | undefined;
  readonly kubernetesVersion: Version | undefined;
  /** The version that is set for the component that the upgrade type leaves alone; absent if none is. */
  readonly ignoredVersion?: Version;
  readonly talosconfig: Credential;
  readonly context: string | undefined;
  readonly kubeconfig: Credential | undefined;
  readonly factory: string | undefined;
  /** Absent if there are none. */
  readonly overrides?: readonly NodeOverride[] | undefined;
  /** By name. Only a run has them: see `withNodesAtStart`. */
  readonly nodesAtStart?: ReadonlyMap<string, NodeIdentity> | undefined;
  /** Path of the cluster profile file. */
  readonly profile: string | undefined;
  /** Whether to commit the profile with git after a run updates it. */
  readonly profileCommit: boolean;
  /** The user's own, without the bundled ones: see `knownAddOns`. Absent if there are none. */
  readonly addOns?: readonly AddOn[] | undefined;
  /** Path of a file with newer entries of the support matrix. */
  readonly supportMatrix: string | undefined;
  readonly backupDirectory: string;
  /** Where releases up to 0.10.0 kept this stack's backups and reports. Never written. Absent with `backup.directory`. */
  readonly previousBackupDirectory?: string;
  /** The UID in the stack's state, if it is known. It identifies the cluster's backups while etcd is lost. */
  readonly storedClusterUid?: string | undefined;
  /** Absolute path of the Pulumi program's directory. */
  readonly programDirectory: string;
  /** The verification level that a backup must reach before the first change. */
  readonly backupVerification: VerificationLevel;
  readonly backupStorage: BackupStorage;
  readonly workersParallel: Parallelism;
  /** Label selectors of the worker groups, in order. Workers that match none go last. */
  readonly workerGroups: readonly string[];
  readonly rebootMode: RebootMode;
  /** For the first node to boot a new version. Default: `rebootMode`. */
  readonly canaryRebootMode: RebootMode;
  /** Each new value requests one reboot of every selected node. */
  readonly rebootRequest?: string | undefined;
  /** The request in Pulumi's state, which may be that of an earlier value. */
  readonly storedReboot?: RebootRequest | undefined;
  readonly rebootIfStaged?: true;
  readonly rollbackOnFailure: boolean;
  readonly drain: DrainRequest;
  /** Pods that are not drained, but go down with their node; undefined for none. */
  readonly unevictedPods: LabelSelector | undefined;
  /** Whether nodes that are still to be upgraded get a `PreferNoSchedule` taint. */
  readonly taintWaitingNodes: boolean;
  /** The changes of a kubelet before which its node is drained. */
  readonly kubeletDrains: "never" | "minor" | "always";
  /** The time between one node's recovery and the next node's drain; absent for none. */
  readonly nodePauseMs?: number;
  /** Pods that need not be ready after an upgrade; undefined for none. */
  readonly brokenPods: LabelSelector | undefined;
  /** Node resources whose amount changes by itself, which are not compared after an upgrade. */
  readonly varyingResources: readonly string[];
  readonly timeouts: Timeouts;
  /** When changes may start; at any time if empty. */
  readonly maintenanceWindows: readonly MaintenanceWindow[];
  /** Do not start a change that is expected to finish after the window closes. */
  readonly finishInWindow: boolean;
  readonly onClosedWindow: "fail" | "wait";
  /** Absent if the upgrade waits for no other stack. */
  readonly after?: After | undefined;
  readonly lease: LeaseRequest;
  /** User-defined checks, in addition to the built-in ones. */
  readonly healthChecks: readonly HealthCheck[];
  readonly hooks: Hooks;
  readonly silences: readonly AlertSilence[] | undefined;
  /** What to do if a node has the last healthy replica of a volume. */
  readonly storage: "warn" | "wait" | "off";
  /** The soak period after the first worker of a group; 0 for none. */
  readonly soakMs: number;
  /** Query it with `allows` and `allowedSubjects`. */
  readonly allow: readonly AllowEntry[];
  /** The requested versions that this upgrade installs, those of Talos first. Present once the cluster is known. */
  readonly allowScope?: readonly Version[] | undefined;
  readonly onUnreachable: "warn" | "fail";
  /** Keys of the stack's safety settings that the program does not read. */
  readonly unreadSettings?: readonly string[];
  /** A sentence for each setting that is written where Pulumi ignores it. */
  readonly misplacedSettings?: readonly string[];
  /** The resource's URN, for progress in the engine's log. */
  readonly urn: string | undefined;
}

/** A request whose entries of `allow` are in force for one upgrade of one cluster. Only `withAllowScope` returns one. */
export interface ScopedRequest extends Request {
  readonly allowScope: readonly Version[];
}

/** A parsed entry of `allow`: `name:subject@version`. */
export interface AllowEntry {
  /** The whole entry, as advice prints it. */
  readonly text: string;
  readonly name: EntryName;
  /** The object or version that it names. Empty if there is none. */
  readonly subject: string;
  /** The requested version of the upgrade to which it is limited. */
  readonly version: Version | undefined;
  /** An entry that is limited to an upgrade has no effect until `withAllowScope` puts it in force. */
  readonly isInForce: boolean;
}

/** Named risks. A step that has one runs only if `allow` lists it. */
export const hazards = [
  "control-plane-downtime",
  "skip-talos-minor",
  "downgrade",
  "etcd-minor-crossing",
  "force-drain",
  "unproven-backup",
  "generic-image",
  "prune-manifests",
  "downgrade-manifests",
  "cluster-changed",
  "manual-step",
  "small-boot-partition",
] as const;

export type Hazard = (typeof hazards)[number];

/** An Image Factory schematic that the user specified by its content. */
export interface SchematicCustomization {
  /** SHA-256 of the canonical YAML, as the factory computes it. */
  readonly id: string;
  /** As the factory writes it. Secret where it embeds a machine configuration. */
  readonly canonicalYaml: string;
  /** Official extensions in the order given, such as `siderolabs/iscsi-tools`. */
  readonly extensions: readonly string[];
}

/** A user-defined condition that must hold before the first change and before each node goes down. */
export type HealthCheck = ObjectCheck | PrometheusCheck | CommandCheck;

interface HealthCheckBase {
  /** Undefined if the user set none. */
  readonly description: string | undefined;
  /** How long it may keep failing before the run stops. */
  readonly timeoutMs: number;
  /** Skip it after the beforeRun hooks, which may be the reason that it fails. */
  readonly skipAfterHooks: boolean;
  /** Present if its failure is no evidence against a change. */
  readonly guardOnly?: true;
}

/** A CEL expression over each selected object. */
export interface ObjectCheck extends HealthCheckBase {
  readonly kind: "object";
  readonly apiVersion: string;
  readonly objectKind: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly labels: LabelSelector | undefined;
  readonly expression: string;
}

export interface PrometheusCheck extends HealthCheckBase {
  readonly kind: "prometheus";
  /** May contain a password, so errors show only its host. */
  readonly url: string;
  readonly headers?: HttpHeaders | undefined;
  readonly query: string;
  readonly expect: Expectation;
}

/** No samples, or samples that are all below or above a limit. */
export type Expectation =
  | { readonly kind: "empty" }
  | { readonly kind: "below"; readonly limit: number }
  | { readonly kind: "above"; readonly limit: number };

/** A command that must exit with 0. */
export interface CommandCheck extends HealthCheckBase {
  readonly kind: "command";
  readonly command: readonly string[];
}

/** When the user's own commands and webhooks run. */
export const hookMoments = ["beforeRun", "beforeNode", "afterNode", "afterRun"] as const;

export type HookMoment = (typeof hookMoments)[number];

export type Hook =
  | { readonly kind: "command"; readonly command: readonly string[]; readonly timeoutMs: number }
  /** All of it is secret. `body` is a template for `fillBody`. */
  | {
      readonly kind: "webhook";
      readonly url: string;
      readonly headers?: HttpHeaders;
      readonly body?: object;
    };

export type Hooks = Readonly<Record<HookMoment, readonly Hook[]>>;

/** Whether a command runs before the drains. It may remove an obstacle that the preview sees, such as a PDB. */
export function hasPreparingHook({ hooks }: Pick<Request, "hooks">): boolean {
  return [...hooks.beforeRun, ...hooks.beforeNode].some(({ kind }) => kind === "command");
}

/** HTTP headers by lower-case name. They may contain credentials. */
export type HttpHeaders = Readonly<Record<string, string>>;

/** An Alertmanager silence for the alerts that an upgrade is expected to trigger. */
export interface AlertSilence {
  /** May contain a password. */
  readonly alertmanager: string;
  readonly headers?: HttpHeaders | undefined;
  /** An alert is silenced if all of them match. */
  readonly matchers: readonly AlertMatcher[];
}

export interface AlertMatcher {
  readonly name: string;
  readonly value: string;
  readonly isRegex: boolean;
  readonly isEqual: boolean;
}

/** Days of the week, in the order of an ISO week. */
export const weekdays = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"] as const;

export type Weekday = (typeof weekdays)[number];

/** A weekly period in which new changes may start. */
export interface MaintenanceWindow {
  /** The days on which it opens. */
  readonly days: readonly Weekday[];
  /** When it opens, in minutes since midnight. */
  readonly start: number;
  /** When it closes, in minutes since midnight, up to 1440. If that is not after the start: the next day. */
  readonly end: number;
  /** An IANA time zone, such as `Europe/Berlin`. */
  readonly timeZone: string;
}
