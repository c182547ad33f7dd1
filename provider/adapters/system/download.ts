import { createHash } from "node:crypto";
import { createReadStream, createWriteStream, statSync } from "node:fs";
import { rm } from "node:fs/promises";
import { basename, isAbsolute } from "node:path";
import { Readable, Transform } from "node:stream";
import { pipeline } from "node:stream/promises";
import { fileURLToPath, pathToFileURL } from "node:url";
import { fetchThrough } from "./proxies";

/** The base URL for releases: the setting (a URL or local directory), else the default. Undefined for `none`. */
export function releasesAt(setting: string | undefined, defaultUrl: string): string | undefined {
  if (setting === "none") return undefined;
  if (setting === undefined || setting === "") return defaultUrl;
  return (isAbsolute(setting) ? pathToFileURL(setting).href : setting).replace(/\/+$/, "");
}

/** URLs of a published file and of its SHA-256 checksum list. `file:` URLs are supported. */
export interface PublishedFile {
  readonly url: string;
  readonly checksums: string;
}

export interface DownloadLimits {
  /** Timeout for the response headers. A server that exceeds it counts as unreachable. */
  readonly responseTimeoutMs: number;
  /** A download that receives no data for this long counts as interrupted. */
  readonly idleTimeoutMs: number;
  /** Hosts that were unreachable earlier and are not tried again. */
  readonly unreachable: Set<string>;
  /** Environment variables, for HTTPS_PROXY and NO_PROXY. Empty by default. */
  readonly variables?: Readonly<Record<string, string>>;
}

/** Downloads a file, resuming a partial download, and deletes it unless its SHA-256 matches the published one. */
export async function downloadChecked(
  { url, checksums }: PublishedFile,
  file: string,
  limits: DownloadLimits,
): Promise<void> {
  const name = basename(new URL(url).pathname);
  const wanted = publishedSha256(await downloadText(checksums, limits), name);
  if (!wanted) throw new Error(`${checksums} lists no checksum for ${name}`);
  await downloadFile(url, file, limits);
  const hash = createHash("sha256");
  await pipeline(createReadStream(file), hash);
  const actual = hash.digest("hex");
  if (actual === wanted) return;
  await rm(file);
  throw new Error(
    `checksum mismatch for ${url}: SHA-256 is ${actual}, expected ${wanted}; the file was deleted`,
  );
}

async function downloadText(url: string, limits: DownloadLimits): Promise<string> {
  const { response, idleTimeout } = await request(url, {}, limits);
  try {
    expectSuccess(url, response);
    return await response.text().catch((error: unknown) => Promise.reject(interrupted(url, error)));
  } finally {
    idleTimeout.end();
  }
}

/** Resumes a partial download. */
async function downloadFile(url: string, file: string, limits: DownloadLimits): Promise<void> {
  const offset = statSync(file, { throwIfNoEntry: false })?.size ?? 0;
  const headers: Record<string, string> = offset > 0 ? { range: `bytes=${offset}-` } : {};
  const { response, idleTimeout } = await request(url, headers, limits);
  try {
    // The server has no further bytes. The checksum shows whether the file is complete.
    if (response.status === 416) return;
    expectSuccess(url, response);
    await writeBody(url, { response, idleTimeout }, file);
  } catch (error) {
    if (!response.ok) await rm(file, { force: true });
    throw error;
  } finally {
    idleTimeout.end();
    await response.body?.cancel().catch(() => undefined);
  }
}

async function writeBody(
  url: string,
  { response, idleTimeout }: Download,
  file: string,
): Promise<void> {
  if (!response.body) return;
  const listening = new Transform({
    transform(chunk, _encoding, next) {
      idleTimeout.restart();
      next(null, chunk);
    },
  });
  const isContinued = response.status === 206;
  const target = createWriteStream(file, { flags: isContinued ? "a" : "w" });
  try {
    await pipeline(Readable.fromWeb(response.body), listening, target);
  } catch (error) {
    throw interrupted(url, error);
  }
}

interface Download {
  readonly response: Response;
  readonly idleTimeout: ReturnType<typeof startIdleTimeout>;
}

async function request(
  url: string,
  headers: Record<string, string>,
  limits: DownloadLimits,
): Promise<Download> {
  const { host, protocol } = new URL(url);
  if (limits.unreachable.has(host))
    throw new Error(`${host} was unreachable on an earlier attempt`);
  const idleTimeout = startIdleTimeout(limits);
  try {
    const response =
      protocol === "file:"
        ? responseOfFile(url)
        : await fetchThrough(
            new URL(url),
            { headers, signal: idleTimeout.signal },
            limits.variables,
          );
    idleTimeout.restart();
    return { response, idleTimeout };
  } catch (error) {
    idleTimeout.end();
    if (host !== "") limits.unreachable.add(host);
    throw new Error(`${url} cannot be reached: ${reasonOf(error)}`, { cause: error });
  }
}

/** Node's fetch does not support `file:` URLs. */
function responseOfFile(url: string): Response {
  const path = fileURLToPath(url);
  if (statSync(path, { throwIfNoEntry: false }) === undefined)
    return new Response(null, { status: 404, statusText: "no such file" });
  return new Response(Readable.toWeb(createReadStream(path)) as ReadableStream);
}

// Aborts after responseTimeoutMs without a response, and then after idleTimeoutMs without data.
function startIdleTimeout({ responseTimeoutMs, idleTimeoutMs }: DownloadLimits) {
  const controller = new AbortController();
  const giveUpAfter = (milliseconds: number) =>
    setTimeout(() => {
      controller.abort(new Error(`no data received for ${milliseconds / 1000} s`));
    }, milliseconds);
  let timer = giveUpAfter(responseTimeoutMs);
  return {
    signal: controller.signal,
    restart: () => {
      clearTimeout(timer);
      timer = giveUpAfter(idleTimeoutMs);
    },
    end: () => {
      clearTimeout(timer);
    },
  };
}

function expectSuccess(url: string, response: Response): void {
  if (!response.ok)
    throw new Error(`${url} returned HTTP ${response.status} ${response.statusText}`);
}

function interrupted(url: string, error: unknown): Error {
  return new Error(`the download of ${url} was interrupted: ${reasonOf(error)}`, { cause: error });
}

function reasonOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // fetch puts the useful message in `cause`.
  return error.cause instanceof Error ? error.cause.message : error.message;
}

/** Finds a file's SHA-256 in a checksum list: lines of `<sum>  <name>`, or a single sum. */
function publishedSha256(list: string, name: string): string | undefined {
  if (/^[0-9a-f]{64}$/i.test(list.trim())) return list.trim().toLowerCase();
  for (const line of list.split("\n")) {
    const [sum = "", listed] = line.trim().split(/\s+\*?/);
    if (listed === name && /^[0-9a-f]{64}$/i.test(sum)) return sum.toLowerCase();
  }
  return undefined;
}
