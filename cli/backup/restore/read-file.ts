import { isEncrypted } from "../../../provider/backup/file-names";
import { type BackupStores, EncryptionError, StoreError } from "../../../provider/backup/ports";
import { UpgradeError } from "../../../provider/errors/upgrade-error";
import type { Files } from "../../../provider/ports";
import { FileError } from "../../../provider/ports/file-error";
import { findKeys, type KeySources } from "./find-keys";
import { type BackupLocation, type BucketAccess, nameAt, textOf } from "./location";
import { openSnapshotStore } from "./open-location";

interface ReadPorts {
  readonly files: Pick<Files, "stream">;
  readonly backupStores: BackupStores;
}

interface FileToRead {
  readonly location: BackupLocation;
  readonly bucket: BucketAccess;
  readonly keys: KeySources;
  /** Leaves an encrypted file as it is stored. */
  readonly isRaw: boolean;
}

/** Streams any file of a backup, decrypted. Throws BACKUP_UNREADABLE and BACKUP_STORE_UNUSABLE. */
export async function* readBackupFile(
  ports: ReadPorts,
  file: FileToRead,
): AsyncGenerator<Uint8Array> {
  const { location, isRaw } = file;
  try {
    const read = (): AsyncIterable<Uint8Array> => readStored(ports, file);
    if (isRaw || !isEncrypted(nameAt(location))) yield* read();
    else yield* (await openDecryption(ports, read, file))(read());
  } catch (error) {
    if (!isReadError(error)) throw error;
    throw unreadable(location, error.message, error);
  }
}

/** Streams a file as it is stored. */
export async function* readStored(
  { files, backupStores }: ReadPorts,
  { location, bucket }: Pick<FileToRead, "location" | "bucket">,
): AsyncGenerator<Uint8Array> {
  if (location.kind === "file") {
    yield* files.stream(location.path);
    return;
  }
  const store = await openSnapshotStore(backupStores, location, bucket);
  try {
    yield* store.read(nameAt(location));
  } finally {
    await store.close();
  }
}

/** Returns a function that decrypts the file that `read` streams. Throws BACKUP_UNREADABLE if no key opens it. */
export async function openDecryption(
  { backupStores }: ReadPorts,
  read: () => AsyncIterable<Uint8Array>,
  { location, keys }: Pick<FileToRead, "location" | "keys">,
): Promise<(content: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>> {
  const cipher = await backupStores.openCipher();
  const found = await findKeys(cipher, read, keys);
  if (found.kind === "none") throw unreadable(location, found.reason);
  return (content) => cipher.decrypt(content, found.identities);
}

export async function wrapReadErrors<Result>(
  location: BackupLocation,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (!isReadError(error)) throw error;
    throw unreadable(location, error.message, error);
  }
}

function isReadError(error: unknown): error is Error {
  return [StoreError, EncryptionError, FileError].some((kind) => error instanceof kind);
}

export function unreadable(
  location: BackupLocation,
  reason: string,
  cause?: unknown,
): UpgradeError {
  const values = { place: textOf(location), reason };
  return new UpgradeError("BACKUP_UNREADABLE", { values, cause });
}
