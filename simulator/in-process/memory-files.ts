import { createHash } from "node:crypto";
import { basename, dirname, join } from "node:path";
import {
  type BackupStore,
  type BackupStores,
  type Restorations,
  StoreError,
} from "../../provider/backup/ports";
import type { FileFacts, Files } from "../../provider/ports";
import { FileError } from "../../provider/ports/file-error";
import { isDiskFull } from "../cluster/faults/upgrader-faults";
import { internalsOf } from "../cluster/internals";
import type { SimulatedCluster } from "../cluster/types";
import { memoryCipher } from "./memory-cipher";
import type { ProcessLifetime } from "./process-lifetime";

export interface MemoryFiles extends Files {
  /** File contents by path. */
  readonly contents: ReadonlyMap<string, Uint8Array>;
  /** Writes a file synchronously, as another process would. */
  writeBytes(path: string, bytes: Uint8Array): void;
}

/** An in-memory file system without directories or modes. */
export function memoryFiles(): MemoryFiles {
  const contents = new Map<string, Uint8Array>();
  const readOrThrow = (path: string): Uint8Array => {
    const bytes = contents.get(path);
    if (bytes === undefined) throw notFound(path);
    return bytes;
  };
  return {
    contents,
    writeBytes: (path, bytes) => void contents.set(path, bytes),
    readText: (path) => {
      const bytes = contents.get(path);
      return Promise.resolve(bytes === undefined ? undefined : Buffer.from(bytes).toString("utf8"));
    },
    writeText: (path, text) => {
      contents.set(path, Buffer.from(text, "utf8"));
      return Promise.resolve();
    },
    createText: (path, text) => {
      if (contents.has(path)) return Promise.resolve(false);
      contents.set(path, Buffer.from(text, "utf8"));
      return Promise.resolve(true);
    },
    makeDirectory: () => Promise.resolve(),
    makePrivateDirectory: (parent) => {
      const path = join(parent, "private");
      const remove = (): void => {
        for (const file of contents.keys()) if (dirname(file) === path) contents.delete(file);
      };
      // Runs do not overlap here, so whatever is there was left by a kill.
      remove();
      return Promise.resolve({ path, remove });
    },
    size: (path) => Promise.resolve(contents.get(path)?.length),
    readBytes: (path, offset, length) =>
      new Promise((resolve) => {
        resolve(readOrThrow(path).slice(offset, offset + length));
      }),
    sha256: (path, length) =>
      new Promise((resolve) => {
        resolve(createHash("sha256").update(readOrThrow(path).subarray(0, length)).digest("hex"));
      }),
    list: (directory) => Promise.resolve(factsIn(contents, directory)),
    stream: async function* (path) {
      yield await Promise.resolve(readOrThrow(path));
    },
    writeStream: async (path, content) => {
      const pieces: Uint8Array[] = [];
      for await (const piece of content) pieces.push(piece);
      contents.set(path, Buffer.concat(pieces));
    },
    rename: (from, to) =>
      new Promise((resolve) => {
        contents.set(to, readOrThrow(from));
        contents.delete(from);
        resolve();
      }),
    remove: (path) => {
      contents.delete(path);
      return Promise.resolve();
    },
  };
}

function notFound(path: string): Error {
  return Object.assign(new Error(`ENOENT: no such file or directory, open '${path}'`), {
    code: "ENOENT",
  });
}

/** Modification times are not tracked, and are always 0. */
function factsIn(
  contents: ReadonlyMap<string, Uint8Array>,
  directory: string,
): readonly FileFacts[] {
  return [...contents]
    .filter(([path]) => dirname(path) === directory)
    .map(([path, { length }]) => ({ name: basename(path), size: length, modified: 0 }))
    .toSorted((left, right) => (left.name < right.name ? -1 : 1));
}

/** The upgrader's disk. Writes fail with ENOSPC while `disk-full` is armed. */
export function filesOnDisk(sim: SimulatedCluster, files: MemoryFiles): MemoryFiles {
  const requireSpace = (action: string, path: string): void => {
    if (isDiskFull(sim)) throw noSpace(action, path);
  };
  return {
    ...files,
    writeBytes: (path, bytes) => {
      requireSpace("write", path);
      files.writeBytes(path, bytes);
    },
    writeText: async (path, text, mode) => {
      requireSpace("write", path);
      await files.writeText(path, text, mode);
    },
    writeStream: async (path, content, mode) => {
      requireSpace("write", path);
      await files.writeStream(path, content, mode);
    },
    makeDirectory: async (path, mode) => {
      requireSpace("create the directory", path);
      await files.makeDirectory(path, mode);
    },
  };
}

/** The same error that the file system adapter throws. */
function noSpace(action: string, path: string): Error {
  const cause = new Error("ENOSPC: no space left on device");
  return new FileError(action, path, Object.assign(cause, { code: "ENOSPC" }));
}

/** Supports only directories on the upgrader's disk. */
export function backupStoresPort(files: Files): BackupStores {
  return {
    open: (setting) => {
      if (setting.kind === "folder")
        return Promise.resolve(directoryStore(files, setting.directory));
      return Promise.reject(new StoreError(`no ${setting.kind} store in memory`));
    },
    openCipher: () => Promise.resolve(memoryCipher),
  };
}

function directoryStore(files: Files, directory: string): BackupStore {
  const placeOf = (name: string) => join(directory, name);
  return {
    place: directory,
    placeOf,
    assertWritable: () => files.makeDirectory(directory, 0o700),
    write: (name, content) => files.writeStream(placeOf(name), content, 0o600),
    read: (name) => files.stream(placeOf(name)),
    list: () => files.list(directory),
    remove: async (name) => {
      await files.remove(placeOf(name));
      return { kind: "removed" };
    },
    close: () => Promise.resolve(),
  };
}

/** How long etcd takes to restore and serve a small database. */
const restoreMs = 1_500;

/** Restores only unmodified snapshots that this cluster served. Needs free disk space. */
export function restorationsPort(
  sim: SimulatedCluster,
  lifetime: ProcessLifetime,
  files: Pick<Files, "size" | "readBytes">,
): Restorations {
  return {
    assertReady: () => Promise.resolve(),
    restore: async ({ path, prefixes }) => {
      await lifetime.wait(restoreMs);
      if (isDiskFull(sim, { isRestore: true }))
        return { kind: "untried", reason: "no space left on device" };
      const size = (await files.size(path)) ?? 0;
      const digest = createHash("sha256")
        .update(await files.readBytes(path, 0, size))
        .digest("hex");
      const keys = internalsOf(sim).snapshots.get(digest);
      if (keys === undefined)
        return { kind: "failed", reason: "etcdutl cannot restore it: not a valid snapshot" };
      const counts = Object.fromEntries(
        prefixes.map((prefix) => [prefix, keys.filter((key) => key.startsWith(prefix)).length]),
      );
      return { kind: "restored", content: { keys: keys.length, counts, durationMs: restoreMs } };
    },
  };
}
