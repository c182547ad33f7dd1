import type {
  DrainRequest,
  LeaseRequest,
  Parallelism,
  RebootMode,
  Request,
  Timeouts,
} from "../model/request";

const minute = 60_000;

/** Long enough for a large cluster to settle; `talosctl health` itself waits 20 minutes by default. */
export const defaultTimeouts: Timeouts = {
  healthMs: 5 * minute,
  backupMs: 10 * minute,
  kubernetesMs: undefined,
  /** The same as `--timeout` of `talosctl upgrade` (v1.9 to v1.14 cmd/talosctl/cmd/talos/upgrade.go). */
  nodeMs: 30 * minute,
  verifyMs: 10 * minute,
  recoveryMs: 10 * minute,
  runMs: undefined,
};

/** Bridges the reboot of an API server's node, and does not block the cluster for long after a killed run. */
export const defaultLease: LeaseRequest = {
  namespace: "kube-system",
  name: "pulumi-talos-upgrade",
  durationMs: 2 * minute,
  waitMs: 0,
};

/**
 * An evicted pod without a controller is lost for good, while a reboot would bring it back. Data of emptyDir
 * volumes is meant to be lost (Kubernetes, Volumes: emptyDir).
 */
export const defaultDrain: DrainRequest = {
  timeoutMs: 5 * minute,
  waitMs: 60 * minute,
  barePods: "refuse",
  localData: "evict",
};

export const defaultWorkersParallel: Parallelism = { kind: "count", count: 1 };

/** As talosctl's own (v1.9 to v1.14 cmd/talosctl/cmd/talos/upgrade.go). */
export const defaultRebootMode: RebootMode = "default";

/** In the backup folder alone, unencrypted, and for good. */
export const defaultBackupKeeping: Request["backupKeeping"] = {
  stores: [],
  required: 1,
  encryption: undefined,
  maxAgeMs: undefined,
  retention: undefined,
};

/** A snapshot that opens may still be another cluster's, or of last week: it is read and compared. */
export const defaultBackupProof: Request["backupProof"] = "read";

export const defaultUpgradeType: Request["upgradeType"] = "both";

/** A run that does not name it must not end, or wait, where it did not before. */
export const defaultStorage: Request["storage"] = "warn";

export const defaultOnUnreachable: Request["onUnreachable"] = "warn";

/** Beside the program, so that it lives as long as the stack's own files. */
export const defaultBackupFolder = "talos-backups";
