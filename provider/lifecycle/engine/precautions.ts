import { isStoredOnlyLocally, type Machine } from "../../backup/directory/persistent-directory";
import { openEncryption } from "../../backup/encryption/encrypt";
import { findReusableBackup } from "../../backup/ensure-backup";
import { reusableAgeMs } from "../../backup/previous-configurations";
import { backupSubjectOf } from "../../backup/subject";
import { nameOf, storesOf } from "../../model/backup-settings";
import { type Finding, hasClusterChanges, type Planned } from "../../model/plan";
import type { Request } from "../../model/request";
import type { Dependencies, Progress } from "../connect/dependencies";
import { type Occasion, showsNotes } from "./log-findings";
import type { Preview } from "./preview";

/** Where the run's backup will be stored, or that it would reuse `recent`. */
export async function backupFindings(
  request: Request,
  planned: Planned,
  machine: Machine,
  recent?: Awaited<ReturnType<typeof findReusableBackup>>,
): Promise<readonly Finding[]> {
  if (planned.kind === "refused" || !hasClusterChanges(planned.plan)) return [];
  const { backupDirectory: directory, backupStorage: storage } = request;
  const destinations = storesOf({ directory, storage }).map(nameOf).join(" and ");
  const action =
    recent === undefined
      ? `first stores an encrypted etcd backup in ${destinations}`
      : `would reuse the etcd backup ${recent.base} of ${new Date(recent.manifest.takenAt).toISOString()}, which is younger than backup.maxAgeSeconds`;
  const message = `pulumi up ${action}.`;
  if (!(await isStoredOnlyLocally(request, machine)))
    return [{ code: "backup-planned", severity: "note", message, remedy: "No action is needed." }];
  return [
    {
      code: "backup-only-local",
      severity: "note",
      message: `${message} Backups are stored only on this machine, and would be lost with it.`,
      summary: "Backups are stored only on this machine, and would be lost with it.",
      remedy: "Copy them to another machine, or add a bucket to backup.stores.",
    },
  ];
}

interface BackupOptions {
  readonly dependencies: Dependencies;
  readonly progress: Progress;
  readonly occasion?: Occasion;
  readonly talosAuthority?: string | undefined;
}

/**
 * `backupFindings`, with the backup that the stores hold already. Writes nothing. Throws BACKUP_NOT_SEALED if the backup
 * could not be encrypted.
 */
export async function previewBackup(
  request: Request,
  { snapshot, planned }: Pick<Preview, "snapshot" | "planned">,
  { dependencies, progress, occasion, talosAuthority }: BackupOptions,
): Promise<readonly Finding[]> {
  const { backupDirectory: directory, backupVerification: proof, backupStorage: storage } = request;
  const isDue = planned.kind !== "refused" && hasClusterChanges(planned.plan);
  if (isDue || storage.encryption !== undefined)
    await openEncryption(dependencies, storage, undefined);
  if (!isDue || !showsNotes(occasion)) return [];
  const { files, backupStores, clock } = dependencies;
  const ports = { files, backupStores, clock, reporter: progress };
  const recent = await findReusableBackup(ports, {
    subject: backupSubjectOf(snapshot),
    talosAuthority,
    directory,
    proof,
    storage: { ...storage, maxAgeMs: reusableAgeMs(storage, snapshot) },
  });
  return backupFindings(request, planned, dependencies, recent);
}
