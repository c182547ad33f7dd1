import {
  type BackupSettings,
  findBackups,
  type FindPorts,
} from "../../backup/archive/find-backups";
import { type UpgradeError, withValues } from "../../errors/upgrade-error";
import { isUnreachable } from "./failures";

interface BackupQuery {
  readonly request: BackupSettings;
  /** From the state. */
  readonly clusterUid: string | undefined;
}

/** With one control-plane node, an upgrade rarely takes longer from its backup to the last reboot. */
const maxUpgradeMs = 7_200_000;
const storeMs = 5_000;

/**
 * Adds a recent backup to the error of an unreachable cluster. While the only control-plane node reboots, that is the
 * only sign that a run may be in progress. Other errors are returned unchanged. Never throws.
 */
export async function withLastBackup(
  error: UpgradeError,
  { request, clusterUid }: BackupQuery,
  ports: FindPorts,
): Promise<UpgradeError> {
  if (clusterUid === undefined || !isUnreachable(error)) return error;
  const search = { request, cluster: { uid: clusterUid }, deadlineMs: storeMs };
  const takenAt = (await findBackups(ports, search)).backups[0]?.manifest.takenAt;
  if (takenAt === undefined || takenAt < ports.clock.now() - maxUpgradeMs) return error;
  const at = new Date(takenAt).toISOString();
  const run = `Its etcd was backed up at ${at}: if an upgrade started then, that may be the cause.`;
  return withValues(error, { run });
}
