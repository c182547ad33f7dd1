import { redact } from "./errors/redact";
import type { Fields } from "./model/fields";
import type { EtcdMember } from "./model/snapshot";
import type { KubernetesImages, MachineStage, Node, PendingService, Role } from "./model/node";
import type { RebootMode } from "./model/request";
import type { Beginning } from "./model/timeline";
import type { Version } from "./model/version";
import type { ObjectCount } from "./ports/object-counts";
import type { External } from "./ports/external";
import type { BackupStores, Restorations } from "./backup/ports";

/** Thrown by reads of the Talos and Kubernetes ports. Adapters map their wire's codes to these. */
export interface PortFailure {
  readonly kind:
    "unreachable" | "not-found" | "not-permitted" | "unsupported" | "conflict" | "other";
  readonly message: string;
}

export class PortError extends Error {
  declare readonly kind: PortFailure["kind"];

  constructor(failure: PortFailure, options?: ErrorOptions) {
    // It also gets into state, journals and JSON, as the reason why a node or a place is not read.
    super(redact(failure.message), options);
    this.name = "PortError";
    this.kind = failure.kind;
  }
}

export interface TalosVersionFacts {
  /** The upstream release, also for a custom build. */
  readonly talosVersion: Version;
  /** What a custom build appends to its version; absent for an official build. */
  readonly buildSuffix?: string;
  readonly platform: string;
  /** `metal`, `cloud`, `container`, … */
  readonly mode: string;
}

export interface DiscoveredMember {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly role: Role;
  /** Absent if discovery does not report it. */
  readonly nodeId?: string;
}

export interface MachineStatusFacts {
  readonly stage: MachineStage;
  readonly ready: boolean;
  readonly unmetConditions: readonly string[];
}

export interface EtcdStatusFacts {
  readonly memberId: string;
  readonly leaderId: string;
  readonly raftTerm: number;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  readonly isLearner: boolean;
  /** Besides alarms and a missing leader. */
  readonly errors: readonly string[];
  readonly databaseSizeBytes: number;
}

export type SecurityFacts = Pick<Node, "secureBoot" | "bootedWithUki" | "bootedSigned">;

export interface ServiceFacts extends PendingService {
  readonly running: boolean;
  readonly healthy: boolean;
}

export interface ExtensionFacts {
  readonly name: string;
  readonly version: string;
  readonly author: string;
}

/** Reads of the Talos API. `node` is an address of Talos' own; every call has a deadline. */
export interface TalosApi {
  /**
   * The machines that one member's discovery names: itself, and those that it has heard of. Asked of this node, or
   * where none is named of whichever endpoint answers.
   */
  members(node?: string): Promise<readonly DiscoveredMember[]>;
  version(node: string): Promise<TalosVersionFacts>;
  bootId(node: string): Promise<string>;
  machineStatus(node: string): Promise<MachineStatusFacts>;
  services(node: string): Promise<readonly ServiceFacts[]>;
  extensions(node: string): Promise<readonly ExtensionFacts[]>;
  /** The active machine configuration as YAML. Secret: it holds the cluster's keys. */
  machineConfiguration(node: string): Promise<string>;
  nodename(node: string): Promise<string>;
  /** As kubelet reads it; empty text where the platform tells none. */
  systemUuid(node: string): Promise<string>;
  /** Generated at installation and stored in the STATE partition. */
  nodeId(node: string): Promise<string>;
  securityState(node: string): Promise<SecurityFacts>;
  diagnostics(node: string): Promise<readonly string[]>;
  /** Names of the images in containerd's namespace of the system, where installers are looked for. */
  systemImages(node: string): Promise<readonly string[]>;
  etcdStatus(node: string): Promise<EtcdStatusFacts>;
  /** The list as this node's own member sees it. */
  etcdMembers(node: string): Promise<readonly EtcdMember[]>;
  /**
   * Of all members of the cluster, asked of this node's own, or where no node is named of whichever endpoint's
   * answers.
   */
  etcdAlarms(node?: string): Promise<readonly string[]>;
  /** Admin kubeconfig that Talos hands out. Secret. */
  kubeconfig(): Promise<string>;
  /** Endpoints that are not the given node's own; all endpoints where that cannot be told. */
  endpointsBeside(node: string): Promise<readonly string[]>;
  close(): void;
}

/** How a talosctl ended. A non-zero exit is a value; only failing to start throws. */
export interface CommandResult {
  /** Undefined when it was killed by a signal or ran out of time. */
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  readonly timedOut: boolean;
  /** Bounded: the last 64 KiB of each. */
  readonly stdout: string;
  readonly stderr: string;
  readonly durationMs: number;
  /** What the output of a failure means, a sentence without full stop, where it is understood. For messages only. */
  readonly explanation?: string;
}

export interface CommandOptions {
  /** The process is ended after this time, in milliseconds. */
  readonly deadlineMs: number;
  /** Called with each line of either stream as it comes. */
  readonly onLine?: (line: string) => void;
  /** The process is ended when this is aborted; it then counts as killed by a signal. */
  readonly signal?: AbortSignal;
}

export interface HealthOptions extends CommandOptions {
  /** Addresses of the nodes that count, as the nodes reach each other; by default those that Talos discovery names. */
  readonly nodes?: {
    readonly controlPlane: readonly string[];
    readonly workers: readonly string[];
  };
}

export interface UpgradeCommand {
  readonly node: string;
  readonly image: string;
  readonly legacy: boolean;
  readonly rebootMode: RebootMode;
  /** Endpoints to go through; empty means those of the talosconfig. */
  readonly endpoints: readonly string[];
}

export interface UpgradeKubernetesCommand {
  /** A control-plane node. */
  readonly node: string;
  /** The lowest that runs; left out, talosctl guesses it from the images of pods. */
  readonly from?: Version;
  readonly to: Version;
  readonly prune: boolean;
  /** Repositories of the user's own, for components that do not come from the stock ones. */
  readonly images?: KubernetesImages;
  /** Host and port of the Kubernetes API; left out, those that the machine configuration names. */
  readonly endpoint?: string;
}

/** For what kind of machine a configuration is meant: `talosctl validate --mode`. */
export type ValidationMode = "metal" | "cloud" | "container";

/** Changes by the real command line. One node a call. */
export interface Talosctl {
  readonly path: string;
  version(): Promise<Version>;
  health(node: string, options: HealthOptions): Promise<CommandResult>;
  /** Writes the file itself, mode 0600. */
  etcdSnapshot(node: string, path: string, options: CommandOptions): Promise<CommandResult>;
  upgrade(command: UpgradeCommand, options: CommandOptions): Promise<CommandResult>;
  upgradeKubernetes(
    command: UpgradeKubernetesCommand,
    options: CommandOptions,
  ): Promise<CommandResult>;
  /** Has the node's etcd member give its leadership to another; needs the role os:admin. */
  forfeitLeadership(node: string, options: CommandOptions): Promise<CommandResult>;
  /**
   * Has a node fetch an image into its system namespace, where an upgrade of Talos 1.13 and newer looks for it
   * first.
   */
  pullImage(node: string, image: string, options: CommandOptions): Promise<CommandResult>;
  /** Judges a machine configuration without asking any cluster. The text is secret. */
  validateConfiguration(
    text: string,
    how: { readonly mode: ValidationMode },
    options: CommandOptions,
  ): Promise<CommandResult>;
}

export interface KubernetesNodeFacts {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly role: Role;
  readonly ready: boolean;
  readonly unschedulable: boolean;
  readonly kubeletVersion: Version;
  /** As kubelet told it last; empty where it tells none. */
  readonly systemUuid: string;
  /** As kubelet told it last, so that of the boot before until it reports. */
  readonly bootId: string;
  /** Such as `Talos (v1.13.0)`, as kubelet told it last. */
  readonly osImage: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

export interface PodFacts {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  readonly node: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly images: readonly string[];
  readonly phase: string;
  readonly ready: boolean;
  readonly isMirror: boolean;
  /** Kind and name of the controlling owner. */
  readonly controller: { readonly kind: string; readonly name: string } | undefined;
  readonly hasLocalData: boolean;
  readonly terminating: boolean;
  readonly finalizers: readonly string[];
  /** The scheduler may put it on a cordoned node. */
  readonly toleratesCordon: boolean;
  /** Present if it ends by itself, as pods of Jobs and CI runners do. */
  readonly runsToCompletion?: true;
  /** Why it makes no progress towards Ready, such as `Unschedulable` or `CrashLoopBackOff`; absent otherwise. */
  readonly stalled?: string;
  /** Present while it terminates: how long it may take. */
  readonly deletionGraceSeconds?: number;
}

export interface BudgetFacts {
  readonly namespace: string;
  readonly name: string;
  /** matchLabels and matchExpressions applied: names of the pods it guards. */
  readonly pods: readonly string[];
  readonly disruptionsAllowed: number;
  /** Ready pods, by the budget's status. */
  readonly currentHealthy: number;
  /** How many it wants to stay ready. */
  readonly desiredHealthy: number;
  /** Whether a pod that runs and is not Ready may go even if no disruption is allowed. */
  readonly letsUnreadyGo: boolean;
  /** Pods that the workloads want, or that there are, by the budget's status and without finished pods. */
  readonly expectedPods: number;
  /** What made it and may take it away; undefined for one that people wrote. */
  readonly controller: PodFacts["controller"];
  /** Pods that it selects and that are not ready; absent if there are none. */
  readonly unreadyPods?: readonly PodFacts[];
  /** Pods that it does not select, of the controllers of those that it does; absent if there are none. */
  readonly siblingPods?: readonly PodFacts[];
}

export type EvictionResult =
  | { readonly kind: "accepted" }
  | { readonly kind: "gone" }
  /** 429: a budget forbids it now. 500 for a pod that more than one budget guards. */
  | {
      readonly kind: "refused";
      readonly reason: string;
      /** How long the API asks to be left in peace, in milliseconds, where it asks. */
      readonly retryAfterMs?: number;
    };

/** The objects of one kind, in one namespace or in all. */
export interface ObjectSelection {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace: string | undefined;
  /** Only pods of this node. */
  readonly node?: string;
  readonly name?: string;
}

export type WorkloadKind = "Deployment" | "DaemonSet" | "ReplicaSet" | "StatefulSet";

export interface KubernetesApi {
  /** UID of `kube-system`. */
  clusterUid(): Promise<string>;
  nodes(): Promise<readonly KubernetesNodeFacts[]>;
  systemPods(): Promise<readonly PodFacts[]>;
  podsOnNode(node: string): Promise<readonly PodFacts[]>;
  podsIn(namespace: string): Promise<readonly PodFacts[]>;
  budgets(): Promise<readonly BudgetFacts[]>;
  /**
   * Of each kind that may be counted, in the order of `countedResources`; one that the credential may not list is
   * left out.
   */
  objectCounts(): Promise<readonly ObjectCount[]>;
  /** As they are, with no date or quantity interpreted; undefined where the API serves no such kind. */
  objects(selection: ObjectSelection): Promise<readonly Fields[] | undefined>;
  /** Sets unschedulable and the annotations in one patch; null removes an annotation. */
  patchNode(
    node: string,
    patch: { unschedulable: boolean; annotations: Readonly<Record<string, string | null>> },
  ): Promise<void>;
  /** Sets annotations in one patch and nothing else; null removes one. */
  annotateNode(node: string, annotations: Readonly<Record<string, string | null>>): Promise<void>;
  evict(pod: { namespace: string; name: string; uid: string }): Promise<EvictionResult>;
  /** Deletes exactly this pod, whatever its budget says; one that is gone already is no error. */
  deletePod(pod: { namespace: string; name: string; uid: string }): Promise<void>;
  /** A workload's request and what is ready; undefined when it does not exist. */
  workload(
    kind: WorkloadKind,
    namespace: string,
    name: string,
  ): Promise<{ desired: number; ready: number } | undefined>;
}

export interface Clock {
  /** Milliseconds since 1970, which only ever grow as time passes: deadlines are counted with it. */
  now(): number;
  /**
   * What everybody else's clock says, in milliseconds since 1970. It may be set, and is ahead of `now` once this
   * machine was suspended. `now` where it is absent.
   */
  timeOfDay?(): number;
  sleep(ms: number): Promise<void>;
}

export function timeOfDay(clock: Pick<Clock, "now" | "timeOfDay">): number {
  return clock.timeOfDay?.() ?? clock.now();
}

/** Where progress goes: the rows of the CLI. */
export interface Reporter {
  /** A state change; transient in the terminal, one line each elsewhere. */
  status(line: string): void;
  /** `progress` marks a step that is of no interest once the run is over: it is left out of the final diagnostics. */
  info(line: string, kind?: "progress"): void;
  warn(line: string): void;
  /** Receives every line that the program prints, for the log of the run. Without it, they are dropped. */
  detail?(line: string): void;
  /** What the cluster, a node or a workload does from now on, for the picture of the run. */
  begins?(beginning: Beginning): void;
  /** Names a wait from its start, until the returned function is called. Nothing is printed for a short one. */
  waits?(wait: { readonly what: string; readonly node?: string | undefined }): () => void;
}

export interface FileFacts {
  readonly name: string;
  /** Bytes. */
  readonly size: number;
  /** When it was written last, in milliseconds since 1970. */
  readonly modified: number;
}

/** The files a run reads and writes: backups and the profile. */
export interface Files {
  /** Undefined if there is no such file. Refuses a file above `maxBytes`, by default `fileLimits.default`. */
  readText(path: string, maxBytes?: number): Promise<string | undefined>;
  /** Atomic: temporary name, then rename. */
  writeText(path: string, text: string, mode: number): Promise<void>;
  makeDirectory(path: string, mode: number): Promise<void>;
  size(path: string): Promise<number | undefined>;
  readBytes(path: string, offset: number, length: number): Promise<Uint8Array>;
  /** Hexadecimal SHA-256 of the first `length` bytes. */
  sha256(path: string, length: number): Promise<string>;
  /** Of a folder, without what lies in folders below it, sorted by name; empty where the folder is not there. */
  list(directory: string): Promise<readonly FileFacts[]>;
  /** From its beginning, in pieces of at most 1 MiB, the next read while one is looked at. */
  stream(path: string): AsyncIterable<Uint8Array>;
  /**
   * Atomic, as `writeText`; a content that fails leaves nothing, and its error is thrown as it is. The memory of its
   * pieces may be used again.
   */
  writeStream(path: string, content: AsyncIterable<Uint8Array>, mode: number): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}

/** All that a run needs of the world. */
export interface Ports {
  readonly talos: TalosApi;
  readonly talosctl: Talosctl;
  readonly kubernetes: KubernetesApi;
  readonly clock: Clock;
  readonly reporter: Reporter;
  readonly files: Files;
  readonly restorations: Restorations;
  readonly backupStores: BackupStores;
  readonly outside: External;
}

/** What a backup needs of the world. */
export interface BackupPorts extends Pick<
  Ports,
  "talosctl" | "files" | "clock" | "reporter" | "backupStores"
> {
  readonly talos: Pick<Ports["talos"], "machineConfiguration">;
}
