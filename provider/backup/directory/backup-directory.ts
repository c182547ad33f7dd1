import { access, stat } from "node:fs/promises";
import { constants } from "node:fs";
import { dirname, join } from "node:path";
import { messageOf } from "../../errors/message-of";
import { withTimeout, succeeds } from "../../ports/waiting";
import { UpgradeError } from "../../errors/upgrade-error";
import type { Files } from "../../ports";
import { codeOf, isDiskFull } from "../../ports/file-error";
import { EncryptionError } from "../ports";
import { encryptionFailed } from "../encryption/encrypt";

/** For previews: checks without writing that the directory could be created. Throws BACKUP_FOLDER_UNWRITABLE. */
export async function assertCanHoldBackups(directory: string): Promise<void> {
  const reason = await withTimeout(checkTimeoutMs, problemAt(directory)).catch(
    (error: unknown) => `${directory}: ${messageOf(error)}`,
  );
  if (reason === undefined) return;
  throw new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values: { directory, reason } });
}

/** A network file system may hang. */
const checkTimeoutMs = 60_000;

/** Checks the path itself, or its nearest existing ancestor. */
async function problemAt(path: string): Promise<string | undefined> {
  if (dirname(path) !== path && !(await succeeds(stat(path)))) return problemAt(dirname(path));
  if (!(await stat(path)).isDirectory()) return `${path}: it is a file, not a directory`;
  const isWritable = await succeeds(access(path, constants.W_OK | constants.X_OK));
  return isWritable ? undefined : `${path}: permission denied`;
}

/** Creates the backup directory and checks that it is writable. Throws BACKUP_FOLDER_UNWRITABLE and DISK_FULL. */
export async function prepareDirectory(
  files: Pick<Files, "makeDirectory" | "size" | "writeText" | "remove">,
  directory: string,
): Promise<void> {
  try {
    await makeBackupDirectory(files, directory);
    // Write a probe file, because the mode does not reveal a read-only file system.
    const probe = join(directory, ".write-probe");
    await files.writeText(probe, "", 0o600);
    await files.remove(probe);
  } catch (error) {
    throw directoryError(directory, error);
  }
}

/** Creates an owner-only directory that git ignores. An existing `.gitignore` is kept. */
export async function makeBackupDirectory(
  files: Pick<Files, "makeDirectory" | "size" | "writeText">,
  directory: string,
): Promise<void> {
  await files.makeDirectory(directory, 0o700);
  const ignore = join(directory, ".gitignore");
  if ((await files.size(ignore)) === undefined) await files.writeText(ignore, "*\n", 0o600);
}

/** Runs `work` in the backup directory and converts its failures to UpgradeError. */
export async function withDirectoryErrors<Result>(
  directory: string,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof UpgradeError) throw error;
    throw error instanceof EncryptionError
      ? encryptionFailed(error.message, error)
      : directoryError(directory, error);
  }
}

/** Converts a failed file operation in the backup directory to DISK_FULL or BACKUP_FOLDER_UNWRITABLE. */
export function directoryError(directory: string, cause: unknown): UpgradeError {
  const reason = messageOf(cause);
  if (isDiskFull(cause)) {
    return new UpgradeError("DISK_FULL", { values: { directory, reason }, cause });
  }
  const values = { directory, reason, cause: codeOf(cause) };
  return new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values, cause });
}
