export {
  TalosClusterVersion,
  type AfterArgs,
  type BackupArgs,
  type BackupEncryptionArgs,
  type ClientConfigurationArgs,
  type DrainArgs,
  type FolderStoreArgs,
  type HealthCheckArgs,
  type HookArgs,
  type HooksArgs,
  type LabelSelectorArgs,
  type Labels,
  type TalosClusterVersionArgs,
  type LeaseArgs,
  type MaintenanceWindowArgs,
  type ModuleStoreArgs,
  type NodeOverrideArgs,
  type RetentionArgs,
  type S3StoreArgs,
  type SilencesArgs,
  type TimeoutsArgs,
  type WorkersArgs,
} from "./resource";
export {
  runningVersions,
  type RunningVersions,
  type RunningVersionsArgs,
} from "./running-versions";
export { stackSettings, type StackSettingsOptions } from "./stack-settings";
export type { ErrorCode } from "./errors/catalogue";
export type { Hazard } from "./model/request";
export type { Role } from "./model/node";
export type { DrainPolicy, RebootMode, UpgradeType, Weekday } from "./model/request";
export type { AwaitedStack, Gate, LastRun, Outage, Pause, Stops } from "./model/gate";
export type { ComponentVersion, RejectedVersion, VersionHistory, VersionSince } from "./model/gate";
export type { Evictions, Switchovers, Track } from "./model/timeline";
export type { Version } from "./model/version";
export type {
  AddOn,
  AddOnReleases,
  Advice,
  PdbRule,
  PodMatcher,
  PodRule,
  PrimaryRule,
  ResourceRule,
  Unchecked,
} from "./model/add-on";
export type { BackupStore, Removal, StoredFile } from "./backup/ports";
export type { VerificationLevel } from "./model/backup-settings";
export type { FallbackKind } from "./model/fallback";
export type {
  BackupState,
  FallbackState,
  LastUpgrade,
  NodeState,
  ReportedCheck,
  ReportedNode,
  ReportedRun,
  StepDurations,
  TalosctlState,
  UpgradeBackup,
  UpgradeReport,
} from "./model/state";
// For the components.
/** @internal */
export { programError } from "./errors/program-error";
