import { messageOf } from "../../errors/message-of";
import { redact } from "../../errors/redact";
import { UpgradeError } from "../../errors/upgrade-error";
import { fieldsOf, textIn } from "../../model/fields";
import { singleLine } from "../../model/text";
import { PortError, type PortFailure, unlessPortError } from "../../ports";

/** Details of a failed request. Contains no headers and no request data. */
export interface ApiFailure {
  /** HTTP status, or undefined if there was no response. */
  readonly code: number | undefined;
  /** Kubernetes' Status.message, or the text of the failure. */
  readonly message: string;
  /** Kubernetes' Status.details.causes. */
  readonly causes: readonly { readonly reason: string; readonly message: string }[];
  /** The Retry-After header. */
  readonly retryAfterSeconds: number | undefined;
}

/** Limits on what is reported, because a server can send anything. */
const maxTextLength = 2_000;
const maxCauses = 5;

/** Parses an error from @kubernetes/client-node or from the connection. */
export function readFailure(error: unknown): ApiFailure {
  const code = fieldsOf(error)["code"];
  // An abort error has a numeric code that is not an HTTP status.
  if (typeof code !== "number" || isTimeout(error)) {
    const message = isTimeout(error) ? "request timed out" : messageOf(error);
    return { code: undefined, message, causes: [], retryAfterSeconds: undefined };
  }
  const status = parseStatus(fieldsOf(error)["body"]);
  const causes = fieldsOf(fieldsOf(status)["details"])["causes"];
  const retryAfter = fieldsOf(fieldsOf(error)["headers"])["retry-after"];
  return {
    code,
    message: redactedField(status, "message") ?? `HTTP status ${String(code)}`,
    causes: (Array.isArray(causes) ? causes.slice(0, maxCauses) : []).map((cause: unknown) => ({
      reason: redactedField(cause, "reason") ?? "",
      message: redactedField(cause, "message") ?? "",
    })),
    retryAfterSeconds: typeof retryAfter === "string" ? Number(retryAfter) || undefined : undefined,
  };
}

/** Redacts before truncating, because a truncated secret would not be recognized. */
function redactedField(value: unknown, name: string): string | undefined {
  const text = textIn(fieldsOf(value)[name]);
  return text === undefined ? undefined : singleLine(redact(text).slice(0, maxTextLength));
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

/** `call` describes the request. */
export function toPortError(error: unknown, call: string): PortError {
  if (error instanceof PortError) return error;
  // Not a request failure: the reloaded credentials are unreadable or belong to another cluster.
  if (error instanceof UpgradeError) throw error;
  if (isParseError(error)) {
    const message = `${call}: unexpected response, not from a Kubernetes API server`;
    return new PortError({ kind: "other", message }, { cause: error });
  }
  const failure = readFailure(error);
  const message = `${call}: ${failure.message}`;
  return new PortError({ kind: kindOf(failure), message }, { cause: error });
}

/** Errors from parsing a malformed response, whose messages could quote it. Node's own errors have a code. */
function isParseError(error: unknown): boolean {
  const types = [SyntaxError, TypeError, RangeError, URIError];
  return types.some((type) => error instanceof type && !("code" in error));
}

/** Runs a conversion of a response. Throws PortError if the response is malformed. */
export function convertResponse<T>(call: string, make: () => T): T {
  try {
    return make();
  } catch (error) {
    throw toPortError(error, call);
  }
}

function kindOf({ code, message }: ApiFailure): PortFailure["kind"] {
  if (code !== undefined) return kinds[code] ?? "other";
  return /certificate|altnames|ssl alert/i.test(message) ? "not-permitted" : "unreachable";
}

const kinds: Readonly<Record<number, PortFailure["kind"]>> = {
  401: "not-permitted",
  403: "not-permitted",
  404: "not-found",
  409: "conflict",
  429: "unreachable",
  502: "unreachable",
  503: "unreachable",
  504: "unreachable",
};

/**
 * Whether a read is worth retrying: the server is busy or restarting, or the connection was reset. Timeouts and
 * unreachable servers are not retried, because each attempt could take the full timeout.
 */
export function isTransient(error: unknown): boolean {
  const { code, message } = readFailure(error);
  if (code === undefined) return /ECONNRESET|EPIPE|socket hang up|Premature close/.test(message);
  return code === 429 || code >= 500;
}

/** Returns undefined if the object does not exist. Rethrows other errors. */
export function unlessAbsent<T>(read: Promise<T>): Promise<T | undefined> {
  return unlessPortError(read, "not-found");
}
