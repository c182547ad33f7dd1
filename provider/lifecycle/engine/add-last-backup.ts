import { join } from "node:path";
import { manifestEnding } from "../../backup/file-names";
import { type BackupManifest, longestManifest, parseManifest } from "../../backup/manifest";
import { UpgradeError } from "../../errors/upgrade-error";
import type { Request } from "../../model/request";
import type { Files } from "../../ports";
import type { Dependencies } from "../dependencies";
import { isUnreachable } from "./failures";

interface Sought {
  readonly request: Pick<Request, "backupDirectory">;
  /** As state tells it. */
  readonly clusterUid: string | undefined;
}

/**
 * From its backup until the last reboot of a cluster whose only control-plane node is away, an upgrade rarely takes
 * longer.
 */
const longestUpgradeMs = 7_200_000;
const mostManifests = 20;

/**
 * The error of a cluster that does not answer, with a backup that was taken shortly before: while the only
 * control-plane node boots, nothing else tells that a run may be at work. Every other error as it is. Never throws.
 */
export async function withLastBackup(
  error: UpgradeError,
  { request, clusterUid }: Sought,
  { files, clock }: Pick<Dependencies, "files" | "clock">,
): Promise<UpgradeError> {
  if (clusterUid === undefined || !isUnreachable(error)) return error;
  const since = clock.now() - longestUpgradeMs;
  const taken = await backupsSince(since, request.backupDirectory, files).catch(() => []);
  const times = taken.flatMap(({ cluster, takenAt }) =>
    cluster.uid === clusterUid ? takenAt : [],
  );
  if (times.length === 0) return error;
  const at = new Date(Math.max(...times)).toISOString();
  const run = `Its etcd was backed up ${at}: if an upgrade began then, that may be why.`;
  const values = { ...error.values, run };
  return new UpgradeError(error.code, { values, changed: error.changed, cause: error.cause });
}

async function backupsSince(
  since: number,
  directory: string,
  files: Pick<Files, "list" | "readText">,
): Promise<readonly BackupManifest[]> {
  const young = (await files.list(directory))
    .filter(({ name, modified }) => name.endsWith(manifestEnding) && modified >= since)
    .filter(({ size }) => size <= longestManifest)
    .toSorted((left, right) => right.modified - left.modified)
    .slice(0, mostManifests);
  const texts = await Promise.all(young.map(({ name }) => files.readText(join(directory, name))));
  return texts
    .flatMap((text) => parseManifest(text ?? "") ?? [])
    .filter(({ takenAt }) => takenAt >= since);
}
