import type { FallbackKind } from "./fallback";
import type { ProofLevel } from "../backup/settings";
import type { Role } from "./node";
import type { Track } from "./timeline";
import type { Version } from "./version";

/** A node as it stands in the outputs. */
export interface NodeState {
  name: string;
  address: string;
  role: Role;
  talosVersion: Version;
  kubeletVersion: Version;
  /** Image-factory schematic id; empty when the node runs no factory image or could not be read. */
  schematic: string;
  /** Names of its system extensions, sorted; absent in state that an older version wrote. */
  extensions?: string[];
}

/** How long one step of each kind took in a run on average, in milliseconds; absent where the run made none. */
export interface StepDurations {
  /** `talosctl upgrade-k8s` on the whole cluster; absent where it only finished what was half done. */
  kubernetesMs?: number;
  /** One control-plane node, from its drain until it is back and in sync. */
  controlPlaneNodeMs?: number;
  /** One worker, from its drain until it is back. */
  workerMs?: number;
}

/** The etcd backup of a run. */
export interface BackupState {
  /** Where it lies: a path of this machine or the URL of a store. */
  path: string;
  /** Bytes, the 32 bytes of the checksum included. */
  size: number;
  /** Hexadecimal SHA-256 of the whole file. */
  sha256: string;
  /** 0 where it could not be read. */
  etcdRevision: number;
  /** How far it was proven; absent where it was not, and in state that an older version wrote. */
  proof?: ProofLevel;
  /** Keys in it; absent where they were not counted. */
  keys?: number;
  /** Everywhere it lies, as people write it; absent where that is the path alone. */
  places?: string[];
  /** Whether an earlier run took it and it was young enough; absent where this run took it. */
  reused?: boolean;
  /** Why it is not proven, where `unproven-backup` let the run go on all the same; absent for a proven one. */
  problem?: string;
}

/**
 * One of the etcd backups of an upgrade: each run takes one. It has the fields of `BackupState`, unless its run left no
 * report on this machine.
 */
export interface UpgradeBackup extends Partial<BackupState> {
  /** Path or URL of the snapshot. Only the start of its file name if nothing else was recorded. */
  path: string;
  /** True for the backup from before the first change; false for one taken when the upgrade was resumed. */
  beforeUpgrade: boolean;
}

/** The last run that changed something, finished or not. */
export interface LastUpgrade {
  from: { talosVersion: Version; kubernetesVersion: Version };
  to: { talosVersion: Version; kubernetesVersion: Version };
  /** ISO 8601. */
  started: string;
  finished: string;
  /** The backup of the last run. After a resumed upgrade, the one from before the upgrade is in `backups`. */
  backup: BackupState | null;
  /** The backups of all runs of the upgrade, oldest first; absent in state of 0.2.0 and earlier. */
  backups?: UpgradeBackup[];
  /** Absent in state that an older version wrote. */
  durations?: StepDurations;
}

/** A node that fell back, as it stands in the outputs. */
export interface FallbackState {
  node: string;
  kind: FallbackKind;
  /** The installer image that it did not come back with. */
  image: string;
  /** The boot in which it was found; empty where it did not come back. */
  bootId: string;
  /** Talos that it ran before; absent if unknown. */
  from?: Version;
  /** Extensions that it must have with the image; absent if any may go, and in marks of older releases. */
  extensions?: readonly string[];
}

/** The talosctl that was used or would be. */
export interface TalosctlState {
  path: string;
  version: Version;
  /** Empty when it fits the cluster. */
  advice: string;
}

/** An upgrade as it is told afterwards: in one run, or in several where it was interrupted. */
export interface UpgradeReport {
  version: 1;
  /** The cluster's name, and the UID of its namespace `kube-system`. */
  cluster: string;
  clusterUid: string;
  /** The Pulumi project; absent in reports of 0.2.0. */
  project?: string;
  runs: ReportedRun[];
  /** What was asked for; null where it was not. */
  to: { talosVersion: Version | null; kubernetesVersion: Version | null };
  nodes: ReportedNode[];
  tracks: Track[];
  /** What the last look at the whole cluster found. */
  checks: ReportedCheck[];
  /** The newest backup. */
  backup: BackupState | null;
  /** The backups of all runs, oldest first; absent in reports of 0.2.0. */
  backups?: UpgradeBackup[];
  warnings: string[];
}

export interface ReportedRun {
  /** ISO 8601, to the second. */
  began: string;
  /** Absent while it is under way, and where its process was killed. */
  ended?: string;
  /** Who started it, and where: `ana@laptop, stack production`. */
  by: string;
  /** Why it ended early; absent if it finished. One line, without advice, once a later run has resumed the upgrade. */
  problem?: string;
}

export interface ReportedNode {
  name: string;
  role: Role;
  before: NodeSystem;
  /** Null while a run is under way, and where the node is gone. */
  after: NodeSystem | null;
}

export interface NodeSystem {
  talosVersion: Version;
  kubeletVersion: Version;
  /** Empty where it runs no factory image. */
  schematic: string;
}

export interface ReportedCheck {
  name: string;
  /** Why it was not checked; absent where it passed. */
  skipped?: string;
}

/** What the resource writes back: the live truth. */
export interface LiveState {
  /** Shape of this record; readers accept all older ones. */
  schemaVersion: 1;
  clusterUid: string;
  /** System UUIDs of the nodes, for recognising the cluster when its Kubernetes API is away. */
  systemUuids: string[];
  /** The lowest running version. */
  talosVersion: Version;
  kubernetesVersion: Version;
  nodes: NodeState[];
  /** Pending steps; empty when done. */
  plan: string[];
  lastUpgrade: LastUpgrade | null;
  talosctl: TalosctlState | null;
  /** Nodes that did not come back with their image and are left alone; absent in state of older releases. */
  fallbacks?: FallbackState[];
  /** How the last upgrade went, step by step; absent before the first, and in state of older releases. */
  report?: UpgradeReport;
}
