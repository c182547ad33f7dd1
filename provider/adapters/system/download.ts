import { createHash } from "node:crypto";
import { createReadStream, createWriteStream, statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, isAbsolute } from "node:path";
import { Readable, Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { fetchThrough } from "./proxies";

/**
 * Where releases are downloaded from: what a setting names, an address or a folder of this machine, else the usual
 * place. Undefined for `none`, which forbids it.
 */
export function releasesAt(setting: string | undefined, usual: string): string | undefined {
  if (setting === "none") return undefined;
  if (setting === undefined || setting === "") return usual;
  return (isAbsolute(setting) ? pathToFileURL(setting).href : setting).replace(/\/+$/, "");
}

/** A published file, and the list that names its SHA-256. Both are URLs; `file:` is one too. */
export interface PublishedFile {
  readonly url: string;
  readonly checksums: string;
}

export interface DownloadLimits {
  /** A server that has not begun to answer by then counts as not reached. In milliseconds, as all of these. */
  readonly answerMs: number;
  /** A download that brings nothing for so long counts as cut off. */
  readonly silenceMs: number;
  /** Servers that were not reached before, which are not tried again. */
  readonly unreachable: Set<string>;
  /** Of the environment, where HTTPS_PROXY and NO_PROXY are looked for; none by default. */
  readonly variables?: Readonly<Record<string, string>>;
}

/**
 * Brings a published file, and keeps it only with the published SHA-256. One that was begun before goes on where it
 * ended. Throws an Error that says in words what came in between.
 */
export async function downloadChecked(
  { url, checksums }: PublishedFile,
  file: string,
  limits: DownloadLimits,
): Promise<void> {
  const name = basename(new URL(url).pathname);
  const wanted = publishedSha256(await downloadText(checksums, limits), name);
  if (!wanted) throw new Error(`${checksums} names no checksum of ${name}`);
  await downloadFile(url, file, limits);
  const actual = await fileSha256(file);
  if (actual === wanted) return;
  await rm(file);
  throw new Error(`${url} has the SHA-256 ${actual}, published is ${wanted}; the file was deleted`);
}

/** The text at an address. */
async function downloadText(url: string, limits: DownloadLimits): Promise<string> {
  const { response, silence } = await request(url, {}, limits);
  expectSuccess(url, response);
  try {
    return await response.text();
  } catch (error) {
    throw cutOff(url, error);
  } finally {
    silence.end();
  }
}

/** Brings a file; one that was begun before goes on where it ended. */
async function downloadFile(url: string, file: string, limits: DownloadLimits): Promise<void> {
  const begun = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  const headers: Record<string, string> = begun > 0 ? { range: `bytes=${begun}-` } : {};
  const { response, silence } = await request(url, headers, limits);
  try {
    // The server holds nothing beyond what is here: whether that is all of it, the checksum tells.
    if (response.status === 416) return;
    expectSuccess(url, response);
    await writeBody(url, { response, silence }, file);
  } catch (error) {
    if (!response.ok) await rm(file, { force: true });
    throw error;
  } finally {
    silence.end();
    await response.body?.cancel().catch(() => undefined);
  }
}

async function writeBody(url: string, { response, silence }: Answer, file: string): Promise<void> {
  if (!response.body) return;
  const listening = new Transform({
    transform(chunk, _encoding, next) {
      silence.restart();
      next(null, chunk);
    },
  });
  const isContinued = response.status === 206;
  const target = createWriteStream(file, { flags: isContinued ? "a" : "w" });
  try {
    await pipeline(Readable.fromWeb(response.body), listening, target);
  } catch (error) {
    throw cutOff(url, error);
  }
}

interface Answer {
  readonly response: Response;
  readonly silence: Silence;
}

async function request(
  url: string,
  headers: Record<string, string>,
  limits: DownloadLimits,
): Promise<Answer> {
  const { host, protocol } = new URL(url);
  if (limits.unreachable.has(host)) throw new Error(`${host} could not be reached before`);
  const silence = startSilence(limits);
  try {
    const response =
      protocol === "file:"
        ? responseOfFile(url)
        : await fetchThrough(new URL(url), { headers, signal: silence.signal }, limits.variables);
    silence.restart();
    return { response, silence };
  } catch (error) {
    silence.end();
    if (host !== "") limits.unreachable.add(host);
    throw new Error(`${url} cannot be reached: ${reasonOf(error)}`, { cause: error });
  }
}

/** Node's fetch knows no files. */
function responseOfFile(url: string): Response {
  const path = fileURLToPath(url);
  if (statSync(path, { throwIfNoEntry: false }) === undefined)
    return new Response(null, { status: 404, statusText: "no such file" });
  return new Response(Readable.toWeb(createReadStream(path)) as ReadableStream);
}

interface Silence {
  readonly signal: AbortSignal;
  readonly restart: () => void;
  readonly end: () => void;
}

// Gives up when nothing comes: at first after answerMs, once the server has answered after silenceMs.
function startSilence({ answerMs, silenceMs }: DownloadLimits): Silence {
  const controller = new AbortController();
  const giveUpAfter = (milliseconds: number) =>
    setTimeout(() => {
      controller.abort(new Error(`nothing came for ${milliseconds / 1000} s`));
    }, milliseconds);
  let timer = giveUpAfter(answerMs);
  return {
    signal: controller.signal,
    restart: () => {
      clearTimeout(timer);
      timer = giveUpAfter(silenceMs);
    },
    end: () => {
      clearTimeout(timer);
    },
  };
}

function expectSuccess(url: string, response: Response): void {
  if (!response.ok) throw new Error(`${url} answers ${response.status} ${response.statusText}`);
}

function cutOff(url: string, error: unknown): Error {
  return new Error(`${url} was cut off: ${reasonOf(error)}`, { cause: error });
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // fetch hides the reason that a person understands in the cause.
  return error.cause instanceof Error ? error.cause.message : error.message;
}

/** The SHA-256 of a file, in hexadecimal. */
async function fileSha256(file: string): Promise<string> {
  const hash = createHash("sha256");
  await pipeline(createReadStream(file), hash);
  return hash.digest("hex");
}

/** The SHA-256 that a published list (`<sum>  <name>` a line, or the sum of one file alone) gives for a file name. */
function publishedSha256(list: string, name: string): string | undefined {
  if (/^[0-9a-f]{64}$/i.test(list.trim())) return list.trim().toLowerCase();
  for (const line of list.split("\n")) {
    const [sum = "", listed] = line.trim().split(/\s+\*?/);
    if (listed === name && /^[0-9a-f]{64}$/i.test(sum)) return sum.toLowerCase();
  }
  return undefined;
}
