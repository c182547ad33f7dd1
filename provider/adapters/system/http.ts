import type { IncomingHttpHeaders, IncomingMessage } from "node:http";
import { redact } from "../../errors/redact";
import { type Clock, PortError, type PortFailure } from "../../ports";
import { requestThrough } from "./proxies";
import { backOff } from "../../ports/back-off";

export interface WebRequest {
  readonly method: "GET" | "HEAD" | "POST" | "DELETE";
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface WebResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The final URL, after redirects. */
  readonly url: URL;
  readonly text: string;
}

const defaultHeaders = {
  "user-agent": "pulumi-talos-upgrade",
  accept: "*/*",
  "accept-encoding": "identity",
};
const defaultDeadlineMs = 20_000;
/** Delays between attempts, in milliseconds. */
const retryDelaysMs: readonly number[] = [300, 1_000];
const maxRedirects = 5;
/** The largest response, a version's list of extensions, is about 50 kB. */
const maxBytes = 4 * 1024 * 1024;

/**
 * Sends an HTTP request and returns the response, whatever its status. Makes up to three attempts on 429 and 5xx, but
 * only one if the host is unreachable. Throws PortError `unreachable`, or `other` for a bad redirect or response.
 */
export async function sendRequest(request: WebRequest, options: WebOptions): Promise<WebResponse> {
  const wait = backOff(options.clock, retryDelaysMs);
  for (;;) {
    const response = await follow(request, options);
    const retryAfterSeconds = Number(response.headers["retry-after"]) || 0;
    if (!isTransient(response) || !(await wait(retryAfterSeconds))) return response;
  }
}

function isTransient({ status }: WebResponse): boolean {
  return status === 429 || status >= 500;
}

async function follow(request: WebRequest, options: WebOptions): Promise<WebResponse> {
  let current = request;
  for (let redirects = 0; redirects <= maxRedirects; redirects++) {
    const response = await sendOnce(current, options);
    const { location } = response.headers;
    if (response.status < 300 || response.status >= 400 || location === undefined) return response;
    current = redirected(current, location);
  }
  throw failure(request.url, "redirected too many times");
}

/** Any header but Accept may be a credential, so no other goes to another origin. A POST is never redirected. */
function redirected(request: WebRequest, location: string): WebRequest {
  if (request.method === "POST") throw failure(request.url, "redirected a POST request");
  const url = resolveAddress(location, request.url);
  if (url === undefined) throw failure(request.url, "redirected to an invalid URL");
  if (url.origin === request.url.origin) return { ...request, url };
  const headers = Object.entries(request.headers ?? {}).filter(
    ([name]) => name.toLowerCase() === "accept",
  );
  return { ...request, url, headers: Object.fromEntries(headers) };
}

/** Not with `fetch`: its first use loads a second HTTP client, which would add a tenth to the cost of a preview. */
async function sendOnce(
  { method, url, headers, body }: WebRequest,
  options: WebOptions,
): Promise<WebResponse> {
  if (!isAllowed(url, options)) throw failure(url, "cannot be contacted over plain HTTP");
  const signal = AbortSignal.timeout(options.deadlineMs ?? defaultDeadlineMs);
  try {
    const init = { method, headers: { ...defaultHeaders, ...headers }, body, signal };
    const response = await (options.transport ?? requestThrough)(url, init, options.environment);
    return {
      status: response.statusCode ?? 0,
      headers: response.headers,
      url,
      text: await bodyOf(response, url),
    };
  } catch (error) {
    if (error instanceof PortError) throw error;
    // A timeout while reading the body surfaces as a closed connection.
    throw unreachable(url.host, signal.aborted ? signal.reason : error);
  }
}

async function bodyOf(response: IncomingMessage, url: URL): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw failure(url, "returned more than 4 MiB");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}

function failure(url: URL, what: string): PortError {
  return new PortError({ kind: "other", message: `${url.host} ${what}` });
}

/** Converts an unexpected status to PortError: `not-permitted` for 401 and 403, `not-found` for 404, else `other`. */
export function statusError({ status, url, text }: WebResponse): PortError {
  return new PortError({
    kind: kindOf(status),
    message: `${url.host} returned HTTP ${status}${meaningOf(status)}${detailOf(text)}`,
  });
}

function kindOf(status: number): PortFailure["kind"] {
  if (status === 401 || status === 403) return "not-permitted";
  return status === 404 ? "not-found" : "other";
}

function meaningOf(status: number): string {
  if (status === 401) return ": authentication is required, and this package has no credentials";
  if (status === 403) return ": access denied";
  return status === 429 ? ": too many requests" : "";
}

/** Factories return errors as one plain line. HTML and JSON bodies are not quoted. */
function detailOf(text: string): string {
  const line = text.trim();
  return line === "" || /^[<[{]|\n/.test(line) ? "" : ` (${redact(line).slice(0, 200)})`;
}

const reasons: Readonly<Record<string, string>> = {
  ENOTFOUND: "DNS lookup failed",
  EAI_AGAIN: "DNS lookup failed temporarily",
  ECONNREFUSED: "connection refused",
  ECONNRESET: "connection closed by the server",
  EHOSTUNREACH: "no route to host",
  ENETUNREACH: "no route to host",
  ETIMEDOUT: "request timed out",
};

const certificateCode =
  /^(?:CERT_|ERR_TLS_|ERR_SSL_|UNABLE_TO_|SELF_SIGNED|DEPTH_ZERO_SELF_SIGNED|HOSTNAME_MISMATCH|EPROTO)/;

/** Converts a connection error to PortError `unreachable`. */
export function unreachable(host: string, error: unknown): PortError {
  const message = `${host} cannot be reached: ${reasonOf(error)}`;
  return new PortError({ kind: "unreachable", message }, { cause: error });
}

function reasonOf(error: unknown): string {
  if (error instanceof Error && error.name === "TimeoutError") return "request timed out";
  if (error instanceof Error && error.name === "ProxyError") return error.message;
  const code = codeOf(error);
  if (certificateCode.test(code)) {
    return `its certificate is not trusted (${code}); to trust a private CA, set NODE_EXTRA_CA_CERTS`;
  }
  return reasons[code] ?? (code === "" ? "connection failed" : `connection failed (${code})`);
}

/** Node throws an AggregateError if the host has several addresses. */
function codeOf(error: unknown): string {
  if (!(error instanceof Error)) return "";
  if ("code" in error && typeof error.code === "string") return error.code;
  if (error instanceof AggregateError) return codeOf(error.errors[0]);
  return codeOf(error.cause);
}

/** Options for requests to factories and registries. */
export interface WebOptions {
  readonly clock: Pick<Clock, "sleep">;
  /** Timeout of one attempt in milliseconds, 20000 by default. A factory builds an image on its first request. */
  readonly deadlineMs?: number;
  /** Hosts (with port, if any) to contact over plain HTTP. Loopback addresses always are. */
  readonly insecure?: readonly string[];
  /**
   * Maps a host to a mirror: another host, or a URL such as `https://mirror.local:8443`. Image names do not change,
   * as with containerd's mirrors.
   */
  readonly mirrors?: Readonly<Record<string, string>>;
  /** Environment variables, for HTTPS_PROXY and NO_PROXY. Empty by default. */
  readonly environment?: Readonly<Record<string, string>>;
  /** Sends one request. Uses the network by default. */
  readonly transport?: typeof requestThrough;
}

/** The base URL of a host. Uses HTTPS except for loopback and `insecure` hosts. */
export function addressOf(host: string, options: Pick<WebOptions, "insecure" | "mirrors">): URL {
  const target = mirrorOf(host, options) ?? host;
  if (target.includes("://")) return new URL(target);
  return new URL(`${isPlain(target, options) ? "http" : "https"}://${target}`);
}

export function mirrorOf(
  host: string,
  { mirrors = {} }: Pick<WebOptions, "mirrors">,
): string | undefined {
  return Object.hasOwn(mirrors, host) ? mirrors[host] : undefined;
}

/** Resolves a possibly relative URL. Returns undefined if it is invalid. */
export function resolveAddress(text: string, base: URL): URL | undefined {
  return URL.canParse(text, base.href) ? new URL(text, base) : undefined;
}

/** Plain HTTP is allowed only for loopback and `insecure` hosts. */
export function isAllowed(url: URL, options: Pick<WebOptions, "insecure">): boolean {
  return url.protocol === "https:" || (url.protocol === "http:" && isPlain(url.host, options));
}

function isPlain(host: string, { insecure = [] }: Pick<WebOptions, "insecure">): boolean {
  const name = host.replace(/:\d+$/, "");
  return /^(?:localhost|\[::1\]|127(?:\.\d{1,3}){3})$/.test(name) || insecure.includes(host);
}
