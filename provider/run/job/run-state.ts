import type { CurrentStack } from "../../errors/render";
import { unreadableNodeError, UpgradeError } from "../../errors/upgrade-error";
import type { LeaseAnnotation } from "../../lease/lease-annotation";
import type { Rejection, WorkloadBaseline } from "../../model/fallback";
import type { Fields } from "../../model/fields";
import { getOrCreate } from "../../model/memoize";
import type { Node } from "../../model/node";
import type { Finding, Hop, Plan, Planned, ProfileVersions, UpgradeNode } from "../../model/plan";
import type { Request } from "../../model/request";
import type { ClusterSnapshot } from "../../model/snapshot";
import type { BackupState, ReportedCheck, StepDurations, TalosctlState } from "../../model/state";
import type { DataPathBaseline, NodeBaseline, Unresolved } from "../../model/unresolved";
import type { Version } from "../../model/version";
import type { Focus } from "../../observe/settled-workers";
import type { KubernetesWatch, Ports } from "../../ports";
import type { KubernetesEndpoint } from "../../ports/endpoints";
import type { Stopping } from "../../ports/external";
import type { ImageRegistry } from "../../ports/images";
import type { KubernetesInspection, TalosInspection } from "../../ports/inspection";
import type { Leases } from "../../ports/leases";
import type { RunEvent } from "../../state/next-record";
import { ChangeNotes } from "./owners/change-notes";
import { HealthConfirmation } from "./owners/health-confirmation";
import { HopRecord } from "./owners/hop-record";
import { HopVerification } from "./owners/hop-verification";
import { NewFallbacks } from "./owners/new-fallbacks";
import { NodeStatuses } from "./owners/node-status";
import { createOwners, type Owners } from "./owners/owners";
import { Timings } from "./owners/timings";
import type { NodeClocks } from "./node-clocks";
import type { Analysis } from "./analysis";

/** What a run leaves for the next one, in case it fails or is killed. */
export interface RunRecord {
  /** Adds an event. The record is written before the next change of the cluster. */
  readonly note: (event: RunEvent) => void;
  /** Writes the record now. Throws UpgradeError LEASE_LOST, LEASE_UNPROVEN. */
  readonly flush: () => Promise<void>;
}

/** The earlier stacks of `after`, which may fail or be paused during a run. */
export interface RunGate {
  /** Called before each hop. If it returns false, the hop must wait, and later plans no longer contain it. */
  readonly mayStartHop: (plan: Plan, snapshot: ClusterSnapshot) => Promise<boolean>;
  /** Called before a node goes down. It may request a stop. */
  readonly checkBeforeNode: (change: UpgradeNode) => Promise<void>;
}

/** The inputs and dependencies of a run, assembled by the lifecycle. */
export interface UpgradeRun {
  readonly ports: Ports;
  readonly request: Request;
  /** The prefix of backup names: the talosconfig's context or the cluster's name. */
  readonly clusterName: string;
  /** SHA-256 of the Talos API's CA. */
  readonly talosAuthority?: string | undefined;
  /** Name prefixes of the backups that an unfinished earlier run may need. Rejects if they are unknown. */
  readonly neededBackups: () => Promise<readonly string[]>;
  /** What earlier runs have left. */
  readonly unresolved: Unresolved;
  /** The images of the plan whose registry this machine could not query. Default: none. */
  readonly uncheckedImages?: readonly string[];
  /** The version of this package. */
  readonly toolVersion: string;
  /** The stack that the commands in notifications name. */
  readonly stack?: CurrentStack | undefined;
  /** Without it, webhooks hear of every repeated failure. */
  readonly sentFailures?: LeaseAnnotation;
  /** For the edits of Talos' manifests. A rehearsal's copy has none. */
  readonly manifestAccess?:
    | {
        readonly talos: Pick<TalosInspection, "manifests">;
        readonly kubernetes: Pick<KubernetesInspection, "object" | "customResources">;
        readonly leases: Leases;
        readonly registry?: ImageRegistry | undefined;
      }
    | undefined;
  /** What earlier runs have measured. */
  readonly durations?: StepDurations;
  /** The IP addresses of the Kubernetes endpoint. Never rejects. */
  readonly endpointAddresses?: (() => Promise<readonly string[]>) | undefined;
  /** Where the cluster's other clients reach the Kubernetes API. */
  readonly endpoints?: readonly KubernetesEndpoint[] | undefined;
  /** Takes a snapshot of the live cluster. */
  readonly observe: (focus?: Focus) => Promise<ClusterSnapshot>;
  /** Plans the pending changes for a snapshot, including the profile file. */
  readonly plan: (snapshot: ClusterSnapshot) => Promise<Planned>;
  /** Checked before each new change. */
  readonly stopping: Stopping;
  readonly record: RunRecord;
  readonly gate: RunGate;
  /** What the release data knows against the staged configurations of these nodes. Throws PortError. */
  readonly checkStaged?: (snapshot: ClusterSnapshot, plan: Plan) => Promise<readonly Finding[]>;
  /** Writes these versions into the profile file and keeps the rest of it. */
  readonly updateProfile: (path: string, versions: Partial<ProfileVersions>) => Promise<void>;
}

/** Problems that predate the run, and are therefore not waited for. */
interface Baseline {
  /** `namespace/name` of the PodDisruptionBudgets that allowed no disruption. */
  readonly blockingPdbs: ReadonlySet<string>;
  /** UIDs of the pods that were not ready. */
  readonly unreadyPods: ReadonlySet<string>;
}

/** One of Talos' add-ons as this run has read it before the manifests. */
export interface SavedAddOn {
  readonly template: Fields;
  readonly configMaps: readonly Fields[];
}

interface BackupRenewal {
  /** The backup is that of a failed run, so talosctl must not change anything before a new one is taken. */
  isDue: boolean;
  done?: Promise<void> | undefined;
  subject?: ClusterSnapshot;
}

/**
 * What this job has done so far that a snapshot does not show. What a later job must know belongs to one of the `Owners`.
 * Each field has one writer: the methods of its class, or else the module that is named in brackets.
 */
interface Progress {
  readonly nodes: NodeStatuses;
  readonly fallbacks: NewFallbacks;
  readonly health: HealthConfirmation;
  readonly verification: HopVerification;
  readonly notes: ChangeNotes;
  readonly timings: Timings;

  /** [etcd/backup] */
  backup: BackupState | undefined;
  /** [etcd/backup] */
  readonly backupRenewal: BackupRenewal;
  /** [steps/prepare] */
  talosctl: TalosctlState | undefined;
  /** The workloads that have started a pod under the kubelet of the current hop. [try-new-pods] */
  readonly triedWorkloads: Set<string>;
  /** The digests of the configurations that this run has staged again, by node. [keep-staged] */
  readonly restaged: Map<string, string>;
  /** The Kubernetes versions to which a rollback has returned a component. [revert-round] */
  readonly restoredVersions: Set<Version>;
  /** What each node must have again after its upgrade. [workload-baseline] */
  readonly workloadBaselines: Map<string, WorkloadBaseline>;
  /** What each node had before its drain, until the hop records it. [node-losses] */
  readonly nodeBaselines: Map<string, NodeBaseline>;
  /** By the digest of their template. After a kill, only the revisions that Kubernetes keeps are left. [record-rollouts] */
  readonly savedAddOns: Map<string, SavedAddOn>;
  /** The holds of templates that this job has added, which its later hops must respect too. [held-templates] */
  readonly addedHolds: Rejection[];
  /** The first change of Kubernetes versions that this job did not make, such as `from 1.35.1 to 1.34.1 on w-1`. [other-writers] */
  foreignChanges?: string;
  /** How often the plan has grown. [replan] */
  timesGrown: number;
  /** How far the cluster's clock is ahead of this machine's. [cluster-time] */
  clockOffsetMs: number;
  /** [cluster-time] */
  nodeClocks: NodeClocks;
  /** The values of `jobCache`. [run-state] */
  readonly caches: Map<object, object>;
  /** How the data path worked before a Kubernetes hop, until the hop records it. [upgrade-kubernetes] */
  dataPath?: DataPathBaseline;
  /** The cluster before the run's first change; undefined until it has been read. [check-drains] */
  baseline: Baseline | undefined;
  /** The beforeRun hooks have started, and the afterRun hooks have not finished. [notify/hooks] */
  areHooksOpen: boolean;
  /** The results of the final cluster verification. [steps/finish] */
  checks: readonly ReportedCheck[];
}

/** Whether a turn makes a change, or undoes that of one node. */
export type Direction =
  | { readonly kind: "apply" }
  | {
      readonly kind: "revert";
      readonly node: string;
      /** The node's workloads had recovered before the failure. */
      readonly hasPassed: boolean;
      /** The node's failure has taken the Kubernetes API with it, so there is neither a Lease to confirm nor a drain. */
      readonly isOffline: boolean;
    };

/** A run between two steps. `snapshot` and `planned` are replaced after every step that changed the cluster. */
export interface RunState extends UpgradeRun, Owners {
  /** The cluster as it was when the run began. */
  readonly before: ClusterSnapshot;
  snapshot: ClusterSnapshot;
  planned: Planned;
  /** The current hop, as it was planned at its start; undefined before the first. */
  plannedHop: Hop | undefined;
  readonly progress: Progress;
  /** A turn that reverts has its own copy of the run, so that no other work sees its direction. */
  readonly direction: Direction;
  readonly watch?: KubernetesWatch | undefined;
  readonly analysis: Analysis<RunState>;
}

/**
 * What a job knows, and its clock, without the means to read or change the cluster. A function that decides takes this if it
 * needs more than a few owners, so that a test can build its input from values.
 */
export interface KnownFacts
  extends
    Owners,
    Pick<
      RunState,
      | "request"
      | "unresolved"
      | "before"
      | "snapshot"
      | "planned"
      | "plannedHop"
      | "progress"
      | "direction"
    > {
  readonly ports: Pick<Ports, "clock">;
}

export function isReverting({ direction }: Pick<RunState, "direction">): boolean {
  return direction.kind === "revert";
}

export function newProgress(): Progress {
  return {
    nodes: new NodeStatuses(),
    fallbacks: new NewFallbacks(),
    health: new HealthConfirmation(),
    verification: new HopVerification(),
    notes: new ChangeNotes(),
    timings: new Timings(),

    backup: undefined,
    backupRenewal: { isDue: false },
    talosctl: undefined,
    triedWorkloads: new Set(),
    restaged: new Map(),
    restoredVersions: new Set(),
    workloadBaselines: new Map(),
    nodeBaselines: new Map(),
    savedAddOns: new Map(),
    addedHolds: [],
    timesGrown: 0,
    clockOffsetMs: 0,
    nodeClocks: new Map(),
    caches: new Map(),
    baseline: undefined,
    areHooksOpen: false,
    checks: [],
  };
}

/** The state with which a job begins, from what earlier ones have stored. */
export function newJobState({
  unresolved,
  record,
}: Pick<UpgradeRun, "unresolved" | "record">): Owners & Pick<RunState, "progress"> {
  const progress = { ...newProgress(), areHooksOpen: unresolved.areHooksPending };
  const hopRecord = new HopRecord(unresolved.hopAtStart, {
    write: (hop) => record.note({ kind: "hop-changed", hop }),
    isOwnRecord: () => progress.backup !== undefined,
  });
  return { ...createOwners(hopRecord, unresolved.workWaits), progress };
}

/**
 * Declares a cache, or a note of what was said already, and returns its accessor. Emptying it between two steps must change
 * no verdict: any other fact belongs to one of the `Owners`.
 */
export function jobCache<T extends object>(
  create: () => T,
): (run: Pick<RunState, "progress">) => T {
  const key = {};
  return ({ progress }) => getOrCreate(progress.caches, key, create) as T;
}

/** One step of an upgrade. */
export interface Step {
  readonly name: string;
  /** Shown to the user, and stored in reports. */
  readonly title: string;
  /** Replaces the title in a rolling reboot. */
  readonly rebootTitle?: string;
  /** Each execution does part of the work, and the step repeats while it is due. */
  readonly repeats?: true;
  /** The loop observes and plans again after it. */
  readonly changesCluster?: true;
  /** Whether the current plan needs this step. */
  readonly isDue: (run: RunState) => boolean;
  /** Throws UpgradeError if the step must not run. */
  readonly precondition?: (run: RunState) => void;
  /** Does the work and verifies it. Throws UpgradeError. */
  readonly action: (run: RunState) => Promise<void>;
}

/** Throws UpgradeError NODE_UNREADABLE or NODE_UNREGISTERED if an expected node could not be read. */
export function requireReadableCluster({ snapshot }: RunState): void {
  const [node] = snapshot.unreadable;
  if (node === undefined) return;
  const { code, values } = unreadableNodeError(node);
  throw new UpgradeError(code, { values });
}

/** Throws UpgradeError BACKUP_MISSING: no step may change the cluster before this run has taken its backup. */
export function requireBackup({ progress }: RunState): void {
  if (progress.backup === undefined) throw new UpgradeError("BACKUP_MISSING");
}

/** Returns a healthy control-plane node to send requests to. Throws UpgradeError NO_HEALTHY_CONTROL_PLANE. */
export function requireControlPlaneNode(run: Pick<RunState, "snapshot">): Node {
  const node = run.snapshot.nodes.find(
    ({ role, stage, kubernetesReady }) =>
      role === "controlplane" && stage === "running" && kubernetesReady,
  );
  if (node !== undefined) return node;
  throw new UpgradeError("NO_HEALTHY_CONTROL_PLANE");
}

/** A copy of the run whose checks and recoveries get at most this long. */
export function withShortWaits(run: RunState, maxMs: number): RunState {
  const { timeouts } = run.request;
  const verifyMs = Math.min(timeouts.verifyMs, maxMs);
  const recoveryMs = Math.min(timeouts.recoveryMs, maxMs);
  return { ...run, request: { ...run.request, timeouts: { ...timeouts, verifyMs, recoveryMs } } };
}
