import { access, stat } from "node:fs/promises";
import { constants } from "node:fs";
import { dirname, join } from "node:path";
import { answerWithin } from "../../ports/waiting";
import { UpgradeError } from "../../errors/upgrade-error";
import type { Files } from "../../ports";
import { codeOf, isDiskFull } from "../../ports/file-error";
import { SealingError } from "../ports";
import { notSealed } from "../encryption/encrypt";

/** For previews: whether the folder could be created and written, without doing so. Throws BACKUP_FOLDER_UNWRITABLE. */
export async function assertCanHoldBackups(directory: string): Promise<void> {
  const reason = await answerWithin(lookMs, problemAt(directory)).catch(
    (error: unknown) => `${directory}: ${error instanceof Error ? error.message : String(error)}`,
  );
  if (reason === undefined) return;
  throw new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values: { directory, reason } });
}

/** A network folder may hang; in milliseconds. */
const lookMs = 60_000;

async function problemAt(directory: string): Promise<string | undefined> {
  const existing = await nearestExisting(directory);
  const problem = await problemOf(existing);
  return problem && `${existing}: ${problem}`;
}

async function problemOf(path: string): Promise<string | undefined> {
  if (!(await stat(path)).isDirectory()) return "it is a file, not a folder";
  try {
    await access(path, constants.W_OK | constants.X_OK);
    return undefined;
  } catch {
    return "permission denied";
  }
}

/** The path itself, or the nearest folder above it that exists. */
async function nearestExisting(path: string): Promise<string> {
  try {
    await stat(path);
    return path;
  } catch {
    const parent = dirname(path);
    return parent === path ? path : nearestExisting(parent);
  }
}

/** Creates the backup folder and sees that it can be written. Throws BACKUP_FOLDER_UNWRITABLE and DISK_FULL. */
export async function prepareFolder(
  files: Pick<Files, "makeDirectory" | "size" | "writeText" | "remove">,
  directory: string,
): Promise<void> {
  try {
    await makeFolder(files, directory);
    // A folder that exists need not be writable: a mode tells nothing about a read-only file system.
    const probe = join(directory, ".write-probe");
    await files.writeText(probe, "", 0o600);
    await files.remove(probe);
  } catch (error) {
    throw folderError(directory, error);
  }
}

/** Creates a folder that only its owner can open and that git ignores. A `.gitignore` that exists stays. */
export async function makeFolder(
  files: Pick<Files, "makeDirectory" | "size" | "writeText">,
  directory: string,
): Promise<void> {
  await files.makeDirectory(directory, 0o700);
  const ignore = join(directory, ".gitignore");
  if ((await files.size(ignore)) === undefined) await files.writeText(ignore, "*\n", 0o600);
}

/** The result of work in the backup folder. Throws its failures as errors of the catalogue. */
export async function inFolder<Result>(
  directory: string,
  work: () => Promise<Result>,
): Promise<Result> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof UpgradeError) throw error;
    throw error instanceof SealingError
      ? notSealed(error.message, error)
      : folderError(directory, error);
  }
}

/** DISK_FULL or BACKUP_FOLDER_UNWRITABLE, for a failed file operation in the backup folder. */
export function folderError(directory: string, cause: unknown): UpgradeError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  if (isDiskFull(cause)) {
    return new UpgradeError("DISK_FULL", { values: { directory, reason }, cause });
  }
  const values = { directory, reason, cause: codeOf(cause) };
  return new UpgradeError("BACKUP_FOLDER_UNWRITABLE", { values, cause });
}
