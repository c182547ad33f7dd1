import { type Message, msg } from "../../provider/errors/message";
import { render } from "../../provider/errors/render";
import { renderScreen } from "../../provider/errors/screen";
import type { BackupState } from "../../provider/model/state";
import type { Dependencies } from "../../provider/lifecycle/connect/dependencies";
import type { Request } from "../../provider/model/request";
import type { CommandProgress } from "../command-line/progress";
import type { Reporter } from "../../provider/ports";
import { neededBackups, readRecords } from "../../provider/state/read-state";
import type { BackupSubject } from "../../provider/backup/subject";
import {
  removeFailedSnapshots,
  removeLeftovers,
} from "../../provider/backup/archive/clear-unfinished";
import { findBackups } from "../../provider/backup/archive/find-backups";
import { oldBackupFindings } from "../../provider/backup/archive/old-backups";
import { type KeyMachine, provideUserKey } from "../../provider/backup/user-key";
import { takeBackup } from "../../provider/backup/snapshot/take-backup";
import { retainBackups } from "../../provider/backup/archive/retain-backups";
import type { ClusterToBackUp } from "./open-cluster";
import { eventLines } from "../../provider/model/progress-event";

/** A new backup and the messages to print about it. */
export interface TakenBackup {
  readonly backup: BackupState;
  readonly messages: readonly string[];
}

export interface BackupDependencies
  extends
    KeyMachine,
    Pick<Dependencies, "clock" | "restorations" | "toolVersion" | "withTalosctl" | "stack"> {
  readonly open: (request: Request) => Promise<ClusterToBackUp>;
  /** Receives progress and warnings immediately, even if the backup fails. */
  readonly progress: Pick<CommandProgress, "line" | "status">;
}

/**
 * Takes the same backup as an upgrade does, and keeps all older backups. Throws the errors of `takeBackup`, of opening
 * the cluster and of finding talosctl.
 */
export function takeOne(request: Request, dependencies: BackupDependencies): Promise<TakenBackup> {
  return take(request, dependencies, reportOldBackups);
}

/** Takes a backup, then applies the retention policy. */
export function takeAndRetain(
  request: Request,
  dependencies: BackupDependencies,
): Promise<TakenBackup> {
  return take(request, dependencies, retain);
}

/** Runs after a successful backup. */
type AfterBackup = (
  context: BackupContext & { readonly backup: BackupState },
  dependencies: BackupDependencies,
) => Promise<void>;

interface BackupContext {
  readonly request: Request;
  readonly cluster: ClusterToBackUp;
  readonly subject: BackupSubject;
  readonly reporter: Reporter;
  /** Base names of the backups that an unfinished run may need, read from its Lease. */
  readonly needed: () => Promise<readonly string[]>;
}

async function take(
  request: Request,
  dependencies: BackupDependencies,
  afterBackup: AfterBackup,
): Promise<TakenBackup> {
  const messages: string[] = [];
  const reporter = {
    emit: eventLines(dependencies.progress.status),
    info: (line: Message): void => void messages.push(render(line, dependencies.stack)),
    warn: (line: Message): void =>
      dependencies.progress.line(renderScreen(line, dependencies.stack)),
  };
  const cluster = await dependencies.open(request);
  try {
    const subject = await cluster.subject();
    const needed = neededBy({ request, cluster, subject }, dependencies);
    const context = { request, cluster, subject, reporter, needed };
    const ports = { files: dependencies.files, clock: dependencies.clock, reporter };
    const { clusterUid } = subject;
    const target = {
      directory: request.backupDirectory,
      clusterName: cluster.name,
      clusterUid,
      needed,
    };
    await removeFailedSnapshots(ports, target);
    await provideUserKey(request, dependencies, reporter);
    const backup = await backUp(context, dependencies);
    await removeLeftovers(ports, target);
    await afterBackup({ ...context, backup }, dependencies);
    return { backup, messages };
  } finally {
    cluster.close();
  }
}

function backUp(
  { request, cluster, subject, reporter }: BackupContext,
  dependencies: BackupDependencies,
): Promise<BackupState> {
  const { clock, files, backupStores, restorations, toolVersion } = dependencies;
  // There is no target version, so talosctl only has to match the running one.
  const talosctlOptions = {
    request: { ...request, talosVersion: undefined },
    snapshot: subject,
    talosEndpoints: cluster.talosEndpoints,
  };
  return dependencies.withTalosctl(talosctlOptions, (talosctl) =>
    takeBackup(
      { talos: cluster.talos, talosctl, files, clock, backupStores, reporter },
      {
        subject,
        directory: request.backupDirectory,
        clusterName: cluster.name,
        talosAuthority: cluster.talosAuthority,
        deadlineMs: request.timeouts.backupMs,
        proof: request.backupVerification,
        storage: request.backupStorage,
        tool: toolVersion,
        restorations,
        countObjects: () => cluster.kubernetes.objectCounts(),
      },
    ),
  );
}

async function reportOldBackups(
  { request, cluster, subject: { clusterUid }, reporter }: BackupContext,
  dependencies: BackupDependencies,
): Promise<void> {
  const { files } = dependencies;
  const identity = { uid: clusterUid, talosAuthority: cluster.talosAuthority };
  const found = await findBackups(dependencies, { request, cluster: identity });
  const runs = await readRecords({ request, cluster, files }).runsOn(clusterUid);
  const isRunUnfinished = runs.unfinished.length > 0 || runs.unread.length > 0;
  const findings = await oldBackupFindings({ request, clusterUid, found, isRunUnfinished }, files);
  for (const { message, remedy } of findings) reporter.warn(msg`${message} ${remedy}`);
}

async function retain(
  {
    request,
    cluster,
    subject,
    reporter,
    needed,
    backup,
  }: BackupContext & { readonly backup: BackupState },
  { clock, backupStores }: BackupDependencies,
): Promise<void> {
  const { clusterUid } = subject;
  const { backupDirectory: directory, backupStorage: storage } = request;
  const { name: clusterName, talosAuthority } = cluster;
  const options = { directory, storage, needed, accepted: backup.path };
  await retainBackups(
    { backupStores, clock, reporter },
    { clusterUid, clusterName, talosAuthority, ...options },
  );
}

function neededBy(
  { request, cluster, subject }: Pick<BackupContext, "request" | "cluster" | "subject">,
  { files }: Pick<BackupDependencies, "files">,
): () => Promise<readonly string[]> {
  return async () =>
    neededBackups(await readRecords({ request, cluster, files }).runsOn(subject.clusterUid));
}
