/** Error codes in gRPC and Kubernetes terms, which the API servers translate into their own statuses. */
export type SimulatedErrorCode =
  | "unavailable"
  | "failed-precondition"
  | "invalid-argument"
  | "not-found"
  | "already-exists"
  | "conflict"
  | "too-many-requests"
  | "unimplemented"
  | "permission-denied"
  | "internal"
  | "unknown";

export class ClusterError extends Error {
  declare readonly code: SimulatedErrorCode;

  constructor(code: SimulatedErrorCode, message: string) {
    super(message);
    this.name = "ClusterError";
    this.code = code;
  }
}
