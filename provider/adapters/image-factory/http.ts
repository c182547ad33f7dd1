import { redact } from "../../errors/redact";
import { type Clock, PortError, type PortFailure } from "../../ports";
import { fetchThrough } from "../system/proxies";
import type { Finding } from "../../model/plan";
import type { Version } from "../../model/version";
import type { FactoryExtension, ImageFactory, ImageRegistry } from "../../ports/images";
import { requestLimiter } from "../../ports/requests";

export interface Question {
  readonly method: "GET" | "HEAD" | "POST" | "DELETE";
  readonly url: URL;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  /** Where it came from in the end, after redirections. */
  readonly url: URL;
  readonly text: string;
}

const defaultDeadlineMs = 20_000;
/** Waits before further attempts, in milliseconds. */
const waits: readonly number[] = [300, 1_000];
const longestWaitMs = 5_000;
const mostRedirections = 5;
/** The longest list, extensions of a version, is some 50 kB. */
const mostBytes = 4 * 1024 * 1024;

/**
 * Asks over HTTP, up to three times after 429 and 5xx, but only once where the host cannot be reached. Any status is
 * an answer. Throws PortError `unreachable`, and `other` for a redirection or an answer that is not acceptable.
 */
export async function ask(question: Question, options: WebOptions): Promise<Answer> {
  for (const wait of waits) {
    const answer = await follow(question, options);
    if (!isTransient(answer)) return answer;
    const asked = Number(answer.headers.get("retry-after") ?? 0) * 1000 || 0;
    await options.clock.sleep(Math.min(Math.max(wait, asked), longestWaitMs));
  }
  return follow(question, options);
}

function isTransient({ status }: Answer): boolean {
  return status === 429 || status >= 500;
}

async function follow(question: Question, options: WebOptions): Promise<Answer> {
  let current = question;
  for (let redirections = 0; redirections <= mostRedirections; redirections++) {
    const answer = await askOnce(current, options);
    const location = answer.headers.get("location");
    if (answer.status < 300 || answer.status >= 400 || location === null) return answer;
    current = redirected(current, location);
  }
  throw failure(question.url, "redirects too often");
}

/** Credentials are for the host that asked for them, and a body is sent nowhere else. */
function redirected(question: Question, location: string): Question {
  if (question.method === "POST") throw failure(question.url, "redirects what was posted");
  const url = resolveAddress(location, question.url);
  if (url === undefined) throw failure(question.url, "redirects to an invalid address");
  if (url.origin === question.url.origin) return { ...question, url };
  const headers = Object.entries(question.headers ?? {}).filter(
    ([name]) => name.toLowerCase() !== "authorization",
  );
  return { ...question, url, headers: Object.fromEntries(headers) };
}

async function askOnce(
  { method, url, headers, body }: Question,
  options: WebOptions,
): Promise<Answer> {
  if (!isAllowed(url, options)) throw failure(url, "would be asked over plain HTTP");
  try {
    const asked = {
      method,
      headers: { "user-agent": "pulumi-talos-upgrade", ...headers },
      redirect: "manual" as const,
      signal: AbortSignal.timeout(options.deadlineMs ?? defaultDeadlineMs),
      ...(body === undefined ? {} : { body }),
    };
    const response = await fetchThrough(url, asked, options.environment);
    return {
      status: response.status,
      headers: response.headers,
      url,
      text: await bodyOf(response, url),
    };
  } catch (error) {
    if (error instanceof PortError) throw error;
    throw unreachable(url.host, error);
  }
}

async function bodyOf({ body }: Response, url: URL): Promise<string> {
  if (body === null) return "";
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    bytes += chunk.length;
    if (bytes > mostBytes) throw failure(url, "answers more than 4 MiB");
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
}

function failure(url: URL, what: string): PortError {
  return new PortError({ kind: "other", message: `${url.host} ${what}` });
}

/** An answer that is none to the question, as PortError: `not-permitted` for 401 and 403, else `other`. */
export function statusError({ status, url, text }: Answer): PortError {
  return new PortError({
    kind: kindOf(status),
    message: `${url.host} answers ${status}${meaningOf(status)}${detailOf(text)}`,
  });
}

function kindOf(status: number): PortFailure["kind"] {
  if (status === 401 || status === 403) return "not-permitted";
  return status === 404 ? "not-found" : "other";
}

function meaningOf(status: number): string {
  if (status === 401) return ": it requires credentials, which this package does not have";
  if (status === 403) return ": it does not permit this";
  return status === 429 ? ": it gets too many requests" : "";
}

/** Factories answer with one plain line. Web pages and lists are no reason. */
function detailOf(text: string): string {
  const line = text.trim();
  return line === "" || /^[<[{]|\n/.test(line) ? "" : ` (${redact(line).slice(0, 200)})`;
}

const reasons: Readonly<Record<string, string>> = {
  ENOTFOUND: "its name does not resolve",
  EAI_AGAIN: "its name does not resolve at the moment",
  ECONNREFUSED: "it refuses connections",
  ECONNRESET: "it closes the connection",
  UND_ERR_SOCKET: "it closes the connection",
  EHOSTUNREACH: "there is no route to it",
  ENETUNREACH: "there is no route to it",
  ETIMEDOUT: "it does not answer in time",
  UND_ERR_CONNECT_TIMEOUT: "it does not answer in time",
  UND_ERR_HEADERS_TIMEOUT: "it does not answer in time",
  UND_ERR_BODY_TIMEOUT: "it does not answer in time",
};

const certificateCode =
  /^(?:CERT_|ERR_TLS_|ERR_SSL_|UNABLE_TO_|SELF_SIGNED|DEPTH_ZERO_SELF_SIGNED|HOSTNAME_MISMATCH|EPROTO)/;

/** What fetch threw, as PortError `unreachable` with the reason. */
export function unreachable(host: string, error: unknown): PortError {
  const message = `${host} cannot be reached: ${reasonOf(error)}`;
  return new PortError({ kind: "unreachable", message }, { cause: error });
}

function reasonOf(error: unknown): string {
  if (error instanceof Error && error.name === "TimeoutError") return "it does not answer in time";
  if (error instanceof Error && error.name === "ProxyError") return error.message;
  const code = codeOf(error);
  if (certificateCode.test(code)) {
    return `its certificate is not trusted (${code}); for your own authority set NODE_EXTRA_CA_CERTS`;
  }
  return reasons[code] ?? (code === "" ? "the connection fails" : `the connection fails (${code})`);
}

/** fetch hides the reason in the cause; several addresses give several. */
function codeOf(error: unknown): string {
  if (!(error instanceof Error)) return "";
  if ("code" in error && typeof error.code === "string") return error.code;
  if (error instanceof AggregateError) return codeOf(error.errors[0]);
  return codeOf(error.cause);
}

/** How factories and registries are asked. */
export interface WebOptions {
  readonly clock: Pick<Clock, "sleep">;
  /**
   * Longest time for one attempt, in milliseconds; 20000 by default. A factory builds an image on the first question
   * for it.
   */
  readonly deadlineMs?: number;
  /** Hosts, with their port where they have one, that are asked over plain HTTP. Loopback is always. */
  readonly insecure?: readonly string[];
  /**
   * Where the questions to a host go instead: to another host, or to an address such as `https://mirror.local:8443`.
   * Names in images stay as they are, as with containerd's mirrors.
   */
  readonly mirrors?: Readonly<Record<string, string>>;
  /** Variables of our own environment, where HTTPS_PROXY and NO_PROXY are looked for; none by default. */
  readonly environment?: Readonly<Record<string, string>>;
}

/** The address under which a host is asked: HTTPS, except loopback and what the options list. */
export function addressOf(host: string, options: Pick<WebOptions, "insecure" | "mirrors">): URL {
  const target = mirrorOf(host, options) ?? host;
  if (target.includes("://")) return new URL(target);
  return new URL(`${isPlain(target, options) ? "http" : "https"}://${target}`);
}

/** Undefined for a host that is asked itself. */
export function mirrorOf(
  host: string,
  { mirrors = {} }: Pick<WebOptions, "mirrors">,
): string | undefined {
  return Object.hasOwn(mirrors, host) ? mirrors[host] : undefined;
}

/** An address that may be relative to another; undefined where it is none. */
export function resolveAddress(text: string, base: URL): URL | undefined {
  return URL.canParse(text, base.href) ? new URL(text, base) : undefined;
}

/** Whether an address may be asked at all: plain HTTP only where it was agreed on. */
export function isAllowed(url: URL, options: Pick<WebOptions, "insecure">): boolean {
  return url.protocol === "https:" || (url.protocol === "http:" && isPlain(url.host, options));
}

function isPlain(host: string, { insecure = [] }: Pick<WebOptions, "insecure">): boolean {
  const name = host.replace(/:\d+$/, "");
  return name === "localhost" || name === "[::1]" || /^127(?:\.\d{1,3}){3}$/.test(name)
    ? true
    : insecure.includes(host);
}

/** The servers that are asked. */
export interface ImagePorts {
  readonly factory: ImageFactory;
  readonly registry: ImageRegistry;
}

/** What was answered, or why nothing was: a clause without full stop. */
export type Outcome<T> =
  | { readonly kind: "answer"; readonly value: T }
  | { readonly kind: "unknown"; readonly reason: string; readonly isUnreachable: boolean };

/** The Talos versions of one factory. */
export interface FactoryVersions {
  readonly listed: readonly Version[];
  readonly broken: readonly Version[];
}

/** The questions of one plan, each of which is asked once. */
export interface Questions {
  exists(image: string): Promise<Outcome<boolean>>;
  versions(factory: string): Promise<Outcome<FactoryVersions>>;
  /** Undefined where the factory does not know it. */
  schematic(factory: string, id: string): Promise<Outcome<string | undefined>>;
  extensions(factory: string, version: Version): Promise<Outcome<readonly FactoryExtension[]>>;
}

/** Questions under way at the same time. */
const mostAtOnce = 8;

export function questionsTo({ factory, registry }: ImagePorts): Questions {
  const asked = new Map<string, Promise<Outcome<unknown>>>();
  const inTurn = requestLimiter(mostAtOnce);
  const once = <T>(name: string, question: () => Promise<T>): Promise<Outcome<T>> => {
    const known = asked.get(name) as Promise<Outcome<T>> | undefined;
    const outcome = known ?? inTurn(() => outcomeOf(question));
    asked.set(name, outcome);
    return outcome;
  };
  // A factory that timed out is not waited for a second time.
  const unreachableHosts = new Map<string, Outcome<never>>();
  const ofFactory = async <T>(host: string, name: string, question: () => Promise<T>) => {
    const outcome = unreachableHosts.get(host) ?? (await once(`${host} ${name}`, question));
    if (outcome.kind === "unknown" && outcome.isUnreachable) unreachableHosts.set(host, outcome);
    return outcome;
  };
  return {
    exists: (image) => once(`image ${image}`, () => registry.exists(image)),
    versions: (host) => ofFactory(host, "versions", () => listVersions(factory, host)),
    schematic: (host, id) => ofFactory(host, `schematic ${id}`, () => factory.schematic(host, id)),
    extensions: (host, version) =>
      ofFactory(host, `extensions ${version}`, () => factory.extensions(host, version)),
  };
}

/**
 * A factory never lists a broken version (image-factory internal/artifacts/versions.go), so a failure of the second
 * request only loses the explanation. Lists that overlap come from a factory or proxy that ignores the query.
 */
async function listVersions(factory: ImageFactory, host: string): Promise<FactoryVersions> {
  const [listed, marked] = await Promise.all([
    factory.versions(host),
    outcomeOf(() => factory.brokenVersions(host)),
  ]);
  const broken = marked.kind === "answer" ? marked.value : [];
  return { listed, broken: broken.some((version) => listed.includes(version)) ? [] : broken };
}

async function outcomeOf<T>(question: () => Promise<T>): Promise<Outcome<T>> {
  try {
    return { kind: "answer", value: await question() };
  } catch (error) {
    if (!(error instanceof PortError)) throw error;
    const reason = error.message.replace(/\.$/, "");
    return { kind: "unknown", reason, isUnreachable: error.kind === "unreachable" };
  }
}

/** Findings, and what stayed unknown: what it was, and why. */
export interface Asked {
  readonly findings: readonly Finding[];
  readonly unknown: readonly { readonly what: string; readonly reason: string }[];
}
