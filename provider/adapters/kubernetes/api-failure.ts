import { redact } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { textIn } from "../../model/fields";
import { PortError, type PortFailure } from "../../ports";

/** What a failed request tells, without headers and without anything that the client put in. */
export interface ApiFailure {
  /** HTTP status; undefined where no answer came. */
  readonly code: number | undefined;
  /** Kubernetes' Status.message, or the text of the failure. */
  readonly message: string;
  /** Kubernetes' Status.details.causes. */
  readonly causes: readonly { readonly reason: string; readonly message: string }[];
  /** Seconds that the server asks to wait. */
  readonly retryAfterSeconds: number | undefined;
}

/** What is told of one failure, in characters of a text and in causes: a server may write anything. */
const longestText = 2_000;
const mostCauses = 5;

/** Reads an error of @kubernetes/client-node or of the connection below it. */
export function readFailure(error: unknown): ApiFailure {
  const code = fieldOf(error, "code");
  // An abort has a number of its own, which is no HTTP status.
  if (typeof code !== "number" || isTimeout(error)) return connectionFailure(error);
  const status = parseStatus(fieldOf(error, "body"));
  const causes = fieldOf(fieldOf(status, "details"), "causes");
  const retryAfter = fieldOf(fieldOf(error, "headers"), "retry-after");
  return {
    code,
    message: toldIn(status, "message") ?? `HTTP status ${String(code)}`,
    causes: (Array.isArray(causes) ? causes.slice(0, mostCauses) : []).map((cause: unknown) => ({
      reason: toldIn(cause, "reason") ?? "",
      message: toldIn(cause, "message") ?? "",
    })),
    retryAfterSeconds: typeof retryAfter === "string" ? Number(retryAfter) || undefined : undefined,
  };
}

/** Half a secret would not be known for one, so it is cut last. */
function toldIn(value: unknown, name: string): string | undefined {
  const text = textIn(fieldOf(value, name));
  return text === undefined ? undefined : redact(text).slice(0, longestText);
}

function connectionFailure(error: unknown): ApiFailure {
  const text = error instanceof Error ? error.message : String(error);
  return {
    code: undefined,
    message: isTimeout(error) ? "no answer in time" : text,
    causes: [],
    retryAfterSeconds: undefined,
  };
}

function isTimeout(error: unknown): boolean {
  return error instanceof Error && /^(?:Abort|Timeout)Error$/.test(error.name);
}

function parseStatus(body: unknown): unknown {
  if (typeof body !== "string") return body;
  try {
    return JSON.parse(body);
  } catch {
    return { message: redact(body.trim()).slice(0, 300) };
  }
}

/** The port's failure; `call` says what was asked. */
export function toPortError(error: unknown, call: string): PortError {
  if (error instanceof PortError) return error;
  // No failure of the call: credentials that were read again and lead to another cluster, or cannot be read.
  if (error instanceof UpgradeError) throw error;
  if (isMisread(error)) {
    const message = `${call}: the answer is not that of a Kubernetes API server`;
    return new PortError({ kind: "other", message }, { cause: error });
  }
  const failure = readFailure(error);
  const message = `${call}: ${failure.message}`;
  return new PortError({ kind: kindOf(failure), message }, { cause: error });
}

/** What reading an answer of another shape throws. Its text would quote the answer. Node's own errors have a code. */
function isMisread(error: unknown): boolean {
  const isOfReading =
    error instanceof SyntaxError ||
    error instanceof TypeError ||
    error instanceof RangeError ||
    error instanceof URIError;
  return isOfReading && !("code" in error);
}

/** What is made of an answer. Throws PortError where it is none; `call` says what was asked. */
export function madeOf<T>(call: string, make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw toPortError(error, call);
  }
}

function kindOf({ code, message }: ApiFailure): PortFailure["kind"] {
  switch (code) {
    case undefined:
      return /certificate|altnames|ssl alert/i.test(message) ? "not-permitted" : "unreachable";
    case 401:
    case 403:
      return "not-permitted";
    case 404:
      return "not-found";
    case 409:
      return "conflict";
    case 429:
    case 502:
    case 503:
    case 504:
      return "unreachable";
    default:
      return "other";
  }
}

/**
 * True where the same read may succeed a moment later: the server is busy or restarting, or the connection broke. A
 * server that is not there at all, or that gives no answer in time, is not asked again: it costs the whole time-out.
 */
export function isTransient(error: unknown): boolean {
  const { code, message } = readFailure(error);
  if (code === undefined) return /ECONNRESET|EPIPE|socket hang up|Premature close/.test(message);
  return code === 429 || code >= 500;
}

function fieldOf(value: unknown, name: string): unknown {
  return typeof value === "object" && value !== null && name in value
    ? (value as Readonly<Record<string, unknown>>)[name]
    : undefined;
}

/** What is read; undefined where it does not exist. Other failures stay failures. */
export async function unlessAbsent<T>(read: Promise<T>): Promise<T | undefined> {
  try {
    return await read;
  } catch (error) {
    if (error instanceof PortError && error.kind === "not-found") return undefined;
    throw error;
  }
}
