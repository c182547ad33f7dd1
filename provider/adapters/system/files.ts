import { createHash, randomBytes } from "node:crypto";
import { createReadStream } from "node:fs";
import { chmod, mkdir, open, readdir, rename, rm, stat, writeFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { FileFacts, Files } from "../../ports";
import { fileLimits, readUpTo } from "../../ports/file-limits";
import { answerWhileFed, answerWithin, piecesWithin } from "../../ports/waiting";
import { codeOf, FileError, withFileError } from "../../ports/file-error";

// A folder of a network may hang: longest waits, in milliseconds.
const callMs = 120_000;
/** For an etcd snapshot of gigabytes to be read, or what the system still holds of it to reach the disk. */
const bigFileMs = 900_000;

/**
 * The files of this machine. Every method throws FileError with path and reason, also where the disk does not
 * answer. Errors of a content that is written are passed on as they are.
 */
export const systemFiles: Files = {
  readText: (path, maxBytes = fileLimits.default) =>
    onDisk("read", path, async () => {
      const bytes = await unlessAbsent(readUpTo(path, maxBytes));
      return bytes && decodeText(bytes);
    }),
  writeText: (path, text, mode) =>
    onDisk("write", path, async () => {
      // A file keeps its encoding; what cannot be read is replaced.
      const before = await readRange(path, 0, 3).catch(() => new Uint8Array());
      await writeAtomically(path, mode, encodeText(text, before));
      await removeAbandonedHalves(path);
    }),
  makeDirectory: (path, mode) =>
    onDisk("make the folder", path, async () => {
      const made = await mkdir(path, { recursive: true, mode });
      // mkdir's mode passes through the umask; a folder that was there before keeps what its owner gave it.
      if (made !== undefined) await chmod(path, mode);
    }),
  size: (path) => onDisk("read", path, async () => (await unlessAbsent(stat(path)))?.size),
  readBytes: (path, offset, length) => onDisk("read", path, () => readRange(path, offset, length)),
  sha256: (path, length) => onDisk("read", path, () => hashBeginning(path, length), bigFileMs),
  list: (directory) => onDisk("read the folder", directory, () => factsIn(directory)),
  stream: (path) => withReadErrors(path, piecesWithin(callMs, piecesIn(path))),
  writeStream: (path, content, mode) => writeContent(path, content, mode),
  rename: (from, to) =>
    onDisk("rename", from, async () => {
      await rename(from, to);
      await syncFolder(dirname(to));
    }),
  remove: (path) => onDisk("remove", path, () => rm(path, { force: true })),
};

function onDisk<T>(
  action: string,
  path: string,
  operation: () => Promise<T>,
  ms: number = callMs,
): Promise<T> {
  return withFileError(action, path, () => answerWithin(ms, operation()));
}

async function unlessAbsent<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (codeOf(error) === "ENOENT") return undefined;
    throw error;
  }
}

/** What the content fails with is thrown as it is: it is not the file that failed. */
async function writeContent(
  path: string,
  pieces: AsyncIterable<Uint8Array>,
  mode: number,
): Promise<void> {
  let failure: { readonly error: unknown } | undefined;
  const watched = async function* () {
    try {
      yield* pieces;
    } catch (error) {
      failure = { error };
      throw error;
    }
  };
  try {
    await withFileError("write", path, () =>
      answerWhileFed(bigFileMs, watched(), (content) => writeAtomically(path, mode, content)),
    );
  } catch (error) {
    throw failure === undefined ? error : failure.error;
  }
}

/** Readers see the old text or the new one, also when the machine stops in between. */
async function writeAtomically(
  path: string,
  mode: number,
  content: string | Uint8Array | AsyncIterable<Uint8Array>,
): Promise<void> {
  const temporary = halfWrittenPath(path);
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
    await syncFolder(dirname(path));
  } catch (error) {
    await rm(temporary, { force: true }).catch(() => undefined);
    throw error;
  }
}

/** Of a file that is read: the smaller, the longer gigabytes take. */
const pieceBytes = 262_144;

async function* piecesIn(path: string): AsyncGenerator<Uint8Array> {
  yield* createReadStream(path, { highWaterMark: pieceBytes }) as AsyncIterable<Uint8Array>;
}

async function* withReadErrors(
  path: string,
  pieces: AsyncGenerator<Uint8Array>,
): AsyncGenerator<Uint8Array> {
  try {
    yield* pieces;
  } catch (error) {
    throw new FileError("read", path, error);
  }
}

async function factsIn(directory: string): Promise<readonly FileFacts[]> {
  const names = (await unlessAbsent(readdir(directory))) ?? [];
  const facts = await Promise.all(names.sort().map((name) => factsOf(directory, name)));
  return facts.filter((fact) => fact !== undefined);
}

/** Undefined for what is no file, or is gone since the folder was read. */
async function factsOf(directory: string, name: string): Promise<FileFacts | undefined> {
  const found = await unlessAbsent(stat(join(directory, name)));
  if (found?.isFile() !== true) return undefined;
  return { name, size: found.size, modified: found.mtimeMs };
}

/** Makes the new name last; file systems that cannot sync a folder are left to their own ways. */
async function syncFolder(path: string): Promise<void> {
  const folder = await open(path, "r");
  await folder.sync().catch(() => undefined);
  await folder.close();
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

async function hashBeginning(path: string, length: number): Promise<string> {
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

/** A short text is written within moments: the writer of an older half was killed. */
const abandonedMs = 600_000;

/** Where a file is written, beside its own place, until it is whole; each time another. */
export function halfWrittenPath(path: string): string {
  return join(dirname(path), `${beginningOf(path)}${randomBytes(6).toString("hex")}${ending}`);
}

/** Removes what killed writers of the file have left beside it. Never throws. */
export async function removeAbandonedHalves(path: string): Promise<void> {
  try {
    const folder = dirname(path);
    const halves = (await readdir(folder)).filter((name) => isHalfOf(path, name));
    if (halves.length === 0) return;
    // By the clock of the disk, which may be another machine's.
    const { mtimeMs } = await stat(path);
    const time = mtimeMs - abandonedMs;
    await Promise.allSettled(halves.map((half) => removeIfOlder(join(folder, half), time)));
  } catch {
    // The file itself is written.
  }
}

async function removeIfOlder(path: string, time: number): Promise<void> {
  const { mtimeMs } = await stat(path);
  if (mtimeMs < time) await rm(path);
}

const ending = ".part";
const random = /^[0-9a-f]{12}$/;

function beginningOf(path: string): string {
  return `.${basename(path)}.`;
}

function isHalfOf(path: string, name: string): boolean {
  const beginning = beginningOf(path);
  if (!name.startsWith(beginning) || !name.endsWith(ending)) return false;
  return random.test(name.slice(beginning.length, -ending.length));
}

interface Encoding {
  readonly unit: "utf8" | "utf16le";
  /** The higher byte of each unit stands first. */
  readonly isSwapped: boolean;
  readonly isMarked: boolean;
}

/**
 * How a text is stored, as its first bytes tell: Windows saves UTF-16 or a mark in front unless it is told otherwise
 * (YAML 1.2.2, 5.2).
 */
function encodingOf(bytes: Uint8Array): Encoding {
  const [first = 0, second = 0, third] = bytes;
  if (first === 0xef && second === 0xbb && third === 0xbf)
    return { unit: "utf8", isSwapped: false, isMarked: true };
  const mark = (first << 8) + second;
  const isMarked = mark === 0xfffe || mark === 0xfeff;
  const isWide = isMarked || (bytes.length > 1 && (first === 0) !== (second === 0));
  const isSwapped = mark === 0xfeff || (isWide && first === 0);
  return { unit: isWide ? "utf16le" : "utf8", isSwapped, isMarked };
}

/** The text without its byte order mark. Throws where the bytes are no text. */
export function decodeText(bytes: Buffer): string {
  const { unit, isSwapped } = encodingOf(bytes);
  try {
    const ordered = isSwapped ? Buffer.from(bytes).swap16() : bytes;
    const text = new TextDecoder(unit === "utf8" ? "utf-8" : "utf-16le", { fatal: true }).decode(
      ordered,
    );
    if (!text.includes("\0")) return text;
  } catch {
    // The reason is the same for every text that cannot be decoded.
  }
  throw new Error("it is neither UTF-8 nor UTF-16: save it as UTF-8");
}

/** The text as the file was stored whose first bytes are given. */
export function encodeText(text: string, before: Uint8Array): string | Buffer {
  const { unit, isSwapped, isMarked } = encodingOf(before);
  const marked = isMarked ? `\ufeff${text}` : text;
  if (unit === "utf8") return marked;
  const bytes = Buffer.from(marked, unit);
  return isSwapped ? bytes.swap16() : bytes;
}
