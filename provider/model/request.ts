import type { BackupKeeping, ProofLevel } from "../backup/settings";
import type { LabelSelector } from "./kubernetes-objects";
import type { Version } from "./version";

/** Which side of the cluster is upgraded. */
export type UpgradeType = "k8s" | "os" | "both";

/** A secret given as text or as the path of a file that holds it. */
export type Credential =
  | { readonly kind: "content"; readonly content: string }
  | { readonly kind: "path"; readonly path: string };

/** At most this many workers at once: a number, or a share of all workers, rounded down, at least 1. */
export type Parallelism =
  | { readonly kind: "count"; readonly count: number }
  | { readonly kind: "percent"; readonly percent: number };

/** What our drain does with pods that nothing would recreate or that hold data on the node. */
export type DrainPolicy = "evict" | "refuse";

/** How often a drain is granted its timeout while the remaining pods are still on their way. */
export const drainRounds = 12;

export interface DrainRequest {
  /** Longest time for emptying one node, in milliseconds. */
  readonly timeoutMs: number;
  /** Longest wait before a cordon for what resolves itself, such as a storage rebuild, in milliseconds. */
  readonly waitMs: number;
  /** Pods without a controller. */
  readonly barePods: DrainPolicy;
  /** Pods with emptyDir volumes. */
  readonly localData: DrainPolicy;
}

/** Longest time for each kind of step, in milliseconds. */
export interface Timeouts {
  readonly healthMs: number;
  readonly backupMs: number;
  /** Undefined for an hour, and in clusters of more than 30 nodes two minutes for each. */
  readonly kubernetesMs: number | undefined;
  /** One node from the start of its upgrade until it is back and in sync, drain not included. */
  readonly nodeMs: number;
  readonly verifyMs: number;
  /** Until upgraded nodes have again what they had before. */
  readonly recoveryMs: number;
  /** The whole run; after it no new change begins. Undefined for no end. */
  readonly runMs: number | undefined;
}

/**
 * `default` uses kexec if it can, `powercycle` the firmware, which shows problems that kexec hides (`talosctl
 * upgrade --reboot-mode`, v1.9 to v1.14).
 */
export type RebootMode = "default" | "powercycle";

/** The lease of the cluster that lets one upgrader in at a time. */
export interface LeaseRequest {
  readonly namespace: string;
  readonly name: string;
  /** So long after its last renewal it counts as abandoned. Whole seconds, in milliseconds. */
  readonly durationMs: number;
  /** Longest time to wait for another upgrader to be done, in milliseconds; 0 is refused at once. */
  readonly waitMs: number;
}

/** The parsed request of the user. Everything has its default filled in. */
export interface Request {
  readonly upgradeType: UpgradeType;
  /** Present exactly when the upgrade type needs it. */
  readonly talosVersion: Version | undefined;
  readonly kubernetesVersion: Version | undefined;
  readonly talosconfig: Credential;
  readonly context: string | undefined;
  readonly kubeconfig: Credential | undefined;
  /** The schematic given as a customization; `schematicId` is then its id. */
  readonly schematic: SchematicCustomization | undefined;
  readonly schematicId: string | undefined;
  readonly installerImage: string | undefined;
  readonly factory: string | undefined;
  /** Names or addresses; undefined means every discovered node. */
  readonly nodes: readonly string[] | undefined;
  /** Path of the cluster profile file. */
  readonly profile: string | undefined;
  /** The file is committed, with the user's own git, when a run has written it. */
  readonly profileCommit: boolean;
  /** Path of a file with newer entries of the support matrix. */
  readonly supportMatrix: string | undefined;
  readonly backupDirectory: string;
  /** Absolute path of the folder in which the run takes place. */
  readonly programDirectory: string;
  /** How far a backup must be proven before the first change. */
  readonly backupProof: ProofLevel;
  readonly backupKeeping: BackupKeeping;
  readonly workersParallel: Parallelism;
  /** Label selectors of the groups of workers, in their order; workers that none selects come last. */
  readonly workerGroups: readonly string[];
  readonly rebootMode: RebootMode;
  /** Of the first node that boots a new version alone; `rebootMode` by default. */
  readonly canaryRebootMode: RebootMode;
  readonly drain: DrainRequest;
  /** Pods that are not drained, but go down with their node; undefined for none. */
  readonly leftPods: LabelSelector | undefined;
  /** Pods that need not be ready after an upgrade; undefined for none. */
  readonly brokenPods: LabelSelector | undefined;
  /** Node resources whose amount changes by itself, which are not compared after an upgrade. */
  readonly varyingResources: readonly string[];
  readonly timeouts: Timeouts;
  /** When changes may begin; always where there is none. */
  readonly maintenanceWindows: readonly MaintenanceWindow[];
  /** Nor does a change begin that is not expected to be done before they close. */
  readonly finishInWindow: boolean;
  readonly lease: LeaseRequest;
  /** The user's own, beside ours. */
  readonly healthChecks: readonly HealthCheck[];
  readonly hooks: Hooks;
  readonly silences: Silences | undefined;
  /** What is done about volumes that a node would take along. */
  readonly storage: "warn" | "wait" | "off";
  /** How long the first worker of a group is watched before the next one; 0 for not at all. */
  readonly soakMs: number;
  readonly allow: readonly Hazard[];
  /** Names of nodes that fell back and may be tried again with the same image: `retry-fallback:<node>` in `allow`. */
  readonly retryFallback: readonly string[];
  readonly onUnreachable: "warn" | "fail";
  /** The resource's URN, for progress in the engine's log. */
  readonly urn: string | undefined;
}

/** A named way in which a step can hurt. A step that carries one runs only when `allow` names it. */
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
] as const;

export type Hazard = (typeof hazards)[number];

/** What the user wants an image factory to build into the images: a schematic given by its content. */
export interface SchematicCustomization {
  /** SHA-256 of the canonical YAML, as the factory computes it. */
  readonly id: string;
  /** As the factory writes it. Secret where it embeds a machine configuration. */
  readonly canonicalYaml: string;
  /** Official extensions in the order given, such as `siderolabs/iscsi-tools`. */
  readonly extensions: readonly string[];
}

/** A condition of the user's own, which must hold before anything is changed and before each node goes down. */
export type HealthCheck = ObjectCheck | PrometheusCheck | CommandCheck;

interface Common {
  /** In the user's words; undefined where he gave none. */
  readonly description: string | undefined;
  /** It may fail for so long before it ends the run. */
  readonly timeoutMs: number;
  /** It is not asked once the commands before the run have been run, which may be why it fails. */
  readonly skipAfterHooks: boolean;
}

/** A CEL expression over each of the objects that are chosen. */
export interface ObjectCheck extends Common {
  readonly kind: "object";
  readonly apiVersion: string;
  readonly objectKind: string;
  readonly namespace: string | undefined;
  readonly name: string | undefined;
  readonly labels: LabelSelector | undefined;
  readonly expression: string;
}

export interface PrometheusCheck extends Common {
  readonly kind: "prometheus";
  /** May hold a password: errors name its host alone. */
  readonly url: string;
  readonly query: string;
  readonly expect: Expectation;
}

/** No sample at all, or samples of which each is on one side of a number. */
export type Expectation =
  | { readonly kind: "empty" }
  | { readonly kind: "below"; readonly limit: number }
  | { readonly kind: "above"; readonly limit: number };

/** A program that ends with 0. */
export interface CommandCheck extends Common {
  readonly kind: "command";
  readonly command: readonly string[];
}

/** When the user's own commands and webhooks run. */
export const hookMoments = ["beforeRun", "beforeNode", "afterNode", "afterRun"] as const;

export type HookMoment = (typeof hookMoments)[number];

export type Hook =
  | { readonly kind: "command"; readonly command: readonly string[]; readonly timeoutMs: number }
  /** The address is a secret. */
  | { readonly kind: "webhook"; readonly url: string };

export type Hooks = Readonly<Record<HookMoment, readonly Hook[]>>;

/** Whether a command runs before the drains. It may remove an obstacle that the preview sees, such as a PDB. */
export function hasPreparingHook({ hooks }: Pick<Request, "hooks">): boolean {
  return [...hooks.beforeRun, ...hooks.beforeNode].some(({ kind }) => kind === "command");
}

/** Alerts that are expected while a cluster is upgraded, at an Alertmanager. */
interface Silences {
  /** May hold a password. */
  readonly alertmanager: string;
  /** An alert is silent where all of them match. */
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

/** When new changes may begin, every week again, by the clocks of a time zone. */
export interface MaintenanceWindow {
  /** On which it opens. */
  readonly days: readonly Weekday[];
  /** When it opens, in minutes since midnight. */
  readonly start: number;
  /** When it closes, in minutes since midnight, up to 1440. If that is not after the start: the next day. */
  readonly end: number;
  /** Of the IANA database, such as `Europe/Berlin`. */
  readonly timeZone: string;
}
