// The types of the run record are derived from its schemas in `record`, which also describe each field.
import type { Diagnosis } from "./diagnosis";
import type { Rejection } from "./fallback";
import type { Pause, TargetVersions } from "./gate";
import { isSameMachine, type Node } from "./node";
import type { Hop } from "./plan";
import type {
  entrySchema,
  networkBaselineSchema,
  nodeBaselineSchema,
  patchSchema,
  pathBaselineSchema,
  rollbackSchema,
  verifiedSchema,
} from "./record/entry-schema";
import type {
  changeFactsSchema,
  declaredRepairSchema,
  earlierFailuresSchema,
  hopFactsSchema,
  secondTrySchema,
  upgradeFactsSchema,
  upgradeSchema,
} from "./record/hop-schema";
import type {
  clusterPathsSchema,
  dataPathSchema,
  kubernetesChangeSchema,
  revisionSchema,
  workloadRolloutSchema,
} from "./record/kubernetes-schema";
import type { Parsed } from "./record/lenient-schemas";
import { lossSignals } from "./regression";

/** Identifies a health check in a record: its `checkId`, or `unidentifiedCheck`. */
export type CheckRef = string;

/** A check that was failing, and may be any of the request's. The run takes those that fail when it starts. */
export const unidentifiedCheck: CheckRef = "*";

/** The last hop in which a run changed the cluster. It stays in the run record until a run succeeds. */
export interface BegunHop extends UpgradeFacts, HopFacts, ChangeFacts {}

/** What outlasts a hop: each one takes it over from the last, until a run succeeds. */
export type UpgradeFacts = Parsed<typeof upgradeFactsSchema>;

/** Where and how late a change has failed. */
export type SecondTry = Parsed<typeof secondTrySchema>;

/** What lasts for one hop, and starts again with the next. */
export type HopFacts = Parsed<typeof hopFactsSchema>;

/** What lasts until the next change, which derives it again from its plan. */
export type ChangeFacts = Parsed<typeof changeFactsSchema>;

/** What had failed before a declared repair. Only the last hop of its component must bring that back. */
export type DeclaredRepair = Parsed<typeof declaredRepairSchema>;

/** What had failed when the first job of a repair began. */
export type EarlierFailures = Parsed<typeof earlierFailuresSchema>;

export function ifSameHop(
  recorded: BegunHop | undefined,
  hop: Pick<Hop, "kind" | "to"> | undefined,
): BegunHop | undefined {
  return recorded?.kind === hop?.kind && recorded?.to === hop?.to ? recorded : undefined;
}

/** A change to a newer version, on one node or on several. */
export type BegunUpgrade = Parsed<typeof upgradeSchema>;

/** A failed update. The downgrades that undo it need no entry in `allow`. */
export interface WayBack {
  /** The kind of the hop that has failed, or that has begun to repair it. */
  readonly kind: Hop["kind"];
  readonly upgrades: readonly BegunUpgrade[];
}

export type KubernetesChange = Parsed<typeof kubernetesChangeSchema>;

/** A workload of Talos' manifests, and what applying them has done to it. */
export type WorkloadRollout = Parsed<typeof workloadRolloutSchema>;

/** Identifies a pod template. Write access to the Lease must not be enough to choose what a workload runs. */
export type TemplateRevision = Parsed<typeof revisionSchema>;

/** How Services and the pod network worked before the hop. */
export type DataPathBaseline = Parsed<typeof dataPathSchema>;

/** What worked for the pods of a node. */
export type PathBaseline = Parsed<typeof pathBaselineSchema>;

/** The same for all nodes, grouped by their paths. */
export type ClusterPaths = Parsed<typeof clusterPathsSchema>;

/** The change of one node, as the run record stores it: a boot, or a patch. `changes/hop-changes.ts` reads and writes those of a hop. */
export type ChangedNode = Parsed<typeof entrySchema>;

/** The cluster's time at which the node's change began, if known. */
export function changedAt({ before, verified }: ChangedNode): number | undefined {
  return before?.at ?? verified?.at;
}

/** The node of a record, unless another machine has taken its name. */
export function findMachine(
  { node, systemUuid = "", nodeId }: ChangedNode,
  nodes: readonly Node[],
): Node | undefined {
  return nodes.find((each) => each.name === node && isSameMachine(each, { systemUuid, nodeId }));
}

export type RecordedPatch = Parsed<typeof patchSchema>;

/** The signals that `accept-loss` can name. */
export const acceptableLosses = [...lossSignals, "endpoint", "node-pressure"] as const;

export type AcceptableLoss = (typeof acceptableLosses)[number];

/** What a node had before its drain. A part that could not be read is absent. */
export type NodeBaseline = Parsed<typeof nodeBaselineSchema>;

/** The paths across the pod network that worked. */
export type NetworkBaseline = Parsed<typeof networkBaselineSchema>;

/** What a changed node is compared with until its hop ends. */
export type Verified = Parsed<typeof verifiedSchema>;

/** What a run that follows a kill must know to finish a rollback. */
export type RollbackRecord = Parsed<typeof rollbackSchema>;

export interface OpenRollback extends ChangedNode {
  readonly rollback: RollbackRecord;
}

/** When a run took its backup, and what the cluster ran then. */
export interface BackupPoint {
  /** Milliseconds since 1970. */
  readonly at: number;
  /** A digest of the versions and schematics of all nodes. */
  readonly versions: string;
}

/** How much of `drain.waitSeconds` unfinished runs have used up. */
export interface WorkWait {
  /** The boot ID of a node that was waited for, or the UID of the Job or pod that was running. */
  readonly id: string;
  readonly spentMs: number;
}

/** What earlier runs, and the command `pause`, have left for the next run. */
export interface Unresolved {
  /** A run failed, stopped or was killed, and none has verified the cluster since. */
  readonly isUnverified: boolean;
  /** When the last unfinished run started, in milliseconds since 1970. */
  readonly startedAt?: number | undefined;
  /** The step at which it ended. */
  readonly step?: string | undefined;
  /** The error code with which it failed; undefined if it stopped or was killed. */
  readonly failure?: string | undefined;
  readonly diagnosis?: Diagnosis | undefined;
  /** The names of the health checks that were failing then. */
  readonly failedChecks?: readonly string[] | undefined;
  /** It changed, or may have changed, a node or Kubernetes. */
  readonly hasBegun: boolean;
  /** The versions that unfinished runs have begun to install. */
  readonly begun: TargetVersions;
  /** Undefined unless an unfinished run has recorded a change. */
  readonly hopAtStart?: BegunHop | undefined;
  /** The rejections that hold back pod templates of Talos' manifests. */
  readonly heldTemplates?: readonly Rejection[] | undefined;
  /** Talos serves another manifest now for a rollout on which it failed. */
  readonly hasCorrectedManifest?: true | undefined;
  readonly backupPoint?: BackupPoint | undefined;
  readonly workWaits?: readonly WorkWait[] | undefined;
  readonly restaging?: readonly Restaging[] | undefined;
  /** Its afterRun hooks have not run. */
  readonly areHooksPending: boolean;
  readonly pause?: Pause | undefined;
}

export const nothingUnresolved: Unresolved = {
  isUnverified: false,
  hasBegun: false,
  begun: {},
  areHooksPending: false,
};

/** A staged machine configuration that a patch may have discarded, and that has not been staged again. */
export interface Restaging {
  readonly node: string;
  /** Its short digest. */
  readonly digest: string;
  /** The location of the backup that has it. */
  readonly backup: string;
}
