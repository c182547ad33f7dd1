import { create, type DescService } from "@bufbuild/protobuf";
import {
  type handleBidiStreamingCall,
  type handleClientStreamingCall,
  type handleServerStreamingCall,
  type handleUnaryCall,
  type sendUnaryData,
  type ServerReadableStream,
  type ServerUnaryCall,
  type ServerWritableStream,
  status,
  type UntypedServiceImplementation,
} from "@grpc/grpc-js";
import * as semver from "semver";
import { MetadataSchema } from "../../proto/generated/common_pb";
import { definitionOf } from "../../proto/grpc";
import { atNode, type Caller, callerReader, type ReadCaller } from "./at-node";
import {
  type Decode,
  type Endpoint,
  errorFrame,
  errorResponse,
  type NodeMethods,
  type Routed,
  StatusError,
  type StreamMethod,
  toStatusError,
  type UnaryMethod,
} from "./node-call";

export interface RoutedCall {
  /** gRPC path, such as `/machine.MachineService/Version`. */
  readonly path: string;
  /** Values of the metadata keys. A repeated key may arrive as one comma-separated string. */
  readonly node: readonly string[];
  readonly nodes: readonly string[];
  /** Talos version of the endpoint's own node, whose apid routes. */
  readonly endpointVersion: string;
}

/** Where a call goes, read from its gRPC metadata. */
type Targets =
  | { readonly kind: "endpoint" }
  | { readonly kind: "one"; readonly target: string }
  | { readonly kind: "many"; readonly targets: readonly string[] };

/**
 * Routes as apid's director (v1.12.0 and v1.13.0 internal/app/apid/pkg/director/director.go): up to 1.12 all but COSI
 * fans out, from 1.13 on only the services that are listed there.
 *
 * @throws StatusError InvalidArgument for a call that cannot fan out, or for several values of `node`.
 */
export function routeOf(call: RoutedCall): Targets {
  const node = separate(call.node);
  if (node.length > 1) {
    throw new StatusError(status.INVALID_ARGUMENT, "node metadata must be single-valued");
  }
  const nodes = separate(call.nodes);
  if (nodes.length > 0) {
    refuseFanOut(call);
    return { kind: "many", targets: nodes };
  }
  const [target] = node;
  return target === undefined ? { kind: "endpoint" } : { kind: "one", target };
}

function separate(values: readonly string[]): string[] {
  return values.flatMap((value) => value.split(",").map((part) => part.trim()));
}

const fansOut = [
  "/machine.MachineService/",
  "/cluster.ClusterService/",
  "/inspect.InspectService/",
  "/storage.StorageService/",
  "/time.TimeService/",
];

function refuseFanOut({ path, endpointVersion }: RoutedCall): void {
  if (semver.lt(endpointVersion, "1.13.0-0")) {
    if (!path.startsWith("/cosi.")) return;
    throw new StatusError(
      status.INVALID_ARGUMENT,
      "one-2-many proxying is not supported for COSI methods",
    );
  }
  if (fansOut.some((service) => path.startsWith(service))) return;
  throw new StatusError(
    status.INVALID_ARGUMENT,
    `one-2-many proxying is not supported for method ${path}`,
  );
}

// The descriptors define the request and response types, but this wrapper serves all methods.
type AnyUnary = UnaryMethod<unknown, unknown>;

type AnyStream = StreamMethod<unknown, object>;

/** Serves a service at an endpoint, routed to the nodes that the metadata of each call names. */
export function serveService<Service extends DescService>(
  service: Service,
  methods: NodeMethods<Service>,
  endpoint: Endpoint,
): UntypedServiceImplementation {
  const readCaller = callerReader();
  const entries = Object.entries(definitionOf(service)).map(([name, { path, ...method }]) => {
    const route = {
      path,
      endpoint,
      readCaller,
      decode: method.responseDeserialize as Decode<object>,
    };
    const ours: unknown = methods[name as keyof typeof methods];
    return [name, serverOf(method)({ ...route, method: ours as AnyUnary & AnyStream })];
  });
  return Object.fromEntries(entries) as UntypedServiceImplementation;
}

function serverOf({
  requestStream,
  responseStream,
}: {
  requestStream: boolean;
  responseStream: boolean;
}) {
  if (responseStream) return requestStream ? serveDuplex : serveStream;
  return requestStream ? serveUpload : serveUnary;
}

/** A routed method, with the function that identifies its callers. */
interface Served<Method, Response> extends Routed<Method, Response> {
  readonly readCaller: ReadCaller;
}

function serveStream(
  routed: Served<AnyStream, object>,
): handleServerStreamingCall<unknown, object> {
  return (call) => {
    const respond = async (): Promise<void> => {
      const targets = targetsOf(call, routed);
      const caller = routed.readCaller(call);
      const send = (frame: object): void => {
        if (!call.destroyed && !call.writableEnded) call.write(frame);
      };
      await (targets.kind === "many"
        ? streamFromMany(routed, { caller, request: call.request, targets: targets.targets, send })
        : streamFromOne(routed, { caller, request: call.request, target: targets, send }));
    };
    respond().then(
      () => {
        call.end();
      },
      (error: unknown) => {
        const { code, message } = toStatusError(error);
        call.emit("error", { code, details: message });
      },
    );
  };
}

/** Responds to the first request, and discards the others. */
function serveDuplex(routed: Served<AnyStream, object>): handleBidiStreamingCall<unknown, object> {
  return (call) => {
    call.once("data", (request: unknown) => {
      serveStream(routed)(Object.assign(call, { request }));
    });
  };
}

type AnyCall =
  | ServerUnaryCall<unknown, unknown>
  | ServerReadableStream<unknown, unknown>
  | ServerWritableStream<unknown, object>;

function targetsOf(call: AnyCall, { path, endpoint }: Routed<unknown, unknown>): Targets {
  if (!endpoint.node.isUp) throw new StatusError(status.UNAVAILABLE, "endpoint is down");
  return routeOf({
    path,
    node: call.metadata.get("node").map(String),
    nodes: call.metadata.get("nodes").map(String),
    endpointVersion: endpoint.node.running.talosVersion,
  });
}

/** apid forwards frames as they arrive. Here the node receives them all at the end of the stream. */
function serveUpload(
  routed: Served<AnyUnary, unknown>,
): handleClientStreamingCall<unknown, unknown> {
  return (call, callback) => {
    const frames = async (): Promise<unknown[]> => {
      const received: unknown[] = [];
      for await (const frame of call) received.push(frame);
      return received;
    };
    reply(callUnary(routed, call, frames), callback);
  };
}

function reply(pending: Promise<unknown>, callback: sendUnaryData<unknown>): void {
  pending.then(
    (response) => {
      callback(null, response);
    },
    (error: unknown) => {
      const { code, message } = toStatusError(error);
      callback({ code, details: message });
    },
  );
}

async function callUnary(
  routed: Served<AnyUnary, unknown>,
  call: AnyCall,
  requestOf: () => unknown,
): Promise<unknown> {
  const targets = targetsOf(call, routed);
  const caller = routed.readCaller(call);
  const request = await requestOf();
  return targets.kind === "many"
    ? unaryFromMany(routed, { caller, request, targets: targets.targets })
    : unaryFromOne(routed, { caller, request, target: targets });
}

function serveUnary(routed: Served<AnyUnary, unknown>): handleUnaryCall<unknown, unknown> {
  return (call, callback) => {
    reply(
      callUnary(routed, call, () => call.request),
      callback,
    );
  };
}

type Send = (frame: object) => void;

/** Passes the frames of one node through unchanged. */
export async function streamFromOne(
  { method, ...route }: Routed<AnyStream, object>,
  incoming: { caller: Caller; request: unknown; target: Targets; send: Send },
): Promise<void> {
  const target = incoming.target.kind === "one" ? incoming.target.target : undefined;
  await atNode({ ...route, caller: incoming.caller, target }, (call) =>
    method(call, incoming.request, incoming.send),
  );
}

/** Merges the streams of several nodes; a failure is one frame (grpc-proxy v0.5.2 proxy/handler_one2many.go). */
export async function streamFromMany(
  { method, ...route }: Routed<AnyStream, object>,
  incoming: { caller: Caller; request: unknown; targets: readonly string[]; send: Send },
): Promise<void> {
  const callNode = async (target: string): Promise<void> => {
    const metadata = create(MetadataSchema, { hostname: target });
    try {
      await atNode({ ...route, caller: incoming.caller, target }, (call) =>
        method(call, incoming.request, (frame) => {
          incoming.send({ ...frame, metadata });
        }),
      );
    } catch (error) {
      incoming.send(errorFrame(route.decode, target, error));
    }
  };
  await Promise.all(incoming.targets.map(callNode));
}

/** Passes the response of one node through unchanged. */
export async function unaryFromOne(
  { method, ...route }: Routed<AnyUnary, unknown>,
  incoming: { caller: Caller; request: unknown; target: Targets },
): Promise<unknown> {
  const target = incoming.target.kind === "one" ? incoming.target.target : undefined;
  return atNode({ ...route, caller: incoming.caller, target }, (call) =>
    method(call, incoming.request),
  );
}

/**
 * Calls every node and merges the responses, each labelled with its target as given. A node that fails contributes a
 * message with nothing but its error (v1.13.0 internal/app/apid/pkg/backend/apid.go AppendInfo, BuildError).
 */
export async function unaryFromMany(
  { method, ...route }: Routed<AnyUnary, unknown>,
  incoming: { caller: Caller; request: unknown; targets: readonly string[] },
): Promise<{ messages: object[] }> {
  const messages: object[] = [];
  const callNode = async (target: string): Promise<void> => {
    const metadata = create(MetadataSchema, { hostname: target });
    try {
      const response = await atNode({ ...route, caller: incoming.caller, target }, (call) =>
        method(call, incoming.request),
      );
      messages.push(...messagesOf(response).map((message) => ({ ...message, metadata })));
    } catch (error) {
      messages.push(...messagesOf(errorResponse(route.decode, target, error)));
    }
  };
  await Promise.all(incoming.targets.map(callNode));
  return { messages };
}

/** The repeated field 1 that every response of a service which fans out consists of. */
function messagesOf(response: unknown): object[] {
  return (response as { messages: object[] }).messages;
}
