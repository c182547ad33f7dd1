import type { Replicas } from "./model/kubernetes-objects";
import type { Controller, PodFacts } from "./workloads/pod";
import type { Message } from "./errors/message";
import { redact } from "./errors/redact";
import type { Fields } from "./model/fields";
import type { EtcdMember, EtcdView } from "./model/snapshot";
import type {
  KubernetesImages,
  MachineStage,
  Node,
  PendingService,
  Role,
  Extension,
} from "./model/node";
import type { RebootMode } from "./model/request";
import type { Version } from "./model/version";
import type { DryRuns } from "./ports/admission";
import type { ObjectCount } from "./ports/object-counts";
import type { PodProxy, ProbePods } from "./ports/pod-proxy";
import type { SchedulingFacts } from "./ports/scheduling";
import type { External } from "./ports/external";
import type { BackupStores, Restorations, StoredFile } from "./backup/ports";
import type { Installer } from "./ports/installer";
import type { EmitProgress } from "./model/progress-event";
import type { InventoryReader } from "./ports/inventory";
import type { NodeLogs } from "./ports/node-logs";
import type { Connection } from "./ports/connection";
import { singleLine } from "./model/text";
import type { Pressure } from "./model/pressure";

/** A failed call of a Talos or Kubernetes port. Adapters map their protocol's codes to these kinds. */
export interface PortFailure {
  readonly kind:
    "unreachable" | "not-found" | "not-permitted" | "unsupported" | "conflict" | "other";
  readonly message: string;
}

export class PortError extends Error {
  declare readonly kind: PortFailure["kind"];

  constructor(failure: PortFailure, options?: { readonly cause?: unknown }) {
    // The message also reaches state, records and JSON output, as the reason that something is unreadable.
    super(singleLine(redact(failure.message)), options);
    this.name = "PortError";
    this.kind = failure.kind;
  }
}

/** Whether the error is a PortError of one of these kinds, or of any kind if none is given. */
export function isPortError(error: unknown, ...kinds: PortFailure["kind"][]): error is PortError {
  return error instanceof PortError && (kinds.length === 0 || kinds.includes(error.kind));
}

/** Undefined if the call fails with a PortError that `isPortError` accepts. */
export async function unlessPortError<T>(
  call: Promise<T>,
  ...kinds: readonly PortFailure["kind"][]
): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (isPortError(error, ...kinds)) return undefined;
    throw error;
  }
}

export interface TalosVersionFacts extends Pick<Node, "talosVersion" | "buildSuffix" | "platform"> {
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

export type EtcdStatusFacts = Omit<EtcdView, "node" | "members" | "alarms">;

/** Talos' `EtcdMembershipStatus`. */
export interface EtcdMembershipFacts {
  /** `preparing`, `joining` (it has no data), `learner`, `member`, `leaving` or `left`. */
  readonly phase: string;
  /** The last error, or empty. While a node waits in `joining`, it says why there is nothing to join. */
  readonly error: string;
}

export type SecurityFacts = Pick<
  Node,
  "secureBoot" | "bootedWithUki" | "bootedSigned" | "isSelinuxEnforcing"
>;

export interface ServiceFacts extends PendingService {
  readonly running: boolean;
  readonly healthy: boolean;
}

export interface ExtensionFacts extends Extension {
  readonly author: string;
}

/** A container of a pod, as the node's container runtime reports it. */
export interface ContainerFacts {
  /** `namespace/pod:container:id`. */
  readonly id: string;
  readonly image: string;
  readonly state: "running" | "exited" | "other";
}

/** The Talos API. `node` is a node's Talos address. Every call has a deadline. */
export interface TalosApi extends Installer, InventoryReader, NodeLogs {
  /** The machines in one node's discovery, including itself. Without `node`, queries any reachable endpoint. */
  members(node?: string): Promise<readonly DiscoveredMember[]>;
  version(node: string): Promise<TalosVersionFacts>;
  bootId(node: string): Promise<string>;
  machineStatus(node: string): Promise<MachineStatusFacts>;
  services(node: string): Promise<readonly ServiceFacts[]>;
  extensions(node: string): Promise<readonly ExtensionFacts[]>;
  /** The active machine configuration as YAML. Secret: it holds the cluster's keys. */
  machineConfiguration(node: string): Promise<string>;
  versionedConfiguration(node: string): Promise<VersionedConfiguration>;
  /** The one on disk, which the next boot activates. Undefined if Talos does not serve it. Secret. */
  persistentConfiguration(node: string): Promise<string | undefined>;
  nodename(node: string): Promise<string>;
  /** As the kubelet reads it; empty if the platform reports none. */
  systemUuid(node: string): Promise<string>;
  /** Generated at installation and stored in the STATE partition. */
  nodeId(node: string): Promise<string>;
  securityState(node: string): Promise<SecurityFacts>;
  diagnostics(node: string): Promise<readonly string[]>;
  /** Names of the images in containerd's system namespace, where Talos looks for installers. */
  systemImages(node: string): Promise<readonly string[]>;
  /** Names of the images in the namespace of Kubernetes' pods. */
  podImages(node: string): Promise<readonly string[]>;
  /** The containers of the node's pods, including those that exited. Does not need the Kubernetes API. */
  containers(node: string): Promise<readonly ContainerFacts[]>;
  /** The last lines of a container's log. They may contain secrets. */
  containerLog(node: string, id: string): Promise<string>;
  etcdStatus(node: string): Promise<EtcdStatusFacts>;
  /** Responds also while etcd does not run. Undefined on workers and before Talos 1.15. */
  etcdMembership(node: string): Promise<EtcdMembershipFacts | undefined>;
  /** The list as this node's own member sees it. */
  etcdMembers(node: string): Promise<readonly EtcdMember[]>;
  /** The alarms of all members, queried from this node's member or, without `node`, from any reachable endpoint. */
  etcdAlarms(node?: string): Promise<readonly string[]>;
  /** The admin kubeconfig from Talos. Secret. */
  kubeconfig(): Promise<string>;
  /** The endpoints other than the given node; all endpoints if that cannot be determined. */
  otherEndpoints(node: string): Promise<readonly string[]>;
  close(): void;
}

/** The result of a talosctl command. A non-zero exit does not throw; only a failure to start does. */
export interface CommandResult {
  /** Undefined when it was killed by a signal or ran out of time. */
  readonly exitCode: number | undefined;
  readonly signal: string | undefined;
  readonly timedOut: boolean;
  /** Bounded: the last 64 KiB of each. */
  readonly stdout: string;
  readonly stderr: string;
  readonly durationMs: number;
  /** An explanation of a recognized failure, without a full stop. For messages only. */
  readonly explanation?: string;
  /** It has failed while the run had no connection to the cluster. */
  readonly isCutOff?: boolean;
}

export interface CommandOptions {
  /** The process is terminated after this time. */
  readonly deadlineMs: number;
  /** Called with each line of either stream as it comes. */
  readonly onLine?: (line: string) => void;
  /** Aborting terminates the process, which then counts as killed by a signal. */
  readonly signal?: AbortSignal;
  /** For the rollback of a node without which there is no Kubernetes API to confirm the Lease. */
  readonly withoutLease?: boolean | undefined;
}

export interface PullOptions extends CommandOptions {
  /** The kubelet uses `cri`. Default: `system`, where upgrades of Talos 1.13 and later look for their image first. */
  readonly namespace?: "system" | "cri" | "inmem";
}

export interface HealthOptions extends CommandOptions {
  /** The cluster-internal addresses of the nodes to check. Default: those in Talos discovery. */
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
  /** Whether talosctl follows the upgrade after the node has accepted it. Default: true. */
  readonly wait?: boolean;
  /** Endpoints to go through; empty means those of the talosconfig. */
  readonly endpoints: readonly string[];
}

interface RebootCommand extends Pick<UpgradeCommand, "node" | "rebootMode" | "endpoints"> {
  /** Boots the other boot entry, with `talosctl rollback`. That command has no reboot mode. */
  readonly revertsBootEntry?: boolean;
}

export interface UpgradeKubernetesCommand {
  /** A control-plane node. */
  readonly node: string;
  /** The lowest running version. If omitted, talosctl detects it from pod images. */
  readonly from?: Version;
  readonly to: Version;
  readonly prune: boolean;
  /** Leaves the kubelets alone, and with them all workers. */
  readonly skipsKubelets?: boolean;
  /** Runs the checks, and changes no image. */
  readonly isDryRun?: boolean;
  /** Custom repositories, for components that do not use the default. */
  readonly images?: KubernetesImages;
  /** Host and port of the Kubernetes API. Default: the endpoint in the machine configuration. */
  readonly endpoint?: string;
}

/** The kind of machine that a configuration is for: `talosctl validate --mode`. */
export type ValidationMode = "metal" | "cloud" | "container";

/** Operations that run the talosctl binary. Each call targets one node. */
export interface Talosctl {
  readonly path: string;
  version(): Promise<Version>;
  health(node: string, options: HealthOptions): Promise<CommandResult>;
  /** Writes the file itself, mode 0600. */
  etcdSnapshot(node: string, path: string, options: CommandOptions): Promise<CommandResult>;
  upgrade(command: UpgradeCommand, options: CommandOptions): Promise<CommandResult>;
  /** Exits once the node has accepted the request. */
  reboot(command: RebootCommand, options: CommandOptions): Promise<CommandResult>;
  upgradeKubernetes(
    command: UpgradeKubernetesCommand,
    options: CommandOptions,
  ): Promise<CommandResult>;
  /** Stages a machine configuration for the next boot. The text is secret. */
  stageConfiguration(node: string, text: string, options: CommandOptions): Promise<CommandResult>;
  /** Applies a strategic merge patch to the active machine configuration, without a reboot. That discards a staged one. */
  patchConfiguration(node: string, patch: string, options: CommandOptions): Promise<CommandResult>;
  /** Replaces the active machine configuration, without a reboot. The text is secret. */
  applyConfiguration(node: string, text: string, options: CommandOptions): Promise<CommandResult>;
  /** Patches a text with the client for this node, without contacting it. Undefined if that fails. The texts are secret. */
  patchOffline(
    node: string,
    input: { readonly text: string; readonly patch: string },
    options: CommandOptions,
  ): Promise<string | undefined>;
  /** Transfers etcd leadership away from the node. Requires the os:admin role. */
  forfeitLeadership(node: string, options: CommandOptions): Promise<CommandResult>;
  pullImage(node: string, image: string, options: PullOptions): Promise<CommandResult>;
  /** Validates a machine configuration offline. The text is secret. */
  validateConfiguration(
    text: string,
    how: { readonly mode: ValidationMode },
    options: CommandOptions,
  ): Promise<CommandResult>;
}

/** The active machine configuration. */
export interface VersionedConfiguration {
  /** Secret. */
  readonly text: string;
  /** Counts the writes since the node's boot (v1.9 to v1.14 …/runtime/v1alpha2/v1alpha2_state.go, SetConfig). */
  readonly version: number;
}

export interface KubernetesNodeFacts {
  readonly name: string;
  readonly addresses: readonly string[];
  readonly role: Role;
  readonly ready: boolean;
  readonly unschedulable: boolean;
  readonly kubeletVersion: Version;
  /** As last reported by the kubelet; empty if not reported. */
  readonly systemUuid: string;
  /** As last reported by the kubelet, so stale just after a reboot. */
  readonly bootId: string;
  /** Such as `Talos (v1.13.0)`, as last reported by the kubelet. */
  readonly osImage: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  /** When it was registered, and when its Ready condition last changed, in milliseconds since 1970. */
  readonly times?: { readonly created: number; readonly readyChanged: number };
  /** Present if it has `waitingTaint`. */
  readonly hasWaitingTaint?: true;
  /** Absent if it has no pressure condition. */
  readonly pressure?: readonly Pressure[];
}

/** A taint without a value. */
export interface Taint {
  readonly key: string;
  readonly effect: string;
}

/** A Kubernetes Event about a Node. */
export interface NodeEvent {
  readonly node: string;
  readonly type: "Normal" | "Warning";
  readonly reason: string;
  readonly message: string;
  /** Milliseconds since 1970. */
  readonly at: number;
}

export interface PdbFacts {
  readonly namespace: string;
  readonly name: string;
  /** Names of the pods that its selector matches. */
  readonly pods: readonly string[];
  readonly disruptionsAllowed: number;
  /** Ready pods, from the PDB's status. */
  readonly currentHealthy: number;
  /** The minimum number of ready pods. */
  readonly desiredHealthy: number;
  /** Present if it sets neither `minAvailable` nor `maxUnavailable`. It then never allows a disruption. */
  readonly hasNoLimit?: true;
  /** Whether a running pod that is not Ready may be evicted even if no disruption is allowed. */
  readonly evictsUnreadyPods: boolean;
  /** The expected number of pods, from the PDB's status, excluding finished pods. */
  readonly expectedPods: number;
  /** The controller that created it and may delete it; undefined if a user created it. */
  readonly controller: Controller | undefined;
  /** Pods that it selects and that are not ready; absent if there are none. */
  readonly unreadyPods?: readonly PodFacts[];
  /** Unselected pods that share a controller with selected ones; absent if there are none. */
  readonly siblingPods?: readonly PodFacts[];
}

export type EvictionResult =
  | { readonly kind: "accepted" }
  | { readonly kind: "gone" }
  /** 429 if a PDB forbids it now; 500 if more than one PDB covers the pod. */
  | {
      readonly kind: "refused";
      readonly reason: string;
      /** From the Retry-After header, if present. */
      readonly retryAfterMs?: number;
    };

/** The objects of one kind, in one namespace or in all. */
export interface ObjectSelection {
  readonly apiVersion: string;
  readonly kind: string;
  readonly namespace?: string | undefined;
  /** Only Events about an object of this name. */
  readonly involvedName?: string;
  /** Only pods of this node. */
  readonly node?: string;
  readonly name?: string;
  /** The objects have only `metadata.name`, and the API server is not asked for their content. */
  readonly namesOnly?: boolean;
}

/** The pods of one namespace, of one node, or by default all. */
export type PodSelection = Pick<ObjectSelection, "namespace" | "node">;

export type WorkloadKind = "Deployment" | "DaemonSet" | "ReplicaSet" | "StatefulSet";

/**
 * `watch` accepts the copy that a watch maintains, if there is one. It includes every Node and pod that this client has
 * read or written, but may lack other changes of the last 20 seconds. Default: `live`.
 */
export type ReadSource = "live" | "watch";

export interface KubernetesWatch {
  /** Resolves when the Node or one of its pods changes. Undefined while that would go unnoticed. */
  nextChange(node: string): Promise<void> | undefined;
  stop(): void;
}

/** Annotations or labels to set; null removes one. */
export type MetadataPatch = Readonly<Record<string, string | null>>;

export interface KubernetesApi extends PodProxy, ProbePods, DryRuns {
  /** From now on, follows the Nodes, pods and PodDisruptionBudgets that are read from the source `watch`. */
  watch?(): KubernetesWatch;
  /** UID of `kube-system`. */
  clusterUid(): Promise<string>;
  /** All Nodes, or only the named one. */
  nodes(name?: string, source?: ReadSource): Promise<readonly KubernetesNodeFacts[]>;
  systemPods(source?: ReadSource): Promise<readonly PodFacts[]>;
  podsOnNode(node: string): Promise<readonly PodFacts[]>;
  podsIn(namespace: string, source?: ReadSource): Promise<readonly PodFacts[]>;
  /** Lists in large pages. Unlike the other reads of pods, a live list does not make a watch catch up. */
  listPods(selection: PodSelection, source?: ReadSource): Promise<readonly PodFacts[]>;
  /**
   * The PodDisruptionBudgets of these namespaces; by default, of all. With `liveFor`, a watch's copy is used only if
   * the API server has as many PDBs, and the same ones for these pods. That costs the same in a cluster of any size.
   */
  pdbs(
    namespaces?: readonly string[],
    source?: ReadSource | { readonly liveFor: readonly PodFacts[] },
  ): Promise<readonly PdbFacts[]>;
  /** Lists all Nodes and PersistentVolumes, and the pods of these namespaces; by default, of all. */
  scheduling(namespaces?: readonly string[]): Promise<SchedulingFacts<PodFacts>>;
  /** Object counts in the order of `countedResources`. Omits kinds that the credential may not list. */
  objectCounts(): Promise<readonly ObjectCount[]>;
  /** The raw objects, with dates and quantities unparsed; undefined if the API does not serve the kind. */
  objects(selection: ObjectSelection): Promise<readonly Fields[] | undefined>;
  /** Updates an object as it was read, by default under our own field manager. PortError `conflict` if it has changed since. */
  replaceObject(object: Fields, manager?: "talos"): Promise<void>;
  /** A forced server-side apply under Talos' field manager, as `upgrade-k8s` makes it. */
  applyAsTalos(object: Fields): Promise<void>;
  /** Sets unschedulable, annotations and labels in one patch. */
  patchNode(
    node: string,
    patch: { unschedulable: boolean; annotations: MetadataPatch; labels?: MetadataPatch },
  ): Promise<void>;
  /** Sets annotations and labels in one patch, and nothing else. */
  annotateNode(node: string, annotations: MetadataPatch, labels?: MetadataPatch): Promise<void>;
  /** Adds or removes one taint and keeps all others, also under concurrent changes. Succeeds if the Node is gone. */
  setNodeTaint(node: string, taint: Taint, state: "present" | "absent"): Promise<void>;
  createNodeEvent(event: NodeEvent): Promise<void>;
  evict(pod: { namespace: string; name: string; uid: string }): Promise<EvictionResult>;
  /** Deletes exactly this pod, bypassing its PDB. Succeeds if the pod is already gone. */
  deletePod(pod: { namespace: string; name: string; uid: string }): Promise<void>;
  /** Takes exactly this pod out of its ReplicaSet, or puts it back. Succeeds if that is done, or the pod is gone. */
  setPodDetached(
    pod: Pick<PodFacts, "namespace" | "name" | "uid">,
    isDetached: boolean,
  ): Promise<void>;
  /** Whether the user of our kubeconfig may patch the pods of a namespace; with "", of all. */
  mayPatchPods(namespace: string): Promise<boolean>;
  /** A workload's desired and ready replicas; undefined if it does not exist. */
  workload(kind: WorkloadKind, namespace: string, name: string): Promise<Replicas | undefined>;
}

export interface Clock {
  /** Monotonic time in milliseconds since 1970. Used for deadlines. */
  now(): number;
  /**
   * Wall-clock time in milliseconds since 1970. It can be adjusted, and is ahead of `now` after this machine was
   * suspended. Defaults to `now`.
   */
  timeOfDay?(): number;
  sleep(ms: number): Promise<void>;
  /** The factor by which `sleep` is shortened for the simulator. Default: 1. */
  readonly pace?: number | undefined;
}

/** Scales a fixed period of observation, as `sleep` would. Never use it for a deadline at which something fails. */
export function pacedMs({ pace = 1 }: Pick<Clock, "pace">, ms: number): number {
  return ms * pace;
}

export function timeOfDay(clock: Pick<Clock, "now" | "timeOfDay">): number {
  return clock.timeOfDay?.() ?? clock.now();
}

/** Receives the progress of a run. */
export interface Reporter {
  readonly emit: EmitProgress;
  /** `progress` marks a step that is of no interest once the run is over: it is left out of the final diagnostics. */
  info: (line: Message, kind?: "progress") => void;
  warn: (line: Message) => void;
  /** Receives every line of command output, for the run's log. Without it, they are dropped. */
  detail?(line: string): void;
  /** The events go into a report, so outages of workloads are worth measuring. */
  readonly recordsTimeline?: boolean;
}

export type FileFacts = StoredFile;

export interface PrivateDirectory {
  readonly path: string;
  /** Removes it with its content. */
  remove(): void;
}

/** The files a run reads and writes: backups and the profile. */
export interface Files {
  /** Undefined if there is no such file. Refuses a file above `maxBytes`, by default `fileLimits.default`. */
  readText(path: string, maxBytes?: number): Promise<string | undefined>;
  /** Atomic: temporary name, then rename. */
  writeText(path: string, text: string, mode: number): Promise<void>;
  /** Atomic, like `writeText`, but keeps a file that exists. Returns whether it created one. */
  createText(path: string, text: string, mode: number): Promise<boolean>;
  makeDirectory(path: string, mode: number): Promise<void>;
  /**
   * A new subdirectory for secrets in clear text, which is also removed after a signal or a kill. Removes the ones
   * that a power loss has left there.
   */
  makePrivateDirectory(parent: string): Promise<PrivateDirectory>;
  size(path: string): Promise<number | undefined>;
  readBytes(path: string, offset: number, length: number): Promise<Uint8Array>;
  /** Hexadecimal SHA-256 of the first `length` bytes. */
  sha256(path: string, length: number): Promise<string>;
  /** Lists a directory, non-recursively and sorted by name; empty if it does not exist. */
  list(directory: string): Promise<readonly FileFacts[]>;
  /** Streams a file in chunks of at most 1 MiB, reading one chunk ahead. */
  stream(path: string): AsyncIterable<Uint8Array>;
  /**
   * Atomic, like `writeText`. If `content` throws, nothing is left behind and its error is rethrown. The caller may
   * reuse the memory of its chunks.
   */
  writeStream(path: string, content: AsyncIterable<Uint8Array>, mode: number): Promise<void>;
  rename(from: string, to: string): Promise<void>;
  remove(path: string): Promise<void>;
}

/** All external dependencies of a run. */
export interface Ports {
  readonly talos: TalosApi;
  readonly talosctl: Talosctl;
  readonly kubernetes: KubernetesApi;
  readonly clock: Clock;
  readonly reporter: Reporter;
  readonly files: Files;
  readonly restorations: Restorations;
  readonly backupStores: BackupStores;
  readonly external: External;
  /** Present during a run. */
  readonly connection?: Connection | undefined;
}

/** The external dependencies of a backup. */
export interface BackupPorts extends Pick<
  Ports,
  "talosctl" | "files" | "clock" | "reporter" | "backupStores"
> {
  readonly talos: Pick<Ports["talos"], "machineConfiguration" | "persistentConfiguration">;
}
