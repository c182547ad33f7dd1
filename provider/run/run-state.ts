import type { WorkloadBaseline, Fallback } from "../model/fallback";
import type { Hop, Planned, ProfileVersions, UpgradeKubernetes, UpgradeNode } from "../model/plan";
import type { Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BackupState, ReportedCheck, StepDurations, TalosctlState } from "../model/state";
import type { Version } from "../model/version";
import type { Ports } from "../ports";
import type { Stopping } from "../ports/external";
import { UpgradeError, whyUnreadable } from "../errors/upgrade-error";
import type { Node } from "../model/node";

/** What a run needs beside its ports; the lifecycle joins it. */
export interface UpgradeRun {
  readonly ports: Ports;
  readonly request: Request;
  /** Begins the names of backups: the talosconfig's context or the cluster's name. */
  readonly clusterName: string;
  /** SHA-256 of the authority of its Talos API. */
  readonly talosAuthority?: string | undefined;
  /** How the names of backups begin that an earlier, unfinished run may need; rejects where that is unknown. */
  readonly neededBackups: () => Promise<readonly string[]>;
  /**
   * The run before this one did not end well, so what it left is not verified, even where nothing is pending.
   */
  readonly isUnverified: boolean;
  /** Name of the step at which it ended, where that is known. */
  readonly leftStep?: string | undefined;
  /** Of this package. */
  readonly toolVersion: string;
  /** The live cluster as one value. */
  readonly observe: () => Promise<ClusterSnapshot>;
  /** What is pending on the observed cluster, the profile file included. */
  readonly plan: (snapshot: ClusterSnapshot) => Promise<Planned>;
  /** Asked before each new change. */
  readonly stopping: Stopping;
  /** Told of each step as it begins, with what the run has done before it. */
  readonly onStep?: (step: string, record: RunRecord) => void;
  /** Told when hooks before the run begin, and when those after it are done. */
  readonly onHooks?: (areOpen: boolean) => Promise<void>;
  /** A run before this one has left its hooks after the run undone. */
  readonly areHooksLeft?: boolean;
  /** Writes these versions into the profile file and keeps the rest of it. */
  readonly updateProfile: (path: string, versions: Partial<ProfileVersions>) => Promise<void>;
}

/** How long one change took, from its first guard until it was proven. */
export interface Timing {
  readonly kind: keyof StepDurations;
  readonly ms: number;
}

/** What was already so before the run, and is therefore not waited for. */
interface Baseline {
  /** `namespace/name` of the PodDisruptionBudgets that allowed no disruption. */
  readonly closedPdbs: ReadonlySet<string>;
  /** UIDs of the pods that were not ready. */
  readonly unreadyPods: ReadonlySet<string>;
}

/** What a run has done so far and cannot be seen on the cluster. */
interface RunRecord {
  backup: BackupState | undefined;
  talosctl: TalosctlState | undefined;
  /** Sentences about what was changed and leaves no trace in a snapshot. */
  readonly notes: string[];
  /** What was given to talosctl, however it ended. */
  readonly begun: (UpgradeKubernetes | UpgradeNode)[];
  /** Versions by name of the nodes that this run has upgraded. */
  readonly upgraded: Map<string, Version>;
  /** Schematic ids by name of the nodes that this run gives another one; undefined where the image does not tell. */
  readonly schematics: Map<string, string | undefined>;
  /** Nodes that fell back in this run, by name. */
  readonly fallbacks: Map<string, Fallback>;
  /** Names of the nodes whose earlier fallback this run has lifted. */
  readonly cleared: Set<string>;
  /** By name of the nodes that this run has upgraded, the boot id that each had before. */
  readonly leftBoots: Map<string, string>;
  /** By name of the node, what it must have again when its upgrade is over. */
  readonly belongings: Map<string, WorkloadBaseline>;
  /** Names of the nodes that are being upgraded right now. */
  readonly inFlight: Set<string>;
  /** Names of workloads whose second replica did not come in time: it is not waited for again. */
  readonly withoutSecond: Set<string>;
  /** The cluster before the run's first change; undefined until it has been read. */
  baseline: Baseline | undefined;
  /** The Kubernetes version that this run has brought about; undefined before, and while it moves on. */
  kubernetesVersion: Version | undefined;
  /** Kubernetes has moved, and the checks have not yet passed on it. */
  hasUnverifiedKubernetes: boolean;
  /** The nodes of a hop have got another Talos, and the checks have not yet passed on the whole cluster. */
  hasUnverifiedTalos: boolean;
  /** Hooks before the run have begun, and those after it are not done. */
  areHooksOpen: boolean;
  /** Webhooks on their way. */
  readonly webhooks: Promise<void>[];
  /** How often a plan named nodes that the plan before it did not. */
  additions: number;
  /** Hops that are done. */
  hops: number;
  readonly timings: Timing[];
  /** What the last look at the whole cluster found. */
  checks: readonly ReportedCheck[];
}

/** A run between two steps. `snapshot` and `planned` are replaced after every step that changed the cluster. */
export interface RunState extends UpgradeRun {
  /** The cluster as it was when the run began. */
  readonly before: ClusterSnapshot;
  snapshot: ClusterSnapshot;
  planned: Planned;
  /** The hop that is being run, as it was planned when it began; undefined before the first. */
  hop: Hop | undefined;
  readonly record: RunRecord;
}

export function newRecord(): RunRecord {
  return {
    backup: undefined,
    talosctl: undefined,
    notes: [],
    begun: [],
    upgraded: new Map(),
    schematics: new Map(),
    leftBoots: new Map(),
    belongings: new Map(),
    fallbacks: new Map(),
    cleared: new Set(),
    inFlight: new Set(),
    withoutSecond: new Set(),
    baseline: undefined,
    kubernetesVersion: undefined,
    hasUnverifiedKubernetes: false,
    hasUnverifiedTalos: false,
    areHooksOpen: false,
    webhooks: [],
    additions: 0,
    hops: 0,
    timings: [],
    checks: [],
  };
}

/** One step of the product. It states what must hold before, does one thing and proves what must hold after. */
export interface Step {
  readonly name: string;
  /** What it does, as the user reads it. */
  readonly title: string;
  /** `until-done`: the step does a part and is repeated for as long as it is due. */
  readonly repeats: "once" | "until-done";
  /** Whether the loop observes and plans again after it. */
  readonly changesCluster: boolean;
  /** Whether the plan, as it stands now, asks for this step. */
  readonly isDue: (run: RunState) => boolean;
  /** Throws UpgradeError when what must hold before does not. */
  readonly precondition: (run: RunState) => void;
  /** Longest time for what the step waits for, in milliseconds, in a cluster of so many nodes. */
  readonly deadlineMs: (request: Request, nodes: number) => number;
  readonly action: (run: RunState, deadlineMs: number) => Promise<void>;
  /** Looks at the cluster and throws UpgradeError when what must hold after does not. */
  readonly proof: (run: RunState, deadlineMs: number) => Promise<void>;
}

/** Nothing is required. */
export function requireNothing(): void {
  return;
}

/** Throws UpgradeError NODE_UNREADABLE or NODE_UNREGISTERED when a node that should be there could not be read. */
export function requireReadableCluster({ snapshot }: RunState): void {
  const [node] = snapshot.unreadable;
  if (node === undefined) return;
  const { code, values } = whyUnreadable(node);
  throw new UpgradeError(code, { values });
}

/** Throws UpgradeError BACKUP_MISSING: no step may change the cluster before this run has taken its backup. */
export function requireBackup({ record }: RunState): void {
  if (record.backup === undefined) throw new UpgradeError("BACKUP_MISSING");
}

/** A healthy control-plane node to ask things of. Throws UpgradeError NO_HEALTHY_CONTROL_PLANE. */
export function requireControlPlaneNode(run: RunState): Node {
  const node = run.snapshot.nodes.find(
    ({ role, stage, kubernetesReady }) =>
      role === "controlplane" && stage === "running" && kubernetesReady,
  );
  if (node !== undefined) return node;
  throw new UpgradeError("NO_HEALTHY_CONTROL_PLANE");
}
