/** Refusals of the world, in the words of gRPC and Kubernetes, for the skins to translate. */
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
    this.name = "WorldError";
    this.code = code;
  }
}
