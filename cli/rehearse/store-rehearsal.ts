import { makeBackupDirectory } from "../../provider/backup/directory/backup-directory";
import type { UpgradeReport } from "../../provider/model/state";
import type { Files } from "../../provider/ports";
import { FileError } from "../../provider/ports/file-error";
import { type ClusterDirectory, rehearsalPath } from "../../provider/report/cluster-files";

/** Stores a simulated report next to the backups, for `report` to compare with. A failure to write is ignored. */
export async function storeRehearsal(
  location: ClusterDirectory,
  report: UpgradeReport,
  files: Files,
): Promise<void> {
  // The simulated cluster has a UID of its own.
  const text = JSON.stringify({ ...report, clusterUid: location.clusterUid });
  try {
    await makeBackupDirectory(files, location.directory);
    await files.writeText(rehearsalPath(location), `${text}\n`, 0o600);
  } catch (error) {
    if (!(error instanceof FileError)) throw error;
  }
}
