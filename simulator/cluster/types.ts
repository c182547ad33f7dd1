import type { TalosMinor } from "../../provider/model/releases";
import type { MachineStage, Role } from "../../provider/model/node";
import type { SimulatedClock } from "./clocks";
import type { Defect } from "./defects/defect";
import type { Fault, FaultKind } from "./fault";
import type { DocumentKind } from "./machine-configuration/layout";
import type { ObjectStore } from "./object-store";
import type { Random } from "./seeded-random";

/** The state of a node's `/var/lib/etcd`. */
export type EtcdData = "sound" | "empty" | "damaged" | "recovering";

/** As a pod's `spec.tolerations` lists it. */
export interface Toleration {
  readonly key?: string;
  readonly operator?: string;
  readonly value?: string;
  readonly effect?: string;
}

/** Durations of operations, in simulated milliseconds. */
export interface Durations {
  readonly pullImage: number;
  readonly install: number;
  /** From the reboot request until services have stopped and the node is unreachable. */
  readonly stopServices: number;
  /** Firmware, boot loader and kernel, until machined responds. */
  readonly boot: number;
  /** From machined's start until the etcd member is in sync. */
  readonly etcdRejoin: number;
  /** From machined's start until kubelet has registered and the Node is Ready. */
  readonly kubeletReady: number;
  /** From a control-plane machine that is running until all its static pods are Ready. */
  readonly staticPodsReady: number;
  readonly kubeletRestart: number;
  readonly staticPodRestart: number;
  /** How much longer than the other static pods a restarted API server is down. */
  readonly apiServerStart: number;
  readonly podTermination: number;
  /** Until a replaced pod of a workload is Ready elsewhere. */
  readonly podStart: number;
  /** How long a Node stays Ready after its kubelet stops reporting. */
  readonly nodeMonitorGrace: number;
}

/** A system extension baked into an image. */
export interface SimulatedExtension {
  readonly name: string;
  readonly version: string;
}

/** An initial workload of the cluster, with an optional PodDisruptionBudget. */
export interface WorkloadOptions {
  /** A Deployment by default. */
  readonly kind?: "Deployment" | "StatefulSet";
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
  /** minAvailable of its PodDisruptionBudget, or undefined for none. */
  readonly minAvailable: number | undefined;
  /** `initialDelaySeconds` of its readiness probe. 0 by default. */
  readonly readinessDelaySeconds?: number;
  /** Tolerations of its pods. None by default. */
  readonly tolerations?: readonly Toleration[];
  /** Pins its pods to this node, as a local volume would. */
  readonly node?: string;
}

/** Releases that a simulated cluster has in addition to those built in. */
export interface AddedReleases {
  /** Each version adds the earlier patches of its minor too. */
  readonly talos?: readonly string[];
  readonly kubernetes?: readonly string[];
  /** Compatibility of Talos minors. For a minor that the simulator knows, its own table is used. */
  readonly talosMinors?: readonly Pick<TalosMinor, "minor" | "hosts" | "kubernetes" | "etcd">[];
}

/** A node of a simulated copy of another cluster. Omitted options default to the cluster's. */
export interface NodeOptions extends Partial<
  Pick<
    ClusterOptions,
    "talosVersion" | "kubernetesVersion" | "schematic" | "platform" | "bootloader"
  >
> {
  readonly name: string;
  readonly role: Role;
}

/** The roles and validity of the client certificate in the talosconfig. */
interface ClientAccess {
  /** Such as `os:admin`. */
  readonly roles: readonly string[];
  /** Milliseconds from the start, on the clock that validates certificates. */
  readonly validForMs: number;
}

export interface ClusterOptions {
  readonly clusterName: string;
  readonly controlPlanes: number;
  readonly workers: number;
  /** Explicit nodes, which must match the counts above. By default, names are generated. */
  readonly nodes?: readonly NodeOptions[];
  readonly talosVersion: string;
  readonly kubernetesVersion: string;
  readonly platform: string;
  /** The nodes were installed from images signed for Secure Boot, to which their disks are sealed. */
  readonly secureBoot: boolean;
  /** False in the firmware's setup mode and where Secure Boot is switched off. */
  readonly secureBootEnforced: boolean;
  /** Before Talos 1.10, only signed images use systemd-boot. Others use GRUB regardless of this option. */
  readonly bootloader: "grub" | "systemd-boot";
  /** `.machine.install.extraKernelArgs` of every node. */
  readonly extraKernelArgs: readonly string[];
  /** Undefined: the nodes run plain ghcr.io images without a schematic. */
  readonly schematic:
    | {
        readonly id: string;
        readonly factory: string;
        readonly extensions: readonly SimulatedExtension[];
      }
    | undefined;
  /** `cluster.controlPlane.endpoint`, if it is a name that only the nodes resolve, through `extraHostEntries`. */
  readonly namedEndpoint: string | undefined;
  /** By role, the components that have their own document in the machine configuration. Needs Talos 1.14. */
  readonly documents: Readonly<Partial<Record<Role, readonly DocumentKind[]>>>;
  /** A digest, such as `sha256:…`, appended to every Kubernetes image in the machine configurations. */
  readonly kubernetesDigest: string | undefined;
  /** `cluster.etcd.image` of the control-plane nodes, which stays through upgrades. */
  readonly etcdImage: string | undefined;
  /** Gives etcd's data a partition of its own, as Talos 1.14 can. */
  readonly hasEtcdVolume: boolean;
  readonly workloads: readonly WorkloadOptions[];
  /** How many entries clients write to etcd between two status requests. */
  readonly etcdWritesBetweenPolls: number;
  /** Controllers handle the changes of this many milliseconds in one pass, which makes large clusters cheaper. */
  readonly controllerLagMs: number;
  /** Releases and Talos minors in addition to those built in. */
  readonly releases?: AddedReleases;
  readonly clientAccess: ClientAccess;
  readonly durations: Durations;
  readonly seed: number;
}

/** The contents of an installer image, as resolved by the simulated registry. */
export interface InstalledSystem {
  readonly image: string;
  /** The upstream release, also for a custom build. */
  readonly talosVersion: string;
  /** What a custom build appends to the version that it reports, such as `-1-g0123abcde-dirty`. */
  readonly versionSuffix?: string;
  /** Name of the board overlay in the image, such as `rpi_generic`. */
  readonly overlay?: string;
  readonly schematicId: string | undefined;
  readonly factory: string | undefined;
  readonly extensions: readonly SimulatedExtension[];
  /** Lost on the lifecycle path of GRUB nodes without grubUseUKICmdline (talos#13967). */
  readonly extraKernelArgs: readonly string[];
}

export interface SimulatedService {
  readonly id: string;
  state: "Preparing" | "Running" | "Finished" | "Failed" | "Stopping" | "Waiting";
  healthy: boolean;
  lastMessage: string;
  /** Simulated time of the last change, ms. */
  lastChange: number;
}

/** A service that a system extension adds. The boot sequence ends only when all of them run. */
export interface ExtensionService {
  /** Without the prefix `ext-`. */
  readonly name: string;
  /** Its start condition as Talos words it, such as `extension service config`. */
  readonly waitsFor: string;
  /** From machined's start until the condition is met, in milliseconds; `Infinity` if it never is. */
  startsAfterMs: number;
}

/** How a single-board computer differs from other machines. */
export interface Board {
  /** It boots only images with this overlay. */
  overlay?: string;
  /** Added to every boot, in milliseconds. */
  extraBootMs?: number;
  /** Every installer writes a bootloader that reports another system UUID. */
  changesUuid?: boolean;
  /** The UUID that the installed bootloader reports from the next boot on. */
  nextUuid?: string;
}

/** A machined event, as sent on the Events stream. Events are kept in memory and lost on reboot. */
export type NodeEvent = { readonly id: string; readonly actorId: string; readonly at: number } & (
  | {
      readonly kind: "sequence";
      readonly sequence: string;
      readonly action: "START" | "STOP" | "NOOP";
      readonly error: string | undefined;
    }
  | { readonly kind: "phase"; readonly phase: string; readonly action: "START" | "STOP" }
  | { readonly kind: "task"; readonly task: string; readonly action: "START" | "STOP" }
  | {
      readonly kind: "service";
      readonly service: string;
      readonly action: string;
      readonly message: string;
      readonly healthy: boolean;
    }
  | {
      readonly kind: "machine-status";
      readonly stage: MachineStage;
      readonly ready: boolean;
      readonly unmet: readonly UnmetCondition[];
    }
);

export interface UnmetCondition {
  readonly name: string;
  readonly reason: string;
}

export const controlPlaneComponents = [
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
] as const;

export type ControlPlaneComponentName = (typeof controlPlaneComponents)[number];

/** The life of a pod's container since its node booted. Times are those of the cluster's clock. */
export interface ContainerRuns {
  readonly bootId: string;
  restartCount: number;
  startedAt: number;
  /** Present while the kubelet waits before the next start. */
  restartsAt?: number | undefined;
  lastRun?: { readonly startedAt: number; readonly finishedAt: number };
  crashes: number;
  failsProbe?: boolean;
}

/** A static pod as the kubelet of its node runs it. */
export interface SimulatedStaticPod {
  image: string;
  /** The version of the config resource that this pod was made from. */
  configVersion: number;
  isReady: boolean;
  /** Not ready because its configuration has changed. Its container keeps running meanwhile. */
  isRestarting?: boolean;
  /** Its new container runs and has no readiness probe, so its mirror pod is Ready although `isReady` is false. */
  isReportedEarly?: boolean;
  /** For an API server: it has not served for so long that Talos reports the node's scheduler as unready. */
  isStarvingScheduler?: boolean;
  /** Present while it is in a crash loop. */
  runs?: ContainerRuns;
}

/** One machine. Operations mutate it and notify listeners of each change. */
export interface SimulatedNode {
  readonly name: string;
  /** Such as `10.5.0.2`: the routing key of `node` metadata and the Node's InternalIP. */
  address: string;
  /** The ExternalIP that a cloud controller sets. The Talos API is not reachable on it. */
  publicAddress: string | undefined;
  /** If set, the node has a GPU that this Talos version does not detect. */
  gpuUnknownTo: string | undefined;
  readonly role: Role;
  uuid: string;
  /** Stored on disk, so it survives upgrades. */
  readonly nodeId: string;
  readonly board: Board;
  readonly extensionServices: ExtensionService[];
  /** False while the node is unreachable: rebooting or dead. */
  isUp: boolean;
  stage: MachineStage;
  ready: boolean;
  unmet: UnmetCondition[];
  bootId: string;
  bootCount: number;
  /** The boot in which the machine last was running and ready. */
  readyBootId: string;
  /** False right after a boot, until kubelet reports its static pods. */
  reportsStaticPods: boolean;
  /** Simulated times at which it last went down and came back up, in milliseconds. */
  lastDownAt: number | undefined;
  lastUpAt: number;
  running: InstalledSystem;
  /** The other boot slot. */
  fallback: InstalledSystem | undefined;
  /** The system that the next boot starts. Equals `running` if nothing is pending. */
  bootTarget: InstalledSystem;
  /** META tag 6: an upgrade that has not been committed by a successful boot. */
  upgradeTag: boolean;
  /** Someone selects the other entry in the menu of the next boot. That does not change `bootTarget`. */
  bootsOtherEntry?: boolean;
  /** The next shutdown cannot unmount a volume. */
  hasStuckVolume?: boolean;
  isSelinuxEnforcing?: boolean;
  /** The running sequence, if any: `upgrade`, `reboot`, … */
  sequence: string | undefined;
  /** True while a LifecycleService upgrade runs the installer. */
  isInstalling: boolean;
  /** What machined has logged about installations, with the boot that each line belongs to. */
  installerLog?: { readonly bootId: string; readonly line: string }[];
  /** The console's dashboard has pushed the installations out of machined's log. */
  hasWrappedLog?: boolean;
  /** Image references by containerd namespace. */
  readonly images: {
    readonly system: Set<string>;
    readonly cri: Set<string>;
    readonly inmem: Set<string>;
  };
  /** YAML document. */
  machineConfig: string;
  machineConfigVersion: number;
  /** Versions of the config resources; the static pod's annotation `talos.dev/config-version`. */
  readonly componentVersions: Record<ControlPlaneComponentName, number>;
  kubeletSpecVersion: number;
  readonly kubelet: {
    /** The image that runs, which lags behind the machine configuration while it restarts. */
    image: string;
    /** The kubelet is running, registered and updating the Node. */
    isReporting: boolean;
    /** Simulated time at which it stopped reporting, in milliseconds. */
    silentSince: number | undefined;
  };
  /** Empty on workers. */
  readonly staticPods: Map<ControlPlaneComponentName, SimulatedStaticPod>;
  /** Image reference that the next boot installs (`talosctl upgrade --stage`, META tags 7 and 8). */
  stagedImage: string | undefined;
  readonly services: Map<string, SimulatedService>;
  events: NodeEvent[];
  memoryKiB: number;
  /** Open problems that `Diagnostics.runtime.talos.dev` lists. */
  diagnostics: { readonly message: string; readonly details: readonly string[] }[];
}

export interface SimulatedEtcdMember {
  readonly id: bigint;
  /** Node name; empty while it has not started. */
  name: string;
  readonly node: string;
  isLearner: boolean;
  /** Serving and in sync enough to vote. */
  isStarted: boolean;
  raftIndex: number;
  raftAppliedIndex: number;
  /** Its disk is stalled, so it applies no more entries. */
  isStuck: boolean;
  alarms: ("NOSPACE" | "CORRUPT")[];
  errors: string[];
  databaseSizeBytes: number;
}

export interface SimulatedEtcd {
  readonly members: SimulatedEtcdMember[];
  /** Undefined while there is no quorum. */
  leader: bigint | undefined;
  term: number;
  revision: number;
  /** Node that holds Talos' etcd upgrade mutex (legacy path only). */
  upgradeMutex: string | undefined;
}

/** An entry of the cluster's log, which records every mutating request, boot and backup. */
export interface LogEntry {
  /** Simulated time, ms since the start. */
  readonly at: number;
  readonly node: string | undefined;
  /** Such as `upgrade`, `lifecycle-upgrade`, `reboot`, `apply-configuration`, `cordon`, `evict`, `down`, `up`. */
  readonly action: string;
  readonly detail: string;
  /** A client requested it, and it changes the cluster. False for `etcd-snapshot`, `down` and `up`. */
  readonly isMutation: boolean;
  /** The actor, such as `operator`. Omitted for the client under test. */
  readonly by?: string;
  /** Which process of that client made the request, if processes are distinguished. */
  readonly process?: string;
}

export interface Violation {
  readonly at: number;
  readonly invariant: string;
  readonly detail: string;
}

/** Sent to listeners after every change of the cluster's state. */
export type SimulatedChange =
  | { readonly kind: "node"; readonly node: string }
  | { readonly kind: "event"; readonly node: string; readonly event: NodeEvent }
  | { readonly kind: "etcd" }
  | { readonly kind: "log"; readonly entry: LogEntry };

/** The state of the simulated cluster, shared by all API servers. It performs no I/O. */
export interface SimulatedCluster {
  readonly options: ClusterOptions;
  readonly clock: SimulatedClock;
  readonly random: Random;
  readonly nodes: Map<string, SimulatedNode>;
  readonly etcd: SimulatedEtcd;
  /** Kubernetes objects; see object-store.ts. */
  readonly kubernetes: ObjectStore;
  readonly log: LogEntry[];
  readonly violations: Violation[];
  /** Armed by `armFault`. */
  readonly faults: Set<Fault>;
  /** The same faults, indexed by kind for fast lookup. */
  readonly faultsByKind: Map<FaultKind, Set<Fault>>;
  /** How often each kind of fault has taken effect. */
  readonly fired: Map<FaultKind, number>;
  /** Added by `injectDefect`. */
  readonly defects: Set<Defect>;
  /** What the image factory can build: extensions by schematic id. */
  readonly schematics: Map<string, readonly SimulatedExtension[]>;
  readonly listeners: Set<(change: SimulatedChange) => void>;
}
