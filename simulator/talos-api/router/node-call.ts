import {
  create,
  type DescMethod,
  type DescMethodBiDiStreaming,
  type DescMethodClientStreaming,
  type DescMethodServerStreaming,
  type DescService,
  type MessageInitShape,
  type MessageShape,
} from "@bufbuild/protobuf";
import { status } from "@grpc/grpc-js";
import * as semver from "semver";
import { messageOf } from "../../../provider/errors/message-of";
import {
  type ImagePull,
  ImagePullResponseSchema,
  ImagePullSchema,
} from "../../proto/generated/machine_pb";
import { encode } from "../../proto/grpc";
import type { SimulatedClock } from "../../cluster/clocks";
import type { Operations } from "../../cluster/operations";
import type { SimulatedCluster, SimulatedEtcd, SimulatedNode } from "../../cluster/types";
import { ClusterError, type SimulatedErrorCode } from "../../cluster/cluster-error";

/** Cached, because there are few versions and every resource read of several hundred nodes compares them. */
const cache = new Map<string, boolean>();

/** Whether a node runs this Talos version or a newer one; its pre-releases count as the release. */
export function runsSince(node: SimulatedNode, version: string): boolean {
  const { talosVersion } = node.running;
  const key = `${talosVersion} ${version}`;
  const known = cache.get(key);
  if (known !== undefined) return known;
  const result = semver.gte(talosVersion, `${version}-0`);
  cache.set(key, result);
  return result;
}

/**
 * Rejects a service that the node's Talos version does not have yet.
 *
 * @throws StatusError Unimplemented with the text of Go's gRPC server.
 */
export function refuseBefore(node: SimulatedNode, version: string, service: string): void {
  if (runsSince(node, version)) return;
  throw new StatusError(status.UNIMPLEMENTED, `unknown service ${service}`);
}

/** The dependencies of the Talos API methods. */
export interface TalosApiSetting {
  readonly sim: SimulatedCluster;
  readonly operations: Operations;
  /** Workers listen too. Off by default. */
  readonly hasWorkerEndpoints?: boolean | undefined;
  /** The kubeconfig that Talos hands out. */
  readonly kubeconfig: () => string;
  /** Whether a Kubernetes API server is available. */
  readonly isKubernetesUp: () => boolean;
  /** Real time, for client deadlines. */
  readonly realClock: SimulatedClock;
  /** Converts simulated milliseconds to a date. */
  readonly calendar: (simulatedTime: number) => Date;
  /**
   * The etcd state as seen by this node's member. Rejects with ClusterError `unavailable`. Defaults to `sim.etcd`.
   */
  readonly seeEtcd?: (node: SimulatedNode) => Promise<SimulatedEtcd>;
}

/** One call at one node. */
export interface NodeCall extends TalosApiSetting {
  readonly node: SimulatedNode;
  readonly roles: readonly string[];
  /** Aborts when the client disconnects or the node goes down. */
  readonly signal: AbortSignal;
}

export type UnaryMethod<Request, Response> = (
  call: NodeCall,
  request: Request,
) => Response | Promise<Response>;

/** Resolves when the stream is complete. */
export type StreamMethod<Request, Frame> = (
  call: NodeCall,
  request: Request,
  send: (frame: Frame) => void,
) => Promise<void>;

/** Responds after the client's stream has ended. */
type UploadMethod<Frame, Response> = UnaryMethod<readonly Frame[], Response>;

/** A method that streams in both directions gets only the first request. */
type NodeMethod<Method extends DescMethod> = Method extends
  DescMethodServerStreaming | DescMethodBiDiStreaming
  ? StreamMethod<MessageShape<Method["input"]>, MessageInitShape<Method["output"]>>
  : Method extends DescMethodClientStreaming
    ? UploadMethod<MessageShape<Method["input"]>, MessageInitShape<Method["output"]>>
    : UnaryMethod<MessageShape<Method["input"]>, MessageInitShape<Method["output"]>>;

/** The methods of a service, each as a function of one node's call. */
export type NodeMethods<Service extends DescService> = {
  readonly [Name in keyof Service["method"]]: NodeMethod<Service["method"][Name]>;
};

/** An error with a gRPC status code. */
export class StatusError extends Error {
  declare readonly code: status;

  constructor(code: status, message: string) {
    super(message);
    this.name = "StatusError";
    this.code = code;
  }

  /** As Go's gRPC prints it, the form in which apid puts it into error metadata. */
  get goText(): string {
    return `rpc error: code = ${goName(this.code)} desc = ${this.message}`;
  }
}

/** `PERMISSION_DENIED` becomes `PermissionDenied`. */
function goName(code: status): string {
  return status[code]

    .split("_")
    .map((word) => word.charAt(0) + word.slice(1).toLowerCase())
    .join("");
}

const codes: Record<SimulatedErrorCode, status> = {
  unavailable: status.UNAVAILABLE,
  "failed-precondition": status.FAILED_PRECONDITION,
  "invalid-argument": status.INVALID_ARGUMENT,
  "not-found": status.NOT_FOUND,
  "already-exists": status.ALREADY_EXISTS,
  conflict: status.ABORTED,
  "too-many-requests": status.RESOURCE_EXHAUSTED,
  unimplemented: status.UNIMPLEMENTED,
  "permission-denied": status.PERMISSION_DENIED,
  internal: status.INTERNAL,
  unknown: status.UNKNOWN,
};

/** Converts any thrown value to a StatusError. Unknown errors become Internal. */
export function toStatusError(error: unknown): StatusError {
  if (error instanceof StatusError) return error;
  if (error instanceof ClusterError) return new StatusError(codes[error.code], error.message);
  return new StatusError(status.INTERNAL, messageOf(error));
}

/** Decodes the bytes of a response or frame into its message. */
export type Decode<Message> = (bytes: Buffer) => Message;

/**
 * The response that carries only a node's failure. Every response is a list of messages whose field 1 is the metadata
 * (v1.13.0 internal/app/apid/pkg/backend/apid.go BuildError).
 */
export function errorResponse<Response>(
  decode: Decode<Response>,
  target: string,
  error: unknown,
): Response {
  return decode(encode(ImagePullResponseSchema, { messages: [failure(target, error)] }));
}

function failure(target: string, error: unknown): ImagePull {
  const statusError = toStatusError(error);
  const status = { code: statusError.code, message: statusError.message };
  return create(ImagePullSchema, {
    metadata: { hostname: target, error: statusError.goText, status },
  });
}

/** The frame of a stream that carries nothing but a node's failure. */
export function errorFrame<Frame>(decode: Decode<Frame>, target: string, error: unknown): Frame {
  return decode(encode(ImagePullSchema, failure(target, error)));
}

/** An endpoint: the node whose apid listens there, and what its methods need. */
export interface Endpoint {
  readonly node: SimulatedNode;
  readonly setting: TalosApiSetting;
}

/** A method as served by an endpoint, with what is needed to route it. */
export interface Routed<Method, Response> {
  readonly path: string;
  readonly decode: Decode<Response>;
  readonly method: Method;
  readonly endpoint: Endpoint;
}
