import type { CurrentStack } from "../../errors/render";
import type { ImagePorts, ImageQueries } from "../../adapters/image-factory/image-queries";
import type { ReleaseQuery } from "../../adapters/image-factory/planned-images";
import type { InputContext } from "../../inputs/backup-directory";
import type { Finding, Plan } from "../../model/plan";
import type { SupportMatrix } from "../../model/releases";
import type { Request, ScopedRequest } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { OnCandidates } from "../../observe/observe";
import type { Focus } from "../../observe/settled-workers";
import type { RowName } from "../../plan/lines/row-names";
import type { Clock, Files, KubernetesApi, Reporter, TalosApi, Talosctl } from "../../ports";
import type { BackupStores, Restorations } from "../../backup/ports";
import type { KubernetesInspection, TalosInspection } from "../../ports/inspection";
import type { Journals, Leases } from "../../ports/leases";
import type { External, Stopping } from "../../ports/external";
import type { ExportStack, ReadUpdates } from "../../ports/stacks";
import type { Activity } from "../../report/activity";
import type { runUpgrade } from "../../run/run";
import type { ChangedInputs } from "../../adapters/system/detailed-diff";
import type { RunLog } from "../../adapters/system/run-log";
import type { VersionsAhead } from "../../adapters/talosctl/find-talosctl";
import type { PatchCache } from "./patch-cache";
import type { PreviewedVersions } from "./previewed-versions";
import type { ResolvedFile } from "./profile-file";
import type { TalosctlSelection } from "./with-talosctl";
import type { Holder } from "../../model/holder";
import type { Repair } from "../../state/repair";
import type { Screen } from "../../errors/screen";
import type { KubernetesEndpoint } from "../../ports/endpoints";
import type { Unresolved } from "../../model/unresolved";
import type { TalosEndpoints } from "./worker-endpoints";

/** A connection to a cluster, for the duration of one provider call. */
export interface OpenCluster {
  /** Context of the talosconfig. */
  readonly name: string;
  /** SHA-256 of the Talos API's CA; undefined if there is none, as in a simulation. */
  readonly talosAuthority?: string | undefined;
  readonly talos: TalosApi;
  /** Absent in a simulation. */
  readonly talosEndpoints?: (() => Promise<TalosEndpoints>) | undefined;
  readonly kubernetes: KubernetesApi;
  readonly leases: Leases;
  readonly journals: Journals;
  /** Reads that only preflight checks need. */
  readonly inspection: {
    readonly talos: TalosInspection;
    readonly kubernetes: KubernetesInspection;
  };
  /**
   * Host and port at which `talosctl upgrade-k8s` reaches the Kubernetes API; undefined for the endpoint in the machine
   * configuration. Throws PortError if it cannot. Absent if talosctl uses the same kubeconfig as the provider.
   */
  readonly endpointForTalosctl?: (() => Promise<string | undefined>) | undefined;
  /** Whether the first observation could reach Kubernetes only through the user's kubeconfig. */
  readonly lacksFallback?: () => boolean;
  /** The cluster rejected the kubeconfig of `clusterStack`, so the one from Talos is in use. */
  readonly isKubeconfigRejected?: boolean;
  /** The URL of the node's API server that was connected to because the Kubernetes endpoint had failed. */
  readonly nodeServer?: () => Promise<string | undefined>;
  /** The IP addresses of the cluster's endpoint and of the kubeconfig's server, as far as known. Never rejects. */
  readonly endpointAddresses?: () => Promise<readonly string[]>;
  /** Where the cluster's other clients reach the Kubernetes API. */
  readonly endpoints?: (() => readonly KubernetesEndpoint[]) | undefined;
  /** Credentials for the user's commands. Absent if no command could connect, as in a simulation. */
  readonly readAccess?: () => Promise<ClusterAccess>;
  /**
   * Takes a snapshot of the live cluster, and verifies that Talos and Kubernetes belong to the same cluster. Calls
   * `onCandidates` before it queries the machines. Throws UpgradeError.
   */
  observe(onCandidates?: OnCandidates, focus?: Focus): Promise<ClusterSnapshot>;
  close(): void;
}

/** What a command needs to connect to a cluster. Both configurations are secret. */
export interface ClusterAccess {
  readonly kubeconfig: string;
  readonly talosconfig: string;
  /** The context of the talosconfig. */
  readonly context: string;
}

/** Progress of one provider call. `end` waits until all of it is logged. */
export interface Progress extends Reporter {
  /** Sets the overall progress, which prefixes each later status. A narrow display shows only `count`. */
  overview(text: string, count?: string): void;
  /** Gives each of these nodes a row, if the display has rows. */
  addRows?(rows: ReadonlyMap<string, RowName>): void;
  /** From now on shows this activity, with running timers, instead of each event. */
  follow?(activity: () => Activity): void;
  end(): Promise<void>;
}

/** The input of the preflight checks: a plan and its cluster. */
export interface PreflightRequest {
  readonly cluster: OpenCluster;
  readonly snapshot: ClusterSnapshot;
  readonly plan: Plan;
  readonly request: ScopedRequest;
  /** The release data that the plan was made with. */
  readonly matrix: SupportMatrix;
  /** The responses of factories and registries that planning already has. */
  readonly questions?: ImageQueries | undefined;
  /** The prefetched talosctl versions. */
  readonly ahead?: Promise<VersionsAhead> | undefined;
  /** Present if the plan's first hop is a repair. */
  readonly repair?: Repair | undefined;
  readonly unresolved?: Unresolved;
}

/** Returns a message for the user, or undefined. `by` is what terminates the process. */
export type ShutdownHandler = (by: string) => Promise<string | undefined>;

/** The stop state of one run. `end` unsubscribes from stop requests. */
export interface OpenStopping extends Stopping {
  end(): void;
}

/** Everything external that the lifecycle uses. Only a member that no safety check depends on may be omitted. */
export interface Dependencies {
  readonly clock: Clock;
  /** The clock for the Lease, which keeps expiring while this machine is suspended. Default: `clock`. */
  readonly leaseClock: Clock | undefined;
  readonly files: Files;
  /** Called for each provider call. */
  readonly inputContext: () => InputContext;
  /** The stack that printed commands name. `providerCallWrapper` sets it. */
  readonly stack?: CurrentStack | undefined;
  /** Writes all messages of one provider call. `providerCallWrapper` sets it, and passes it to `openProgress`. */
  readonly screen?: Screen;
  readonly openProgress: (urn: string | undefined, screen?: Screen) => Progress;
  /** Builds a `diff` result that shows these changes. If omitted, Pulumi compares the inputs itself. */
  readonly withDetailedDiff?: (inputs: ChangedInputs) => { readonly changes: boolean };
  /** Whether the engine runs `pulumi up`, so that an update follows its preview. If undefined, none does. */
  readonly isPulumiUp: (() => boolean) | undefined;
  /** Opens the log for the output of a run's commands. If omitted, the output is discarded. */
  readonly openRunLog?: (path: string) => RunLog;
  /** Subscribes to stop requests, and starts the run's timeout. */
  readonly openStopping: (request: Request, reporter: Reporter) => OpenStopping;
  /** Throws UpgradeError if the credentials are invalid or the cluster is unreachable. */
  readonly openCluster: (request: Request, warn?: Reporter["warn"]) => Promise<OpenCluster>;
  /** Provides a talosctl that suits the cluster and the request. Throws UpgradeError if there is none. */
  readonly withTalosctl: <T>(
    options: TalosctlSelection,
    work: (talosctl: Talosctl) => Promise<T>,
  ) => Promise<T>;
  /** Prefetches what preflight checks need from talosctl, while the cluster is being observed. Never throws. */
  readonly prepareTalosctl?: (request: Request) => Promise<VersionsAhead>;
  /** Runs the preflight checks. Changes nothing. */
  readonly preflight: (input: PreflightRequest) => Promise<readonly Finding[]>;
  /**
   * Registers a handler that has a few seconds to run when this process is terminated, and prints its message.
   * Returns a function that unregisters it.
   */
  readonly beforeEnd: ((handler: ShutdownHandler) => () => void) | undefined;
  /** Identifies this process as the Lease holder of a new run. */
  readonly newHolder: () => Omit<Holder, "stack">;
  /** Checks that backups can be written to a directory, which need not exist yet. Throws BACKUP_FOLDER_UNWRITABLE. */
  readonly assertCanHoldBackups: (directory: string) => Promise<void>;
  /**
   * The content of /proc/self/mountinfo; undefined if the system has none. Without it, every location counts as
   * persistent.
   */
  readonly readMounts: (() => Promise<string | undefined>) | undefined;
  /** Explains why a directory would be created on the root disk instead of a mount; undefined if it would not. */
  readonly missingMount: (directory: string) => Promise<string | undefined>;
  readonly restorations: Restorations;
  readonly backupStores: BackupStores;
  readonly external: External;
  /** The version of this package. */
  readonly toolVersion: string;
  /** Resolves a file's symbolic links. Throws if it does not exist. */
  readonly resolveFile: (path: string) => Promise<ResolvedFile>;
  /** Commits a file. Returns the reason if that fails. Without it, nothing is committed. */
  readonly commitFile: ((path: string, message: string) => Promise<string | undefined>) | undefined;
  /** Image factories and registries. Without them, plans use the release data alone. */
  readonly images: ImagePorts | undefined;
  /** Keeps the patches that previews chose. Without it, each preview and run chooses again. */
  readonly patchCache: PatchCache | undefined;
  /** Without it, an update does not notice versions that changed after its preview. */
  readonly previewedVersions: PreviewedVersions | undefined;
  /** Uploads the request's schematic to the factories of the plan's images. Throws UpgradeError. */
  readonly publishSchematic: (question: ReleaseQuery) => Promise<void>;
  /** Without it, the stacks in `after` count as unreadable. */
  readonly exportStack: ExportStack | undefined;
  /** Without it, no soak is confirmed. */
  readonly readUpdates: ReadUpdates | undefined;
  readonly run: typeof runUpgrade;
}
