import { buffer } from "node:stream/consumers";
import { gunzipSync } from "node:zlib";
import {
  type CallOptions,
  type Client,
  InterceptingCall,
  type Interceptor,
  Metadata,
  status,
  type StatusObject,
} from "@grpc/grpc-js";
import { extract } from "tar-stream";
import { PortError, timeOfDay, isPortError } from "../../ports";
import { renewable, type RequestLimiter, unlimited } from "../../ports/requests";
import {
  type Connection,
  type ConnectionOptions,
  openConnections,
  WorkerEndpointError,
} from "./connections";
import type { ResourceKind } from "./facts";
import * as messages from "./messages";
import { toPortError, codeOf, detailsOf, grpcCode } from "./port-error";
import type { Endpoint, TalosAccess } from "./talosconfig";
import { decode, encode, type Fields, type Message, type Request } from "./wire-format";
import { runInstaller } from "./run-installer";
import type { InstallOptions, InstallResult } from "../../ports/installer";

export interface TalosClientOptions extends ConnectionOptions {
  /** Timeout of one call, 10000 by default. */
  readonly callTimeoutMs?: number;
  /** Limits concurrency. A call's deadlines start when it leaves the queue. Unlimited by default. */
  readonly limiter?: RequestLimiter;
  /** Reloads the talosconfig, for a run that outlives its credentials. */
  readonly renew?: (() => Promise<TalosAccess>) | undefined;
}

/** A node address for apid to forward to, a specific endpoint, or any reachable endpoint. */
export type Target = { readonly node: string } | { readonly endpoint: Endpoint } | "any";

/** The Talos API calls that this package uses, with raw responses. Every call throws PortError. */
export type TalosClient = ReturnType<typeof talosClient>;

/**
 * An installer can be silent for minutes, and apid closes a silent connection that is pinged more often than every five
 * minutes (grpc-go keepalive.EnforcementPolicy). An installation therefore has its own connection.
 */
const toleratedPingMs = 310_000;

const ping = { name: "Version", path: "/machine.MachineService/Version", response: {} };

/** This module loads gRPC, so import it lazily. */
export function talosClient(access: TalosAccess, given: TalosClientOptions) {
  const workers = new Set<string>();
  const options = { ...given, workers };
  const first = openConnections(access, options);
  const opened = new Set([first]);
  let currentAccess = access;
  let isClosed = false;
  const { clock, callTimeoutMs = 10_000, limiter = unlimited, renew } = options;
  const onConnections = renewable(first, {
    isRefused,
    renew:
      renew &&
      (async () => {
        currentAccess = await renew();
        const again = openConnections(currentAccess, options);
        opened.add(again);
        if (isClosed) again.close();
        return again;
      }),
  });

  const invoke: Invoke = (target, rpc) => {
    const send = ({ client }: Connection) =>
      collectResponses(rpc, client, metadataFor(target), {
        deadline: timeOfDay(clock) + callTimeoutMs,
      }).catch((error: unknown) => {
        const isOfEndpoint = target === "any" || isEndpoint(target);
        throw isOfEndpoint && needsControlPlane(error) ? new WorkerEndpointError() : error;
      });
    return onConnections(async (connections) => {
      try {
        return await limiter(() =>
          isEndpoint(target) ? connections.on(target.endpoint, send) : connections.onAny(send),
        );
      } catch (error) {
        throw toPortError(error, `${rpc.name}${describe(target)}`);
      }
    });
  };

  const install = async (
    node: string,
    image: string,
    { deadlineMs, isInMemory }: InstallOptions = { deadlineMs: callTimeoutMs },
  ): Promise<InstallResult> => {
    const metadata = metadataFor({ node });
    const connections = openConnections(currentAccess, {
      ...options,
      keepAliveMs: toleratedPingMs,
    });
    opened.add(connections);
    try {
      return await connections.onAny(async ({ client }) => {
        // Only this read fails over, until an endpoint reaches the node.
        await collectResponses(ping, client, metadata, {
          deadline: timeOfDay(clock) + callTimeoutMs,
        });
        return runInstaller(client, { image, isInMemory }, metadata, {
          deadline: timeOfDay(clock) + deadlineMs,
        });
      });
    } catch (error) {
      throw toPortError(error, `${ping.name}${describe({ node })}`);
    } finally {
      opened.delete(connections);
      connections.close();
    }
  };

  return {
    install,
    workerEndpoints: (): readonly string[] => [...workers],
    ...machineCalls(invoke),
    ...logCalls(invoke),
    ...resourceCalls(invoke),
    close: () => {
      // Calls in flight during a credential reload finish on their original connection, so several may be open.
      isClosed = true;
      for (const each of opened) each.close();
    },
  };
}

/** v1.13.0 internal/app/machined/internal/server/v1alpha1/v1alpha1_server.go, checkControlplane. */
function needsControlPlane(error: unknown): boolean {
  const isUnimplemented = codeOf(error) === grpcCode.unimplemented;
  return isUnimplemented && detailsOf(error).endsWith("only available on control plane nodes");
}

/** "not authorized" is excluded: new credentials for the same role would be denied too. */
function isRefused(error: unknown): boolean {
  const reasons = /certificate|expired|x509|ssl alert|unauthenticated/i;
  return isPortError(error, "not-permitted") && reasons.test(error.message);
}

/** An RPC and the response fields to decode. */
interface Rpc<Shape extends Fields> {
  /** Used in error messages. */
  readonly name: string;
  readonly path: string;
  readonly request?: Request;
  readonly response: Shape;
}

type Invoke = <Shape extends Fields>(target: Target, rpc: Rpc<Shape>) => Promise<Message<Shape>[]>;

/** Treats every response as a stream. A unary response is a stream of one message. */
function collectResponses<Shape extends Fields>(
  { path, request = [], response }: Rpc<Shape>,
  client: Client,
  metadata: Metadata,
  options: CallOptions,
): Promise<Message<Shape>[]> {
  const read = (bytes: Buffer): Message<Shape> => decode(response, bytes);
  return new Promise((resolve, reject) => {
    const received: Message<Shape>[] = [];
    const interceptors = [divertFailure(reject)];
    client
      .makeServerStreamRequest(path, encode, read, request, metadata, { ...options, interceptors })
      .on("data", (message: Message<Shape>) => received.push(message))
      .on("error", reject)
      .on("end", () => {
        resolve(received);
      });
  });
}

/**
 * Passes a failed status to `onFailure` instead of the call's stream. grpc-js would format two stack traces for it, for
 * which Pulumi's source-map-support parses source maps: a tenth of the cost of a preview, where NotFound is normal.
 */
function divertFailure(onFailure: (error: Error) => void): Interceptor {
  const onReceiveStatus = (result: StatusObject, next: (result: StatusObject) => void): void => {
    const { code, details } = result;
    if (code !== status.OK) onFailure(Object.assign(new Error(details), { code, details }));
    next({ ...result, code: status.OK });
  };
  return (options, nextCall) =>
    new InterceptingCall(nextCall(options), {
      start: (metadata, _listener, next) => {
        next(metadata, { onReceiveStatus });
      },
    });
}

const podNamespace = "k8s.io";
/** common.ContainerDriver */
const containerdDriver = 0;
const criDriver = 1;
const logLines = 200;
/** A service that rejects a flag may print hundreds of lines of usage after the error. */
const serviceLogLines = 1_000;

function machineCalls(invoke: Invoke) {
  const path = (method: string): string => `/machine.MachineService/${method}`;
  const invokeOnNode = async <Shape extends Fields>(
    target: Target,
    name: string,
    response: Shape,
    request: Request = [],
  ): Promise<Message<Shape>> => {
    const rpc = { name, path: path(name), request, response: messages.ofEachNode(response) };
    const [reply] = await invoke(target, rpc);
    return present(reply?.messages[0], name);
  };
  return {
    version: (target: Target) => invokeOnNode(target, "Version", messages.version),
    services: (target: Target) => invokeOnNode(target, "ServiceList", messages.serviceList),
    etcdStatus: (target: Target) => invokeOnNode(target, "EtcdStatus", messages.etcdStatus),
    /** As the local member sees it. */
    etcdMembers: (target: Target) => {
      const queryLocal = 1;
      return invokeOnNode(target, "EtcdMemberList", messages.etcdMembers, [queryLocal]);
    },
    etcdAlarms: (target: Target) => invokeOnNode(target, "EtcdAlarmList", messages.etcdAlarms),
    readFile: (target: Target, file: string) =>
      readText(invoke, target, { name: `Read ${file}`, path: path("Read"), request: [file] }),
    /** The directory itself, as `.`, and its entries. */
    listFiles: (target: Target, root: string) => {
      const rpc = { name: `List ${root}`, path: path("List"), request: [root] };
      return invoke(target, { ...rpc, response: messages.file });
    },
    mounts: (target: Target) => invokeOnNode(target, "Mounts", messages.mounts),
    /** Containers and sandboxes of Kubernetes pods. */
    containers: (target: Target) =>
      invokeOnNode(target, "Containers", messages.containers, [podNamespace, criDriver]),
    images: (target: Target, namespace: "system" | "cri" = "system") => {
      // common.ContainerdNamespace: NS_SYSTEM, NS_CRI
      const request = [namespace === "system" ? 1 : 2];
      const rpc = { name: "ImageList", path: path("ImageList"), request };
      return invoke(target, { ...rpc, response: messages.image });
    },
    kubeconfig: async () => {
      const name = "Kubeconfig";
      const parts = await invoke("any", { name, path: path(name), response: messages.data });
      return readKubeconfigArchive(parts.map(({ bytes }) => bytes)).catch((error: unknown) => {
        throw toPortError(error, name);
      });
    },
  };
}

function logCalls(invoke: Invoke) {
  const follow = 0;
  const readLog = (target: Target, request: Request): Promise<string> =>
    readText(invoke, target, { name: "Logs", path: "/machine.MachineService/Logs", request });
  return {
    containerLog: (target: Target, id: string) =>
      readLog(target, [podNamespace, id, criDriver, follow, logLines]),
    serviceLog: (target: Target, id: string, lines = serviceLogLines) =>
      readLog(target, ["system", id, containerdDriver, follow, lines]),
    /** Each message is one record (v1.13.0 v1alpha1_server.go, Dmesg). */
    kernelLog: async (target: Target) => {
      const rpc = { name: "Dmesg", path: "/machine.MachineService/Dmesg", response: messages.data };
      const records = await invoke(target, rpc);
      return records.map(({ bytes }) => `${Buffer.from(bytes).toString().trimEnd()}\n`).join("");
    },
  };
}

async function readText(
  invoke: Invoke,
  target: Target,
  rpc: Omit<Rpc<Fields>, "response">,
): Promise<string> {
  const parts = await invoke(target, { ...rpc, response: messages.data });
  return Buffer.concat(parts.map(({ bytes }) => bytes)).toString("utf8");
}

function resourceCalls(invoke: Invoke) {
  const response = messages.resourceResponse;
  return {
    resource: async (target: Target, { namespace, type }: ResourceKind, id: string) => {
      const request = [namespace, type, id];
      const rpc = { name: `Get ${type}`, path: "/cosi.resource.State/Get", request, response };
      const [reply] = await invoke(target, rpc);
      return present(reply?.resource, type);
    },
    resources: async (target: Target, { namespace, type, idPattern }: ResourceKind) => {
      const labelQuery = undefined;
      const options = idPattern === undefined ? undefined : [labelQuery, [idPattern]];
      const request = [namespace, type, options];
      const rpc = { name: `List ${type}`, path: "/cosi.resource.State/List", request, response };
      const replies = await invoke(target, rpc);
      return replies.map(({ resource }) => present(resource, type));
    },
  };
}

/** apid proxies a call with `node` metadata to that node unchanged (v1.13 internal/app/apid/pkg/director). */
function metadataFor(target: Target): Metadata {
  const metadata = new Metadata();
  if (target !== "any" && "node" in target) metadata.set("node", target.node);
  return metadata;
}

function isEndpoint(target: Target): target is { readonly endpoint: Endpoint } {
  return target !== "any" && "endpoint" in target;
}

function describe(target: Target): string {
  if (target === "any") return "";
  return isEndpoint(target) ? ` of endpoint ${target.endpoint.text}` : ` of node ${target.node}`;
}

function present<Value>(value: Value | undefined, name: string): Value {
  if (value !== undefined) return value;
  throw new PortError({ kind: "other", message: `${name}: the response is empty` });
}

const blockBytes = 512;
const maxArchiveBytes = 16 * 1024 * 1024;

/**
 * Extracts the kubeconfig from the .tar.gz that Talos returns. Talos does not close its tar writer, so the
 * padding and the end marker are missing (v1.13 v1alpha1_server.go, Kubeconfig); both are added before reading.
 */
export async function readKubeconfigArchive(chunks: readonly Uint8Array[]): Promise<string> {
  const tar = gunzipSync(Buffer.concat(chunks), { maxOutputLength: maxArchiveBytes });
  const padding = Buffer.alloc(
    2 * blockBytes + ((blockBytes - (tar.length % blockBytes)) % blockBytes),
  );
  const reader = extract();
  reader.end(Buffer.concat([tar, padding]));
  for await (const entry of reader) return (await buffer(entry)).toString("utf8");
  throw new Error("the archive contains no file");
}
