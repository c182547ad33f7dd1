import { messageOf } from "../../errors/message-of";
import { redact } from "../../errors/redact";
import { PortError, type PortFailure } from "../../ports";

/** gRPC status codes by number, so that naming them does not load gRPC (grpc/grpc doc/statuscodes.md). */
export const grpcCode = {
  cancelled: 1,
  invalidArgument: 3,
  deadlineExceeded: 4,
  notFound: 5,
  alreadyExists: 6,
  permissionDenied: 7,
  failedPrecondition: 9,
  aborted: 10,
  unimplemented: 12,
  internal: 13,
  unavailable: 14,
  unauthenticated: 16,
} as const;

const kinds: Readonly<Record<number, PortFailure["kind"]>> = {
  [grpcCode.cancelled]: "unreachable",
  [grpcCode.deadlineExceeded]: "unreachable",
  [grpcCode.notFound]: "not-found",
  [grpcCode.alreadyExists]: "conflict",
  [grpcCode.permissionDenied]: "not-permitted",
  [grpcCode.aborted]: "conflict",
  [grpcCode.unimplemented]: "unsupported",
  [grpcCode.unavailable]: "unreachable",
  [grpcCode.unauthenticated]: "not-permitted",
};

/** The gRPC code of a failed call; undefined for other errors. */
export function codeOf(error: unknown): number | undefined {
  if (!(error instanceof Error) || !("code" in error)) return undefined;
  return typeof error.code === "number" ? error.code : undefined;
}

/** The reason for a failed call, without gRPC's prefix, timestamps and addresses. */
export function detailsOf(error: unknown): string {
  if (codeOf(error) === grpcCode.deadlineExceeded) return "request timed out";
  if (error instanceof Error && "details" in error && typeof error.details === "string") {
    return lastErrorIn(error.details) ?? dialErrorIn(error.details) ?? error.details;
  }
  return messageOf(error);
}

/** grpc-js wraps a connection error (load-balancer-pick-first.js) and adds a timestamp that makes each message unique. */
function lastErrorIn(details: string): string | undefined {
  const match =
    /^No connection established\. Last error: (.*?)(?: \(\d{4}-[^()]*\))?\. Resol/s.exec(details);
  return match?.[1];
}

/**
 * apid forwards grpc-go's wrapper around the error of its own connection to a node (google.golang.org/grpc
 * internal/transport, ConnectionError).
 */
function dialErrorIn(details: string): string | undefined {
  return /^connection error: desc = "transport: (?:Error while dialing: )?(.*)"$/s.exec(
    details,
  )?.[1];
}

/**
 * Whether the server or client certificate was rejected, which retrying cannot fix. gRPC reports this as Unavailable,
 * so only Node's TLS message identifies it.
 */
export function isCertificateFailure(details: string): boolean {
  return /certificate|altnames|ssl alert|tlsv1 alert/i.test(details);
}

/** A server can send a message of any length. */
const maxDetailsLength = 2_000;

/** `call` describes the request and its target node. */
export function toPortError(error: unknown, call: string): PortError {
  if (error instanceof PortError) return error;
  const code = codeOf(error);
  const kind = code === undefined ? "other" : (kinds[code] ?? "other");
  return new PortError(
    { kind, message: `${call}: ${redact(detailsOf(error)).slice(0, maxDetailsLength)}` },
    { cause: error },
  );
}

/** No endpoint is left, because all have answered that they are workers. */
export class OnlyWorkersError extends PortError {
  constructor(endpoints: readonly string[]) {
    const message = `every endpoint of the talosconfig is a worker (${endpoints.join(", ")})`;
    super({ kind: "unsupported", message });
  }
}
