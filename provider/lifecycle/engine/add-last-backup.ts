import { join } from "node:path";
import { manifestSuffix } from "../../backup/file-names";
import { type BackupManifest, maxManifestLength, parseManifest } from "../../backup/manifest";
import { type UpgradeError, withValues } from "../../errors/upgrade-error";
import type { Request } from "../../model/request";
import type { Files } from "../../ports";
import type { Dependencies } from "../connect/dependencies";
import { isUnreachable } from "./failures";

interface BackupQuery {
  readonly request: Pick<Request, "backupDirectory">;
  /** From the state. */
  readonly clusterUid: string | undefined;
}

/** With one control-plane node, an upgrade rarely takes longer from its backup to the last reboot. */
const maxUpgradeMs = 7_200_000;
const maxManifests = 20;

/**
 * Adds a recent backup to the error of an unreachable cluster. While the only control-plane node reboots, that is the
 * only sign that a run may be in progress. Other errors are returned unchanged. Never throws.
 */
export async function withLastBackup(
  error: UpgradeError,
  { request, clusterUid }: BackupQuery,
  { files, clock }: Pick<Dependencies, "files" | "clock">,
): Promise<UpgradeError> {
  if (clusterUid === undefined || !isUnreachable(error)) return error;
  const since = clock.now() - maxUpgradeMs;
  const taken = await backupsSince(since, request.backupDirectory, files).catch(() => []);
  const times = taken.flatMap(({ cluster, takenAt }) =>
    cluster.uid === clusterUid ? takenAt : [],
  );
  if (times.length === 0) return error;
  const at = new Date(Math.max(...times)).toISOString();
  const run = `Its etcd was backed up at ${at}: if an upgrade started then, that may be the cause.`;
  return withValues(error, { run });
}

async function backupsSince(
  since: number,
  directory: string,
  files: Pick<Files, "list" | "readText">,
): Promise<readonly BackupManifest[]> {
  const recent = (await files.list(directory))
    .filter(({ name, modified }) => name.endsWith(manifestSuffix) && modified >= since)
    .filter(({ size }) => size <= maxManifestLength)
    .toSorted((left, right) => right.modified - left.modified)
    .slice(0, maxManifests);
  const texts = await Promise.all(recent.map(({ name }) => files.readText(join(directory, name))));
  return texts
    .flatMap((text) => parseManifest(text ?? "") ?? [])
    .filter(({ takenAt }) => takenAt >= since);
}
