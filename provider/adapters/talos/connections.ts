import { checkServerIdentity } from "node:tls";
import {
  Channel,
  type ChannelOptions,
  Client,
  connectivityState,
  credentials,
  type ChannelCredentials,
} from "@grpc/grpc-js";
import { type Clock, PortError, timeOfDay } from "../../ports";
import { proxyFor } from "../system/proxies";
import { openBridge, type Route } from "./bridge";
import { addressOf, type Endpoint, isAddress, type TalosAccess } from "./talosconfig";
import { codeOf, detailsOf, grpcCode, isCertificateFailure, OnlyWorkersError } from "./port-error";
import { refusedCertificate } from "./refused-certificate";

export interface Connection {
  readonly endpoint: Endpoint;
  readonly client: Client;
}

export interface ConnectionOptions {
  readonly clock: Clock;
  /** The cluster counts as unreachable if no endpoint accepts a connection within this time, 10000 by default. */
  readonly connectTimeoutMs?: number;
  /** Keepalive ping interval while a call is pending, 4000 by default. */
  readonly keepAliveMs?: number;
  /** Environment variables, for HTTPS_PROXY and NO_PROXY. Empty by default. */
  readonly variables?: Readonly<Record<string, string>>;
  /** The texts of the endpoints that have answered that they are workers. Calls add to it, and do not use them again. */
  readonly workers?: Set<string>;
}

interface Connections {
  /** Calls the endpoint that responded last, and fails over to the others while it is unavailable, or is a worker. */
  onAny<T>(call: (connection: Connection) => Promise<T>): Promise<T>;
  /** Calls this endpoint only. */
  on<T>(endpoint: Endpoint, call: (connection: Connection) => Promise<T>): Promise<T>;
  close(): void;
}

interface OpenConnection extends Connection {
  readonly channel: Channel;
  readonly route: Route;
  /** Starts connecting if idle, but not after `close`, when that would keep the process alive. */
  readonly connectivity: () => connectivityState;
  readonly close: () => void;
}

/** Connects on the first call. Calls throw PortError `unreachable` if no endpoint responds. */
export function openConnections(access: TalosAccess, options: ConnectionOptions): Connections {
  const { clock, connectTimeoutMs = 10_000, workers = new Set<string>() } = options;
  const opening = Promise.all(
    access.endpoints.map((endpoint) => connect(access, endpoint, { ...options, connectTimeoutMs })),
  );
  let preferred: OpenConnection | undefined;

  async function attemptWithFailover<T>(
    candidates: readonly OpenConnection[],
    call: (connection: Connection) => Promise<T>,
  ): Promise<T> {
    const deadline = { clock, at: clock.now() + connectTimeoutMs };
    const failures: EndpointFailure[] = [];
    const serving = candidates.filter(({ endpoint }) => !workers.has(endpoint.text));
    for (const connection of await firstReadyFirst(serving, deadline)) {
      const outcome = await attempt(connection, call, deadline);
      if (outcome.kind === "value") {
        preferred = connection;
        return outcome.value;
      }
      if (outcome.kind === "worker") {
        workers.add(connection.endpoint.text);
        continue;
      }
      const { reason, isConnected } = outcome;
      const { endpoint, route } = connection;
      failures.push({ endpoint, route, reason: route.problem() ?? reason, isConnected });
    }
    if (failures.length === 0)
      throw new OnlyWorkersError(candidates.map(({ endpoint }) => endpoint.text));
    throw unreachable(await explained(access, failures, connectTimeoutMs));
  }

  return {
    onAny: async (call) => attemptWithFailover(preferredFirst(await opening, preferred), call),
    on: async (endpoint, call) =>
      attemptWithFailover(
        (await opening).filter((connection) => connection.endpoint.text === endpoint.text),
        call,
      ),
    close: () => {
      void opening.then((connections) => {
        for (const connection of connections) connection.close();
      });
    },
  };
}

function preferredFirst(
  connections: readonly OpenConnection[],
  preferred: OpenConnection | undefined,
): OpenConnection[] {
  return connections.toSorted((a, b) => Number(b === preferred) - Number(a === preferred));
}

/** Connects to all endpoints at once and puts the first ready one first, so unresponsive ones cause no delay. */
async function firstReadyFirst(
  candidates: readonly OpenConnection[],
  deadline: Deadline,
): Promise<readonly OpenConnection[]> {
  const [first] = candidates;
  if (first?.connectivity() === connectivityState.READY) return candidates;
  const ready = candidates.map(async (connection) => {
    if ((await settle(connection, deadline)) !== "ready") throw new Error("not ready");
    return connection;
  });
  const winner = await Promise.any(ready).catch(() => undefined);
  return preferredFirst(candidates, winner);
}

interface Deadline {
  readonly clock: Clock;
  /** In terms of `clock.now()`. */
  readonly at: number;
}

type Outcome<T> =
  | { readonly kind: "value"; readonly value: T }
  | { readonly kind: "worker" }
  | ({ readonly kind: "unavailable" } & Pick<EndpointFailure, "reason" | "isConnected">);

async function attempt<T>(
  connection: OpenConnection,
  call: (connection: Connection) => Promise<T>,
  deadline: Deadline,
): Promise<Outcome<T>> {
  // Make the call even if the connection was refused: it fails immediately and provides the reason.
  if ((await settle(connection, deadline)) === "silent") {
    return { kind: "unavailable", reason: "connection timed out", isConnected: false };
  }
  try {
    return { kind: "value", value: await call(connection) };
  } catch (error) {
    if (error instanceof WorkerEndpointError || refusesToForward(error)) return { kind: "worker" };
    if (codeOf(error) !== grpcCode.unavailable) throw error;
    const isConnected = connection.channel.getConnectivityState(false) === connectivityState.READY;
    return { kind: "unavailable", reason: detailsOf(error), isConnected };
  }
}

/** Waits until the connection is ready or has failed, or the deadline passes. */
async function settle(
  { channel, connectivity }: OpenConnection,
  { clock, at }: Deadline,
): Promise<"ready" | "failed" | "silent"> {
  for (;;) {
    const state = connectivity();
    if (state === connectivityState.READY) return "ready";
    if (state === connectivityState.TRANSIENT_FAILURE) return "failed";
    if (state === connectivityState.SHUTDOWN) return "failed";
    const hasChanged = await new Promise<boolean>((resolve) => {
      // gRPC expects wall-clock time.
      const until = timeOfDay(clock) + at - clock.now();
      channel.watchConnectivityState(state, until, (error) => {
        resolve(error === undefined);
      });
    });
    if (!hasChanged) return "silent";
  }
}

/** Thrown by a call that has found out in its own way that its endpoint is a worker. */
export class WorkerEndpointError extends Error {}

/** A worker serves only requests for itself (v1.13.0 internal/app/apid/pkg/director/director.go). */
function refusesToForward(error: unknown): boolean {
  return (
    codeOf(error) === grpcCode.permissionDenied && detailsOf(error) === "no request forwarding"
  );
}

interface EndpointFailure {
  readonly endpoint: Endpoint;
  readonly route: Route;
  readonly reason: string;
  /** The endpoint is still connected, so it is the target node that is unreachable. */
  readonly isConnected: boolean;
}

/** If gRPC gives no reason, or the connection was reset first, probes the endpoint over TLS to find one. */
function explained(
  access: TalosAccess,
  failures: readonly EndpointFailure[],
  timeoutMs: number,
): Promise<EndpointFailure[]> {
  return Promise.all(
    failures.map(async (failure) => {
      if (!/^Failed to connect$|ECONNRESET|EPIPE/.test(failure.reason)) return failure;
      const refusal = await refusedCertificate(access, failure.endpoint, timeoutMs, failure.route);
      return { ...failure, reason: refusal ?? failure.reason };
    }),
  );
}

function unreachable(failures: readonly EndpointFailure[]): PortError {
  const nodeErrors = new Set(
    failures.flatMap(({ isConnected, reason }) => (isConnected ? reason : [])),
  );
  if (nodeErrors.size > 0) {
    const message = `the Talos endpoint is reachable, but the node is not: ${[...nodeErrors].join("; ")}`;
    return new PortError({ kind: "unreachable", message });
  }
  const details = failures.map(({ endpoint, reason }) => `${endpoint.text}: ${reason}`);
  return new PortError({
    kind: failures.some(({ reason }) => isCertificateFailure(reason))
      ? "not-permitted"
      : "unreachable",
    message: `no Talos endpoint is reachable: ${details.join("; ")}`,
  });
}

async function connect(
  access: TalosAccess,
  endpoint: Endpoint,
  options: ConnectionOptions & { readonly connectTimeoutMs: number },
): Promise<OpenConnection> {
  const proxy = proxyOf(access, endpoint, options);
  const route =
    proxy === undefined
      ? { ...endpoint, problem: () => undefined, close: () => undefined }
      : await openBridge(proxy, endpoint, options.connectTimeoutMs);
  const secure = clientCredentials(access, endpoint);
  const target = `dns:${addressOf(route)}`;
  const channel = new Channel(target, secure, {
    ...channelOptions(endpoint, options),
    ...(proxy === undefined ? {} : { "grpc.default_authority": addressOf(endpoint) }),
  });
  let isOpen = true;
  return {
    endpoint,
    client: new Client(target, secure, { channelOverride: channel }),
    channel,
    route,
    connectivity: () => channel.getConnectivityState(isOpen),
    close: () => {
      isOpen = false;
      channel.close();
      route.close();
    },
  };
}

/** The talosconfig's setting takes precedence, including `direct`. */
function proxyOf(
  { proxy }: TalosAccess,
  endpoint: Endpoint,
  { variables }: ConnectionOptions,
): URL | undefined {
  if (proxy === "direct") return undefined;
  return proxy !== undefined && URL.canParse(proxy)
    ? new URL(proxy)
    : proxyFor(endpoint, variables);
}

function clientCredentials(access: TalosAccess, endpoint: Endpoint): ChannelCredentials {
  return credentials.createSsl(
    Buffer.from(access.ca),
    Buffer.from(access.key),
    Buffer.from(access.certificate),
    {
      checkServerIdentity: (_name, certificate) => checkServerIdentity(endpoint.host, certificate),
    },
  );
}

/**
 * HTTP/2 flow control window. All nodes respond on one connection, and the default
 * of 64 KiB (RFC 9113, 6.9.2) is less than two machine configurations.
 */
const windowBytes = 4 * 1024 * 1024;

/**
 * Messages up to 32 MiB as in Talos (v1.14 pkg/machinery/constants/constants.go, GRPCMaxMessageSize). Pings go out
 * only while a call waits: apid sets no enforcement policy, and a Go server without one closes the connection after
 * the third ping in a row without data.
 */
function channelOptions(
  endpoint: Endpoint,
  { keepAliveMs = 4_000 }: ConnectionOptions,
): ChannelOptions {
  return {
    "grpc.max_receive_message_length": 32 * 1024 * 1024,
    "grpc-node.flow_control_window": windowBytes,
    "grpc.keepalive_time_ms": keepAliveMs,
    "grpc.keepalive_timeout_ms": keepAliveMs,
    "grpc.keepalive_permit_without_calls": 0,
    "grpc.initial_reconnect_backoff_ms": 500,
    "grpc.max_reconnect_backoff_ms": 2000,
    "grpc.enable_retries": 0,
    // DNS service configs and channelz are not needed.
    "grpc.service_config_disable_resolution": 1,
    "grpc.enable_channelz": 0,
    // gRPC reads different proxy variables than talosctl, and only supports http:// proxies.
    "grpc.enable_http_proxy": 0,
    // RFC 6066 forbids an IP address as the server name. clientCredentials checks the identity against the real host.
    "grpc.ssl_target_name_override": isAddress(endpoint) ? "talos" : endpoint.host,
  };
}
