import type { BackupState } from "../../provider/model/state";
import type { Dependencies } from "../../provider/lifecycle/dependencies";
import type { Request } from "../../provider/model/request";
import type { CommandProgress } from "../command-line/progress";
import type { Reporter } from "../../provider/ports";
import { neededBackups, readEarlierRuns } from "../../provider/lease/earlier-runs";
import type { BackupSubject } from "../../provider/backup/subject";
import { clearFailed, clearRemains } from "../../provider/backup/archive/clear-unfinished";
import { takeBackup } from "../../provider/backup/snapshot/take-backup";
import { retainBackups } from "../../provider/backup/archive/retain-backups";
import type { ClusterToBackUp } from "./open-cluster";

/** A new backup, and what to tell about it, one sentence each. */
export interface TakenBackup {
  readonly backup: BackupState;
  readonly told: readonly string[];
}

export interface BackupDependencies extends Pick<
  Dependencies,
  "clock" | "files" | "backupStores" | "restorations" | "toolVersion" | "withTalosctl"
> {
  readonly open: (request: Request) => Promise<ClusterToBackUp>;
  /** Gets progress and warnings at once, even if the backup fails. */
  readonly progress: Pick<CommandProgress, "line" | "status">;
}

/**
 * Takes a backup as a run does before its first change. Older backups stay. Throws what `takeBackup`, opening the
 * cluster and finding a talosctl throw.
 */
export function takeOne(request: Request, dependencies: BackupDependencies): Promise<TakenBackup> {
  return take(request, dependencies, () => Promise.resolve());
}

/** Takes a backup, then removes what its retention does not keep. */
export function takeAndRetain(
  request: Request,
  dependencies: BackupDependencies,
): Promise<TakenBackup> {
  return take(request, dependencies, retain);
}

/** What happens after a successful backup. */
type Afterwards = (
  taken: Taken & { readonly backup: BackupState },
  dependencies: BackupDependencies,
) => Promise<void>;

interface Taken {
  readonly request: Request;
  readonly cluster: ClusterToBackUp;
  readonly subject: BackupSubject;
  readonly reporter: Reporter;
  /** The bases of backups that an unfinished run may need, read from its lease. */
  readonly needed: () => Promise<readonly string[]>;
}

async function take(
  request: Request,
  dependencies: BackupDependencies,
  afterwards: Afterwards,
): Promise<TakenBackup> {
  const told: string[] = [];
  const reporter = {
    status: dependencies.progress.status,
    info: (line: string): void => void told.push(line),
    warn: dependencies.progress.line,
  };
  const cluster = await dependencies.open(request);
  try {
    const subject = await cluster.subject();
    const needed = neededBy({ request, cluster, subject }, dependencies);
    const taken = { request, cluster, subject, reporter, needed };
    await clearFailed(
      { files: dependencies.files, clock: dependencies.clock, reporter },
      {
        directory: request.backupDirectory,
        clusterName: cluster.name,
        clusterUid: subject.clusterUid,
        needed,
      },
    );
    const backup = await backUp(taken, dependencies);
    await afterwards({ ...taken, backup }, dependencies);
    return { backup, told };
  } finally {
    cluster.close();
  }
}

function backUp(
  { request, cluster, subject, reporter }: Taken,
  dependencies: BackupDependencies,
): Promise<BackupState> {
  const { clock, files, backupStores, restorations, toolVersion } = dependencies;
  // Nothing is upgraded, so the talosctl has to fit only what runs.
  const loan = { request: { ...request, talosVersion: undefined }, snapshot: subject };
  return dependencies.withTalosctl(loan, (talosctl) =>
    takeBackup(
      { talos: cluster.talos, talosctl, files, clock, backupStores, reporter },
      {
        subject,
        directory: request.backupDirectory,
        clusterName: cluster.name,
        talosAuthority: cluster.talosAuthority,
        deadlineMs: request.timeouts.backupMs,
        proof: request.backupProof,
        keeping: request.backupKeeping,
        tool: toolVersion,
        restorations,
        countObjects: () => cluster.kubernetes.objectCounts(),
      },
    ),
  );
}

async function retain(
  { request, cluster, subject, reporter, needed, backup }: Taken & { readonly backup: BackupState },
  { clock, files, backupStores }: BackupDependencies,
): Promise<void> {
  const { clusterUid } = subject;
  const { backupDirectory: directory, backupKeeping: keeping } = request;
  const { name: clusterName, talosAuthority } = cluster;
  await clearRemains({ files, clock, reporter }, { directory, clusterName, clusterUid, needed });
  const options = { directory, keeping, needed, accepted: backup.path };
  await retainBackups(
    { backupStores, clock, reporter },
    { clusterUid, clusterName, talosAuthority, ...options },
  );
}

function neededBy(
  { request, cluster, subject }: Pick<Taken, "request" | "cluster" | "subject">,
  { files }: Pick<BackupDependencies, "files">,
): () => Promise<readonly string[]> {
  const { leases, journals } = cluster;
  const places = { leases, journals, files };
  return async () => neededBackups(await readEarlierRuns(request, subject.clusterUid, places));
}
