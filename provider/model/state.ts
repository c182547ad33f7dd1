import type { FallbackKind } from "./fallback";
import type { VerificationLevel } from "./backup-settings";
import type { Gate, VersionHistory } from "./gate";
import type { Role } from "./node";
import type { Evictions, Switchovers, Track } from "./timeline";
import type { Version } from "./version";

/** A node in the outputs. */
export interface NodeState {
  name: string;
  address: string;
  role: Role;
  talosVersion: Version;
  kubeletVersion: Version;
  /** Image-factory schematic id; empty when the node runs no factory image or could not be read. */
  schematic: string;
  /** Names of its system extensions, sorted. @remarks Absent in state that an older version wrote. */
  extensions?: string[];
}

/** The average duration of each kind of step in a run, in milliseconds; absent if the run had no such step. */
export interface StepDurations {
  /** `talosctl upgrade-k8s` on the whole cluster; absent if it only finished a partial upgrade. */
  kubernetesMs?: number;
  /** One control-plane node, from its drain until it is back and in sync. */
  controlPlaneNodeMs?: number;
  /** One worker, from its drain until it is back. */
  workerMs?: number;
}

/** The etcd backup of a run. */
export interface BackupState {
  /** A local path or the URL of a store. */
  path: string;
  /** In bytes, including the 32-byte checksum. */
  size: number;
  /** Hexadecimal SHA-256 of the whole file. */
  sha256: string;
  /** 0 if it could not be read. */
  etcdRevision: number;
  /** The verification level; absent if it was not verified. @remarks Also absent in state that an older version wrote. */
  proof?: VerificationLevel;
  /** Number of keys; absent if they were not counted. */
  keys?: number;
  /** All locations of the backup; absent if `path` is the only one. */
  places?: string[];
  /** Whether it was reused from an earlier run; absent if this run took it. */
  reused?: boolean;
  /** Why verification failed, if `unproven-backup` let the run continue; absent for a verified backup. */
  problem?: string;
}

/**
 * One of the etcd backups of an upgrade and its retries. It has the fields of `BackupState`, unless its run left no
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
  /** The backups of all runs of the upgrade, oldest first. @remarks Absent in state of 0.2.0 and earlier. */
  backups?: UpgradeBackup[];
  /** @remarks Absent in state that an older version wrote. */
  durations?: StepDurations;
}

/** A node that fell back, in the outputs. */
export interface FallbackState {
  node: string;
  kind: FallbackKind;
  /** The installer image that failed. */
  image: string;
  /** The boot in which the fallback was detected; empty if the node did not come back. */
  bootId: string;
  /** The previous Talos version; absent if unknown. */
  from?: Version;
  /** Extensions that it must have with the image; absent if any may be removed. @remarks Also absent in annotations of older releases. */
  extensions?: readonly string[];
}

/** The talosctl that was used or would be. */
export interface TalosctlState {
  path: string;
  version: Version;
  /** Empty when it fits the cluster. */
  advice: string;
}

/** The report of an upgrade. It covers several runs if the upgrade was interrupted. */
export interface UpgradeReport {
  version: 1;
  /** The cluster's name, and the UID of its namespace `kube-system`. */
  cluster: string;
  clusterUid: string;
  /** The Pulumi project. @remarks Absent in reports of 0.2.0. */
  project?: string;
  runs: ReportedRun[];
  /** The requested versions; null if one was not requested. */
  to: { talosVersion: Version | null; kubernetesVersion: Version | null };
  nodes: ReportedNode[];
  tracks: Track[];
  /** @remarks Absent in reports of earlier releases. */
  evictions?: Evictions;
  switchovers?: Switchovers;
  /** The results of the last verification of the whole cluster. */
  checks: ReportedCheck[];
  /** The newest backup. */
  backup: BackupState | null;
  /** The backups of all runs, oldest first. @remarks Absent in reports of 0.2.0. */
  backups?: UpgradeBackup[];
  warnings: string[];
}

export interface ReportedRun {
  /** ISO 8601, to the second. */
  began: string;
  /** Absent while the run is in progress, or if its process was killed. */
  ended?: string;
  /** Who started it, and where: `ana@laptop, stack production`. */
  by: string;
  /** Why it ended early; absent if it finished. One line, without advice, once a later run has resumed the upgrade. */
  problem?: string;
  /** `problem` in one line, until it replaces it. @remarks Absent in reports of earlier releases. */
  summary?: string;
  /** The error code of `problem`. @remarks Absent in reports of earlier releases. */
  code?: string;
  /** The version of this package. Absent in the reports of earlier releases. */
  toolVersion?: string;
  /** The redacted stack trace, if the run crashed. */
  trace?: string[];
}

export interface ReportedNode {
  name: string;
  role: Role;
  before: NodeSystem;
  /** Null while a run is in progress, or if the node is gone. */
  after: NodeSystem | null;
  /** The Talos version of an override; absent if the node follows `talosVersion`. */
  requestedTalosVersion?: Version;
  /** The highest Talos version that an earlier run of this upgrade installed; absent if none did. */
  installedTalosVersion?: Version;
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

/** The observed state that the resource stores in its outputs. */
export interface LiveState {
  /** Shape of this record; readers accept all older ones. */
  schemaVersion: 1;
  clusterUid: string;
  /** System UUIDs of the nodes, to recognize the cluster when its Kubernetes API is unavailable. */
  systemUuids: string[];
  /** The lowest running version. */
  talosVersion: Version;
  kubernetesVersion: Version;
  nodes: NodeState[];
  /** Pending steps; empty when done. */
  plan: string[];
  lastUpgrade: LastUpgrade | null;
  talosctl: TalosctlState | null;
  /** Nodes that did not come back with their new image and are not retried. @remarks Absent in state of older releases. */
  fallbacks?: FallbackState[];
  /** The report of the last upgrade; absent before the first. @remarks Also absent in state of older releases. */
  report?: UpgradeReport;
  /** What later stacks evaluate `after` on. @remarks Absent in state of older releases. */
  versionHistory?: VersionHistory;
  /** Why the last `pulumi up` left the plan pending; absent if it did not wait. */
  gate?: Gate;
}
