import { randomBytes } from "node:crypto";
import { join } from "node:path";
import type { Clock, Files } from "../../ports";
import { codeOf } from "../../ports/file-error";
import {
  assertStoredName,
  halfWrittenName,
  isBackupFile,
  isStoredName,
  leftoverMs,
} from "../file-names";
import { makeFolder } from "../directory/backup-directory";
import { type BackupStore, StoreError } from "../ports";
import type { FolderSetting } from "../settings";
import { throwIfAborted, watchContent } from "./watch-content";

/** Backups in a folder that only its owner can open and that git ignores. */
export function folderStore(
  { directory }: FolderSetting,
  { files, clock }: { readonly files: Files; readonly clock: Pick<Clock, "now"> },
): BackupStore {
  const placeOf = (name: string): string => {
    assertStoredName(directory, name);
    return join(directory, name);
  };
  return {
    place: directory,
    isRemote: false,
    placeOf,
    assertWritable: () =>
      told(directory, async () => {
        await tryFolder(files, directory);
        await clearLeftovers(files, directory, clock.now());
      }),
    write: async (name, content, options) => {
      const path = placeOf(name);
      await told(directory, () => makeFolder(files, directory));
      await assertAbsent(files, path);
      const watched = watchContent(content, options);
      try {
        await files.writeStream(path, watched.pieces, 0o600);
      } catch (error) {
        watched.rethrow();
        throw folderFailure(directory, error);
      }
    },
    read: (name, options) => readPieces(files, placeOf(name), options?.signal),
    list: async () => {
      const found = await told(directory, () => files.list(directory));
      return found.filter(({ name }) => isStoredName(name));
    },
    remove: async (name) => {
      const path = placeOf(name);
      await told(directory, () => files.remove(path));
      return { kind: "removed" };
    },
    close: () => Promise.resolve(),
  };
}

// A mode tells nothing about read-only file systems, nor about those that corrupt files.
async function tryFolder(files: Files, directory: string): Promise<void> {
  await makeFolder(files, directory);
  const mark = randomBytes(8).toString("hex");
  const probe = join(directory, `.write-probe-${mark}`);
  try {
    await files.writeText(probe, mark, 0o600);
    if ((await files.readText(probe)) === mark) return;
  } finally {
    await files.remove(probe).catch(() => undefined);
  }
  throw new StoreError(
    `${directory}: a file written there reads back differently. Check the disk, or choose another folder.`,
  );
}

const probeName = /^\.write-probe-[0-9a-f]{16}$/;

/** Removes what killed writers left more than a day ago. Other hidden files may belong to other programs. */
async function clearLeftovers(files: Files, directory: string, now: number): Promise<void> {
  for (const { name, modified } of await files.list(directory)) {
    const isOurs = probeName.test(name) || isBackupFile(halfWrittenName(name) ?? "");
    if (isOurs && now - modified >= leftoverMs) await files.remove(join(directory, name));
  }
}

async function assertAbsent(files: Files, path: string): Promise<void> {
  if ((await told(path, () => files.size(path))) === undefined) return;
  throw new StoreError(`${path}: a file with this name already exists there. It stays.`);
}

async function* readPieces(
  files: Files,
  path: string,
  signal: AbortSignal | undefined,
): AsyncGenerator<Uint8Array> {
  const pieces = files.stream(path)[Symbol.asyncIterator]();
  try {
    for (;;) {
      throwIfAborted(signal);
      const next = await told(path, () => pieces.next());
      if (next.done === true) return;
      yield next.value;
    }
  } finally {
    await pieces.return?.();
  }
}

async function told<T>(place: string, operation: () => Promise<T>): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    throw folderFailure(place, error);
  }
}

function folderFailure(place: string, error: unknown): StoreError {
  if (error instanceof StoreError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  const next = remedies[codeOf(error)] ?? "Check the disk, or choose another folder.";
  return new StoreError(`${place}: ${reason}. ${next}`);
}

const makeWritable =
  "Make the folder writable for the user that runs Pulumi, or choose another folder.";
const makeRoom = "Free some space there, or choose a folder on another disk.";

const remedies: Readonly<Record<string, string>> = {
  EACCES: makeWritable,
  EPERM: makeWritable,
  EROFS: makeWritable,
  ENOSPC: makeRoom,
  EDQUOT: makeRoom,
  ENODEV: "Mount it, or choose another folder.",
  ENOENT: "Check that the folder is mounted and that the file still exists.",
};
