import type { DrainRequest, LeaseRequest, Request, Timeouts } from "../model/request";

const minute = 60_000;

/** Long enough for a large cluster to stabilize. `talosctl health` waits 20 minutes by default. */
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

/** The duration outlasts the reboot of an API server's node, but a killed run does not block the cluster for long. */
export const defaultLease: LeaseRequest = {
  namespace: "kube-system",
  name: "pulumi-talos-upgrade",
  durationMs: 2 * minute,
  waitMs: 0,
};

/**
 * An evicted pod without a controller is lost permanently, whereas it would restart after a reboot.
 */
export const defaultDrain: DrainRequest = {
  timeoutMs: 5 * minute,
  waitMs: 60 * minute,
  barePods: "refuse",
  localData: undefined,
  surge: {},
};

/** The default of `after.soak`: long enough for weekly jobs and a weekend to run on the new versions. */
export const defaultStackSoakMs = 7 * 24 * 60 * minute;

/** Only in the backup directory, and never deleted. */
export const defaultBackupStorage: Request["backupStorage"] = {
  stores: [],
  required: 1,
  encryption: undefined,
  maxAgeMs: undefined,
  retention: undefined,
};

/** A snapshot that opens may still be stale or from another cluster, so its contents are compared with the cluster. */
export const defaultBackupVerification: Request["backupVerification"] = "read";

export const defaultUpgradeType: Request["upgradeType"] = "both";
