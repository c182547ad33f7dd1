import type { ImagePorts, Questions } from "../adapters/image-factory/http";
import type { ReleaseQuestion } from "../adapters/image-factory/planned-images";
import type { InputContext } from "../backup/directory/validate-directory";
import type { Finding, Plan } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { OnCandidates } from "../observe/observe";
import type { RowName } from "../plan/lines/row-names";
import type { Clock, Files, KubernetesApi, Reporter, TalosApi, Talosctl } from "../ports";
import type { BackupStores, Restorations } from "../backup/ports";
import type { KubernetesInspection, TalosInspection } from "../ports/inspection";
import type { Journals, Leases } from "../ports/leases";
import type { External, Stopping } from "../ports/external";
import type { Activity } from "../report/activity";
import type { Holder } from "../lease/lease";
import type { runUpgrade } from "../run/run";
import type { ChangedInputs } from "../adapters/system/detailed-diff";
import type { RunLog } from "../adapters/system/run-log";
import type { VersionsAhead } from "../adapters/talosctl/find-talosctl";
import type { PatchCache } from "./connect/patch-cache";
import type { FilePlace } from "./connect/profile-file";
import type { TalosctlLoan } from "./connect/with-talosctl";

/** A cluster that can be read and changed, for the time of one call. */
export interface OpenCluster {
  /** Context of the talosconfig. */
  readonly name: string;
  /** SHA-256 of the authority of its Talos API; undefined where there is none, as in memory. */
  readonly talosAuthority?: string | undefined;
  readonly talos: TalosApi;
  readonly kubernetes: KubernetesApi;
  readonly leases: Leases;
  readonly journals: Journals;
  /** Reads that only the rehearsal needs. */
  readonly inspection: {
    readonly talos: TalosInspection;
    readonly kubernetes: KubernetesInspection;
  };
  /**
   * Host and port by which `talosctl upgrade-k8s` reaches the Kubernetes API; undefined for those of the machine
   * configuration. Throws PortError where it cannot. Absent where talosctl goes the same way as we do.
   */
  readonly endpointForTalosctl?: (() => Promise<string | undefined>) | undefined;
  /** What leads the programs of the user to this cluster; absent where none could get there, as in memory. */
  readonly readAccess?: () => Promise<ClusterAccess>;
  /**
   * The live cluster as one value, with proof that Talos and Kubernetes are of the same one. Tells the candidates
   * before their machines are asked. Throws UpgradeError.
   */
  observe(onCandidates?: OnCandidates): Promise<ClusterSnapshot>;
  close(): void;
}

/** What a program needs to get to a cluster. Both texts are secret. */
export interface ClusterAccess {
  readonly kubeconfig: string;
  readonly talosconfig: string;
  /** The context of the talosconfig. */
  readonly context: string;
}

/** Progress of one call. `end` waits until all of it is told. */
export interface Progress extends Reporter {
  /** How far the run is as a whole, which stands before each `status` from now on. */
  overview(text: string): void;
  /** Gives each of these nodes a row, if the display has rows. */
  addRows?(rows: ReadonlyMap<string, RowName>): void;
  /** From now on shows this, with moving clocks, in place of each `status`. */
  follow?(activity: () => Activity): void;
  end(): Promise<void>;
}

/** A plan, and the cluster on which it is to be rehearsed. */
export interface Rehearsal {
  readonly cluster: OpenCluster;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: Request;
  /** The release data that the plan was made with. */
  readonly matrix: SupportMatrix;
  /** The responses of factories and registries that planning already has. */
  readonly questions?: Questions | undefined;
  /** What was read of talosctl meanwhile. */
  readonly ahead?: Promise<VersionsAhead> | undefined;
}

/** Gives a line for people; undefined where there is nothing to say. `by` is what ends the process. */
export type ShutdownHandler = (by: string) => Promise<string | undefined>;

/** Stopping of one run. `end` listens no more to those who may ask. */
export interface OpenStopping extends Stopping {
  end(): void;
}

/** Where the lifecycle meets the world. */
export interface Dependencies {
  readonly clock: Clock;
  /** For the lease, which runs out while this machine is suspended; `clock` by default. */
  readonly leaseClock?: Clock;
  readonly files: Files;
  /** Asked anew for each call. */
  readonly inputContext: () => InputContext;
  readonly openProgress: (urn: string | undefined) => Progress;
  /** A result of `diff` with changes, of which Pulumi shows these. Left out, Pulumi compares the inputs itself. */
  readonly withDetailedDiff?: (inputs: ChangedInputs) => { readonly changes: boolean };
  /** Keeps what programs print in a run; left out, that is lost. */
  readonly openRunLog?: (path: string) => RunLog;
  /** Listens to all who may ask a run to stop; its time begins now. */
  readonly openStopping: (request: Request, reporter: Reporter) => OpenStopping;
  /** Throws UpgradeError where the access cannot be used or leads nowhere. */
  readonly openCluster: (request: Request) => Promise<OpenCluster>;
  /** Lends the talosctl that fits the cluster and the request. Throws UpgradeError where there is none. */
  readonly withTalosctl: <T>(
    loan: TalosctlLoan,
    work: (talosctl: Talosctl) => Promise<T>,
  ) => Promise<T>;
  /** Reads ahead of talosctl what a rehearsal is going to need, while the cluster is still being read. Never throws. */
  readonly prepareTalosctl?: (request: Request) => Promise<VersionsAhead>;
  /** Looks for what would get into the plan's way; changes nothing. */
  readonly rehearse: (rehearsal: Rehearsal) => Promise<readonly Finding[]>;
  /**
   * Asks for last words when this process is being ended, within a few seconds, and prints them. Returns the way
   * to take that back.
   */
  readonly beforeEnd?: (lastWords: ShutdownHandler) => () => void;
  /** This process, in a run that begins now. */
  readonly newHolder: () => Omit<Holder, "stack">;
  /** Whether backups can be written into a folder that need not be there yet. Throws BACKUP_FOLDER_UNWRITABLE. */
  readonly assertCanHoldBackups: (directory: string) => Promise<void>;
  /**
   * What is mounted on this machine, as /proc/self/mountinfo tells it; undefined where the system does not. Left
   * out, every place counts as lasting.
   */
  readonly readMounts?: () => Promise<string | undefined>;
  /** Why a folder would be made on the system's disk in place of a mount; undefined where all is well. */
  readonly missingMount: (directory: string) => Promise<string | undefined>;
  readonly restorations: Restorations;
  readonly backupStores: BackupStores;
  readonly outside: External;
  /** Of this package. */
  readonly toolVersion: string;
  /** Where a file really lies, behind its links. Throws where there is none. */
  readonly placeOf: (path: string) => Promise<FilePlace>;
  /** Commits a file, and returns why it could not. Left out, nothing is committed. */
  readonly commitFile?: (path: string, message: string) => Promise<string | undefined>;
  /** Image factories and registries. Without them, plans use the release data alone. */
  readonly images?: ImagePorts;
  /** Keeps the patches that previews chose. Without it, each preview and run chooses again. */
  readonly patchCache?: PatchCache;
  /** Makes the request's own schematic known to the factories of the plan's images. Throws UpgradeError. */
  readonly publishSchematic: (question: ReleaseQuestion) => Promise<void>;
  readonly run: typeof runUpgrade;
}
