import { join } from "node:path";
import { safeName } from "../backup/file-names";
import type { Request } from "../model/request";

// Several stacks may share one backup directory and run at the same time. Each of these files therefore has its
// cluster's UID in its name, so that runs on different clusters never write the same file.

/** A backup directory, and the cluster whose files are meant. */
export interface ClusterDirectory {
  readonly directory: string;
  /** The previous default directory, which is only read. */
  readonly previousDirectory?: string | undefined;
  readonly clusterUid: string;
}

export function clusterDirectoryOf(
  request: Pick<Request, "backupDirectory" | "previousBackupDirectory">,
  clusterUid: string,
): ClusterDirectory {
  const { backupDirectory: directory, previousBackupDirectory: previousDirectory } = request;
  return { directory, previousDirectory, clusterUid };
}

/** The directories to read, the current one first. */
export function directoriesOf({
  directory,
  previousDirectory,
}: Omit<ClusterDirectory, "clusterUid">): readonly string[] {
  return previousDirectory === undefined ? [directory] : [directory, previousDirectory];
}

/** The report of the upgrade that began at this ISO 8601 time. */
export function reportPath({ directory, clusterUid }: ClusterDirectory, began: string): string {
  const time = began.replace(/[-:]|\.\d+/g, "");
  return join(directory, `upgrade-${time}-${safeName(clusterUid)}.json`);
}

/** Whether a file may be a report, of this cluster if one is given. Version 0.2.0 put no UID in the name. */
export function isReportName(name: string, clusterUid?: string): boolean {
  const match = /^upgrade-\d{8}T\d{6}Z(?:-(.+))?\.json$/.exec(name);
  if (match === null) return false;
  return match[1] === undefined || clusterUid === undefined || match[1] === safeName(clusterUid);
}

/** The simulated report of the last rehearsal. */
export function rehearsalPath({ directory, clusterUid }: ClusterDirectory): string {
  return join(directory, `rehearsal-${safeName(clusterUid)}.json`);
}

/** The measured step durations. */
export function durationsPath({ directory, clusterUid }: ClusterDirectory): string {
  return join(directory, `durations-${safeName(clusterUid)}.json`);
}

/** The output of talosctl in the current or last run. */
export function talosctlLogPath({ directory, clusterUid }: ClusterDirectory): string {
  return join(directory, `talosctl-${safeName(clusterUid)}.log`);
}
