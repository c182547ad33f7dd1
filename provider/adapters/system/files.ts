import { isUtf8 } from "node:buffer";
import { createHash, randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { chmod, link, mkdir, open, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { FileFacts, Files } from "../../ports";
import { fileLimits, readUpTo } from "../../ports/file-limits";
import {
  withConsumerTimeout,
  withTimeout,
  withChunkTimeout,
  watchFailure,
} from "../../ports/waiting";
import { codeOf, FileError, withFileError } from "../../ports/file-error";
import { finalNameOfPartial } from "../../model/partial-file";
import { makeTemporaryDirectory } from "./temporary-directory";

// Timeouts, because a network file system can hang.
const callMs = 120_000;
/** For reading or syncing an etcd snapshot of several gigabytes. */
const bigFileMs = 900_000;

/**
 * The local file system. Every method throws FileError with the path and reason, also on timeout. Errors from a
 * stream that is being written are rethrown unchanged.
 */
export const systemFiles: Files = {
  readText: (path, maxBytes = fileLimits.default) =>
    onDisk("read", path, async () => {
      const bytes = await unlessAbsent(readUpTo(path, maxBytes));
      return bytes && decodeText(bytes);
    }),
  writeText: (path, text, mode) =>
    onDisk("write", path, async () => {
      // A rename would replace the device itself, as in `--page /dev/null` run by root.
      const target = await stat(path).catch(() => undefined);
      if (target?.isCharacterDevice() || target?.isFIFO()) return writeFile(path, text);
      await writeAtomically(path, mode, text);
      await removeAbandonedPartials(path);
    }),
  createText: (path, text, mode) => onDisk("write", path, () => createFile(path, text, mode)),
  makeDirectory: (path, mode) =>
    onDisk("create the directory", path, async () => {
      const created = await mkdir(path, { recursive: true, mode });
      // The umask applies to mkdir's mode. An existing directory keeps its permissions.
      if (created !== undefined) await chmod(path, mode);
    }),
  makePrivateDirectory: (parent) => Promise.try(() => makeTemporaryDirectory(parent)),
  size: (path) => onDisk("read", path, async () => (await unlessAbsent(stat(path)))?.size),
  readBytes: (path, offset, length) => onDisk("read", path, () => readRange(path, offset, length)),
  sha256: (path, length) => onDisk("read", path, () => hashPrefix(path, length), bigFileMs),
  list: (directory) => onDisk("read the directory", directory, () => factsIn(directory)),
  stream: readChunks,
  writeStream: writeContent,
  rename: (from, to) =>
    onDisk("rename", from, async () => {
      await rename(from, to);
      await syncDirectory(dirname(to));
    }),
  remove: (path) => onDisk("remove", path, () => rm(path, { force: true })),
};

function onDisk<T>(
  action: string,
  path: string,
  operation: () => Promise<T>,
  ms: number = callMs,
): Promise<T> {
  return withFileError(action, path, () => withTimeout(ms, operation()));
}

async function unlessAbsent<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return undefined;
    throw error;
  }
}

/** Rethrows errors from the source stream unchanged, because they are not file errors. */
async function writeContent(
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  mode: number,
): Promise<void> {
  const watched = watchFailure(chunks);
  try {
    await withFileError("write", path, () =>
      withConsumerTimeout(bigFileMs, watched.chunks, (content) =>
        writeAtomically(path, mode, content),
      ),
    );
  } catch (error) {
    watched.rethrow();
    throw error;
  }
}

/** Readers see either the old or the new content, even after a crash. */
async function writeAtomically(
  path: string,
  mode: number,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
): Promise<void> {
  const temporary = partialFilePath(path);
  try {
    const file = await open(temporary, "wx", mode);
    try {
      await file.chmod(mode);
      await writeFile(file, content);
      await file.sync();
    } finally {
      await file.close();
    }
    await rename(temporary, path);
    await syncDirectory(dirname(path));
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Unlike a rename, a link never replaces the file of a concurrent writer. */
async function createFile(path: string, text: string, mode: number): Promise<boolean> {
  const temporary = partialFilePath(path);
  await writeAtomically(temporary, mode, text);
  try {
    await link(temporary, path);
    await syncDirectory(dirname(path));
    return true;
  } catch (error) {
    if (codeOf(error) === "EEXIST") return false;
    throw error;
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Read chunk size. Smaller chunks slow down large files. */
const chunkBytes = 262_144;

async function* readChunks(path: string): AsyncGenerator<Uint8Array> {
  try {
    const chunks: AsyncIterable<Uint8Array> = createReadStream(path, { highWaterMark: chunkBytes });
    yield* withChunkTimeout(callMs, chunks);
  } catch (error) {
    throw new FileError("read", path, error);
  }
}

async function factsIn(directory: string): Promise<readonly FileFacts[]> {
  const names = (await unlessAbsent(readdir(directory))) ?? [];
  const facts = await Promise.all(names.sort().map((name) => factsOf(directory, name)));
  return facts.filter((fact) => fact !== undefined);
}

/** Undefined if the entry is not a file or has been deleted since the directory was read. */
async function factsOf(directory: string, name: string): Promise<FileFacts | undefined> {
  const found = await unlessAbsent(stat(join(directory, name)));
  if (found?.isFile() !== true) return undefined;
  return { name, size: found.size, modified: found.mtimeMs };
}

/** Makes a rename durable. Ignores file systems that cannot sync a directory. */
async function syncDirectory(path: string): Promise<void> {
  const directory = await open(path, "r");
  await directory.sync().catch(() => undefined);
  await directory.close();
}

async function readRange(path: string, offset: number, length: number): Promise<Uint8Array> {
  const file = await open(path, "r");
  try {
    const bytes = new Uint8Array(length);
    let filled = 0;
    while (filled < length) {
      const { bytesRead } = await file.read(bytes, filled, length - filled, offset + filled);
      if (bytesRead === 0) break;
      filled += bytesRead;
    }
    return bytes.subarray(0, filled);
  } finally {
    await file.close();
  }
}

async function hashPrefix(path: string, length: number): Promise<string> {
  const hash = createHash("sha256");
  if (length === 0) return hash.digest("hex");
  const file = await open(path, "r");
  let missing = length;
  for await (const chunk of file.createReadStream({ end: length - 1 })) {
    hash.update(chunk as Uint8Array);
    missing -= (chunk as Uint8Array).length;
  }
  if (missing > 0) throw new FileError("read", path, new Error("it is shorter than expected"));
  return hash.digest("hex");
}

/** Small files are written quickly, so a partial file of this age was left by a killed writer. */
const abandonedMs = 600_000;

const suffix = ".part";

/** A unique temporary path next to the destination. */
export function partialFilePath(path: string): string {
  return join(dirname(path), `.${basename(path)}.${randomBytes(6).toString("hex")}${suffix}`);
}

/** Removes partial files that killed writers left next to `path`. Never throws. */
export async function removeAbandonedPartials(path: string): Promise<void> {
  try {
    const directory = dirname(path);
    const partials = (await readdir(directory)).filter(
      (name) => finalNameOfPartial(name) === basename(path),
    );
    if (partials.length === 0) return;
    // Use the file system's clock, which may belong to another machine.
    const { mtimeMs } = await stat(path);
    const time = mtimeMs - abandonedMs;
    await Promise.allSettled(
      partials.map((partial) => removeIfOlder(join(directory, partial), time)),
    );
  } catch {
    // Cleanup is best effort; the file itself was written.
  }
}

async function removeIfOlder(path: string, time: number): Promise<void> {
  const { mtimeMs } = await stat(path);
  if (mtimeMs < time) await rm(path);
}

/** Decodes UTF-8, without its byte order mark. Throws if the bytes are anything else. */
export function decodeText(bytes: Buffer): string {
  // UTF-16 without a byte order mark can be valid UTF-8, but is full of zeros.
  if (!isUtf8(bytes) || bytes.includes(0)) throw new Error("it is not UTF-8: save it as UTF-8");
  return new TextDecoder().decode(bytes);
}
