import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { messageOf } from "../../errors/message-of";
import type { Clock, Files } from "../../ports";
import { codeOf } from "../../ports/file-error";
import { assertStoredName, isBackupFile, isStoredName, leftoverAgeMs } from "../file-names";
import { makeBackupDirectory } from "../directory/backup-directory";
import { type BackupStore, StoreError } from "../ports";
import type { DirectorySetting } from "../../model/backup-settings";
import { throwIfAborted, watchContent } from "./watch-content";
import { finalNameOfPartial } from "../../model/partial-file";

/** Stores backups in an owner-only directory that git ignores. */
export function directoryStore(
  { directory }: DirectorySetting,
  { files, clock }: { readonly files: Files; readonly clock: Pick<Clock, "now"> },
): BackupStore {
  const placeOf = (name: string): string => {
    assertStoredName(directory, name);
    return join(directory, name);
  };
  return {
    place: directory,
    placeOf,
    assertWritable: () =>
      withStoreErrors(directory, async () => {
        await probeDirectory(files, directory);
        await clearLeftovers(files, directory, clock.now());
      }),
    write: async (name, content, options) => {
      const path = placeOf(name);
      await withStoreErrors(directory, () => makeBackupDirectory(files, directory));
      await assertAbsent(files, path);
      const watched = watchContent(content, options);
      try {
        await files.writeStream(path, watched.chunks, 0o600);
      } catch (error) {
        watched.rethrow();
        throw toStoreError(directory, error);
      }
    },
    read: (name, options) => readChunks(files, placeOf(name), options?.signal),
    list: async () => {
      const found = await withStoreErrors(directory, () => files.list(directory));
      return found.filter(({ name }) => isStoredName(name));
    },
    remove: async (name) => {
      const path = placeOf(name);
      await withStoreErrors(directory, () => files.remove(path));
      return { kind: "removed" };
    },
    close: () => Promise.resolve(),
  };
}

// Writes a probe file, because the mode does not reveal a read-only or corrupting file system.
async function probeDirectory(files: Files, directory: string): Promise<void> {
  await makeBackupDirectory(files, directory);
  const token = randomBytes(8).toString("hex");
  const probe = join(directory, `.write-probe-${token}`);
  try {
    await files.writeText(probe, token, 0o600);
    if ((await files.readText(probe)) === token) return;
  } finally {
    await files.remove(probe).catch(() => undefined);
  }
  throw new StoreError(
    `${directory}: a test file read back differently than it was written. Check the disk, or choose another directory.`,
  );
}

const probeName = /^\.write-probe-[0-9a-f]{16}$/;

/** Removes files left by killed writers more than a day ago. Other hidden files may belong to other software. */
async function clearLeftovers(files: Files, directory: string, now: number): Promise<void> {
  for (const { name, modified } of await files.list(directory)) {
    const isOurs = probeName.test(name) || isBackupFile(finalNameOfPartial(name) ?? "");
    if (isOurs && now - modified >= leftoverAgeMs) await files.remove(join(directory, name));
  }
}

async function assertAbsent(files: Files, path: string): Promise<void> {
  if ((await withStoreErrors(path, () => files.size(path))) === undefined) return;
  throw new StoreError(`${path}: a file with this name already exists and was not overwritten.`);
}

async function* readChunks(
  files: Files,
  path: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const chunks = files.stream(path)[Symbol.asyncIterator]();
  try {
    for (;;) {
      throwIfAborted(signal);
      const next = await withStoreErrors(path, () => chunks.next());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await chunks.return?.();
  }
}

async function withStoreErrors<T>(place: string, operation: () => Promise<T>): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    throw toStoreError(place, error);
  }
}

function toStoreError(place: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  const reason = messageOf(error);
  const next = remedies[codeOf(error)] ?? "Check the disk, or choose another directory.";
  return new StoreError(`${place}: ${reason}. ${next}`);
}

const makeWritable =
  "Make the directory writable for the user that runs Pulumi, or choose another directory.";
const freeSpace = "Free some space there, or choose a directory on another disk.";

const remedies: Readonly<Record<string, string>> = {
  EACCES: makeWritable,
  EPERM: makeWritable,
  EROFS: makeWritable,
  ENOSPC: freeSpace,
  EDQUOT: freeSpace,
  ENODEV: "Mount it, or choose another directory.",
  ENOENT: "Check that the directory is mounted and that the file still exists.",
};
