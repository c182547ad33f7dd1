import { join } from "node:path";
import { reasonOf, UpgradeError, hasCode } from "../../errors/upgrade-error";
import type { BackupPorts } from "../../ports";
import { readBack } from "../content";
import { manifestSuffix } from "../file-names";
import { type BackupFile, type BackupFiles, type BackupManifest, manifestText } from "../manifest";
import { type BackupStore, EncryptionError, withStore } from "../ports";
import { verifiedContent, type Encrypt, encryptAndRemove } from "../encryption/encrypt";
import {
  type BackupStorage,
  nameOf,
  type StoreSetting,
  storesOf,
} from "../../model/backup-settings";
import { uploadOfFile, encryptedUploadOf, storeFiles } from "./store-files";

/**
 * Checks that enough stores are writable before the snapshot is taken. Each store also removes files left by killed
 * writers. Throws BACKUP_STORE_UNUSABLE.
 */
export async function requireStores(
  ports: Pick<BackupPorts, "backupStores" | "reporter">,
  { stores, required }: Pick<BackupStorage, "stores" | "required">,
): Promise<void> {
  const unusable: { readonly store: string; readonly reason: string }[] = [];
  for (const setting of stores) {
    await withStore(ports.backupStores, setting, async (store) => {
      ports.reporter.emit({
        kind: "status",
        text: `checking that ${store.place} accepts a backup`,
      });
      await store.assertWritable();
    }).catch((error: unknown) =>
      unusable.push({ store: nameOf(setting), reason: reasonOf(error) }),
    );
  }
  const usable = stores.length - unusable.length;
  if (stores.length === 0 || usable >= required) {
    for (const { store, reason } of unusable) {
      ports.reporter.warn(`Cannot store a backup in ${store}: ${reason}`);
    }
    return;
  }
  throw new UpgradeError("BACKUP_STORE_UNUSABLE", {
    values: {
      store: unusable.map(({ store }) => store).join(", "),
      reason: unusable.map(({ reason }) => reason.replace(/\.$/, "")).join("; "),
    },
  });
}

/** A verified backup that has not been stored yet. */
export interface PendingBackup {
  /** Absolute path of the backup directory. */
  readonly directory: string;
  /** Common prefix of its file names. */
  readonly base: string;
  readonly files: BackupFiles;
  /** Undefined once the snapshot is encrypted. */
  readonly encrypt: Encrypt | undefined;
  /** The manifest without its file entries. */
  readonly facts: Omit<BackupManifest, "snapshot" | "machineConfigurations">;
  /** The snapshot before it was encrypted. */
  readonly plain: BackupManifest["snapshot"]["plain"];
  readonly storage: Pick<BackupStorage, "stores" | "required">;
  readonly signal?: AbortSignal | undefined;
}

type StorePorts = Pick<BackupPorts, "files" | "backupStores" | "clock" | "reporter">;

/**
 * Writes a backup to every store and reads it back from each. Returns the snapshot's locations, the backup directory
 * first. The local copy is kept only if that directory is a store, or if too few stores accepted the backup, which
 * throws BACKUP_NOT_KEPT. Throws BACKUP_UNPROVEN if the snapshot changed after verification, and EncryptionError.
 */
export async function storeBackup(
  ports: StorePorts,
  backup: PendingBackup,
): Promise<readonly string[]> {
  const { storage } = backup;
  const stores = storesOf(backup);
  const local = stores.filter((store) => isBackupDirectory(backup, store));
  const others = stores.filter((store) => !isBackupDirectory(backup, store));
  // With a single store, the snapshot is encrypted while streaming, which avoids a second local copy.
  const isStreamed = backup.encrypt !== undefined && local.length === 0 && others.length === 1;
  const ready = isStreamed ? backup : await finalizeLocally(ports, backup);
  const { places, failures } = await writeToStores(ports, ready, [...local, ...others]);
  if (places.length < storage.required) {
    const { files } = isStreamed ? await finalizeLocally(ports, backup) : ready;
    throw new UpgradeError("BACKUP_NOT_KEPT", {
      values: {
        path: files.snapshot.path,
        kept: places.length,
        required: storage.required,
        reasons: failures.join("; "),
      },
    });
  }
  if (local.length === 0) await removeLocal(ports, ready, { hasManifest: !isStreamed });
  return places;
}

function isBackupDirectory({ directory }: PendingBackup, store: StoreSetting): boolean {
  return store.kind === "folder" && store.directory === directory;
}

/** Completes the backup in the backup directory: encrypts it, and writes its manifest. */
async function finalizeLocally(
  ports: Pick<BackupPorts, "files" | "clock" | "reporter">,
  backup: PendingBackup,
): Promise<PendingBackup> {
  const { directory, base, files, encrypt, signal } = backup;
  const clear = { ...files.snapshot, directory, clear: verifiedContent(ports, files.snapshot) };
  const snapshot =
    encrypt === undefined
      ? files.snapshot
      : await encryptAndRemove(ports, clear, { encrypt, signal });
  const finalized = { ...backup, files: { ...files, snapshot }, encrypt: undefined };
  const text = manifestText(manifestOf(backup, snapshot, files.machineConfigurations));
  await ports.files.writeText(join(directory, `${base}${manifestSuffix}`), text, 0o600);
  return finalized;
}

async function writeToStores(
  ports: StorePorts,
  backup: PendingBackup,
  stores: readonly StoreSetting[],
): Promise<{ readonly places: readonly string[]; readonly failures: readonly string[] }> {
  const places: string[] = [];
  const failures: string[] = [];
  for (const setting of stores) {
    if (backup.signal?.aborted === true) break;
    try {
      const place = await withStore(ports.backupStores, setting, async (store) => {
        if (!isBackupDirectory(backup, setting)) return writeToStore(ports, backup, store);
        // The snapshot itself was already read back when it was verified or encrypted.
        for (const file of backup.files.machineConfigurations)
          await readBack(ports, store, { ...file, signal: backup.signal });
        return backup.files.snapshot.path;
      });
      places.push(place);
    } catch (error) {
      // The snapshot caused these, rather than the store.
      if (error instanceof EncryptionError || hasCode(error, "BACKUP_UNPROVEN")) throw error;
      const reason = reasonOf(error);
      ports.reporter.warn(`Cannot store the backup in ${nameOf(setting)}: ${reason}`);
      failures.push(`${nameOf(setting)}: ${reason}`);
    }
  }
  return { places, failures };
}

async function writeToStore(
  ports: StorePorts,
  backup: PendingBackup,
  store: BackupStore,
): Promise<string> {
  const { base, files, encrypt, signal } = backup;
  ports.reporter.emit({ kind: "status", text: `storing the backup in ${store.place}` });
  const { machineConfigurations } = files;
  const snapshot =
    encrypt === undefined
      ? uploadOfFile(ports, files.snapshot)
      : await encryptedUploadOf(ports, files.snapshot, encrypt);
  await storeFiles(ports, store, {
    files: [snapshot, ...machineConfigurations.map((file) => uploadOfFile(ports, file))],
    manifest: {
      name: `${base}${manifestSuffix}`,
      text: () => {
        const stored = { name: snapshot.name, ...snapshot.digest() };
        return manifestText(manifestOf(backup, stored, machineConfigurations));
      },
    },
    signal,
  });
  return store.placeOf(snapshot.name);
}

function manifestOf(
  { facts, plain }: Pick<PendingBackup, "facts" | "plain">,
  snapshot: BackupFile,
  machineConfigurations: BackupManifest["machineConfigurations"],
): BackupManifest {
  // Drops the `path` of local files.
  const stored = ({ name, size, sha256 }: BackupFile) => ({ name, size, sha256 });
  return {
    ...facts,
    snapshot: { ...stored(snapshot), plain },
    machineConfigurations: machineConfigurations.map((file) => ({
      ...stored(file),
      node: file.node,
    })),
  };
}

async function removeLocal(
  { files }: Pick<BackupPorts, "files">,
  { directory, base, files: { snapshot, machineConfigurations } }: PendingBackup,
  { hasManifest }: { readonly hasManifest: boolean },
): Promise<void> {
  // Remove the manifest first, because files without one do not count as a backup. If we wrote no local manifest, an
  // existing one belongs to a store whose path resolves to this directory.
  if (hasManifest) await files.remove(join(directory, `${base}${manifestSuffix}`));
  for (const { path } of [snapshot, ...machineConfigurations]) await files.remove(path);
}
