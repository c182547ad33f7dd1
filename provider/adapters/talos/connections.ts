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
import { openBridge } from "./bridge";
import { addressOf, type Endpoint, isAddress, type TalosAccess } from "./talosconfig";
import { codeOf, detailsOf, grpcCode, isCertificateFailure } from "./port-error";
import { refusedCertificate } from "./refused-certificate";

export interface Connection {
  readonly endpoint: Endpoint;
  readonly client: Client;
}

export interface ConnectionOptions {
  readonly clock: Clock;
  /** After this time without any endpoint that accepts, the cluster counts as unreachable, in milliseconds. */
  readonly connectTimeoutMs: number;
  /** A connection on which a call waits is asked for a sign of life so often, in milliseconds. */
  readonly keepAliveMs: number;
  /** Of the environment, where HTTPS_PROXY and NO_PROXY are looked for; none by default. */
  readonly variables?: Readonly<Record<string, string>>;
}

interface Connections {
  /** Calls the endpoint that answered last; while one is unavailable, the others in turn. */
  onAny<T>(call: (connection: Connection) => Promise<T>): Promise<T>;
  /** Calls this endpoint only. */
  on<T>(endpoint: Endpoint, call: (connection: Connection) => Promise<T>): Promise<T>;
  close(): void;
}

interface OpenConnection extends Connection {
  readonly channel: Channel;
  /** Where its bytes go: the endpoint, or the bridge that leads there through a proxy. */
  readonly way: Way;
  /**
   * Connects where nothing stands, but not after the end: a channel that is asked for more then would keep the
   * process alive.
   */
  readonly connectivity: () => connectivityState;
  readonly close: () => void;
}

/** Opens nothing yet: the first call connects. Throws PortError `unreachable` where no endpoint answers. */
export function openConnections(access: TalosAccess, options: ConnectionOptions): Connections {
  const opening = Promise.all(
    access.endpoints.map((endpoint) => connect(access, endpoint, options)),
  );
  let preferred: OpenConnection | undefined;

  async function attemptInTurn<T>(
    candidates: readonly OpenConnection[],
    call: (connection: Connection) => Promise<T>,
  ): Promise<T> {
    const { clock, connectTimeoutMs } = options;
    const deadline = { clock, at: clock.now() + connectTimeoutMs };
    const failures: EndpointFailure[] = [];
    for (const connection of await firstReadyFirst(candidates, deadline)) {
      const outcome = await attempt(connection, call, deadline);
      if (outcome.kind === "value") {
        preferred = connection;
        return outcome.value;
      }
      const { reason, answers } = outcome;
      const { endpoint, way } = connection;
      failures.push({ endpoint, way, reason: way.problem() ?? reason, answers });
    }
    throw unreachable(await explained(access, failures, options.connectTimeoutMs));
  }

  return {
    onAny: async (call) => attemptInTurn(preferredFirst(await opening, preferred), call),
    on: async (endpoint, call) =>
      attemptInTurn(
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

/** All connect at once, and the first that is ready is asked first: silent endpoints cost nothing. */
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
  return candidates.toSorted((a, b) => Number(b === winner) - Number(a === winner));
}

interface Deadline {
  readonly clock: Clock;
  /** By its `now`. */
  readonly at: number;
}

type Outcome<T> =
  | { readonly kind: "value"; readonly value: T }
  | ({ readonly kind: "unavailable" } & Pick<EndpointFailure, "reason" | "answers">);

async function attempt<T>(
  connection: OpenConnection,
  call: (connection: Connection) => Promise<T>,
  deadline: Deadline,
): Promise<Outcome<T>> {
  // A refused connection is called all the same: the failure of the call tells the reason, at once.
  if ((await settle(connection, deadline)) === "silent") {
    return { kind: "unavailable", reason: "nothing answers", answers: false };
  }
  try {
    return { kind: "value", value: await call(connection) };
  } catch (error) {
    if (codeOf(error) !== grpcCode.unavailable) throw error;
    const answers = connection.channel.getConnectivityState(false) === connectivityState.READY;
    return { kind: "unavailable", reason: detailsOf(error), answers };
  }
}

/** Waits until the connection stands, has failed, or the deadline is over. */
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
      // gRPC takes a time of day.
      const until = timeOfDay(clock) + at - clock.now();
      channel.watchConnectivityState(state, until, (error) => {
        resolve(error === undefined);
      });
    });
    if (!hasChanged) return "silent";
  }
}

interface EndpointFailure {
  readonly endpoint: Endpoint;
  readonly way: Way;
  readonly reason: string;
  /** Its connection still stands, so it is the node behind it that does not answer. */
  readonly answers: boolean;
}

/** Where gRPC gives no reason, or the connection broke before it could be read, the connection itself is asked. */
function explained(
  access: TalosAccess,
  failures: readonly EndpointFailure[],
  timeoutMs: number,
): Promise<EndpointFailure[]> {
  return Promise.all(
    failures.map(async (failure) => {
      if (!/^Failed to connect$|ECONNRESET|EPIPE/.test(failure.reason)) return failure;
      const refusal = await refusedCertificate(access, failure.endpoint, timeoutMs, failure.way);
      return { ...failure, reason: refusal ?? failure.reason };
    }),
  );
}

function unreachable(failures: readonly EndpointFailure[]): PortError {
  const ofNode = new Set(failures.flatMap(({ answers, reason }) => (answers ? reason : [])));
  if (ofNode.size > 0) {
    const message = `the Talos endpoint answers, the node does not: ${[...ofNode].join("; ")}`;
    return new PortError({ kind: "unreachable", message });
  }
  const told = failures.map(({ endpoint, reason }) => `${endpoint.text}: ${reason}`);
  return new PortError({
    kind: failures.some(({ reason }) => isCertificateFailure(reason))
      ? "not-permitted"
      : "unreachable",
    message: `no Talos endpoint answers: ${told.join("; ")}`,
  });
}

/** Where a connection's bytes go. */
interface Way extends Endpoint {
  /** Why the proxy on it led nowhere last; undefined where there is none, or it did. */
  readonly problem: () => string | undefined;
  readonly close: () => void;
}

async function connect(
  access: TalosAccess,
  endpoint: Endpoint,
  options: ConnectionOptions,
): Promise<OpenConnection> {
  const proxy = proxyOf(access, endpoint, options);
  const way =
    proxy === undefined
      ? { ...endpoint, problem: () => undefined, close: () => undefined }
      : await openBridge(proxy, endpoint, options.connectTimeoutMs);
  const secure = clientCredentials(access, endpoint);
  const target = `dns:${addressOf(way)}`;
  const channel = new Channel(target, secure, {
    ...channelOptions(endpoint, options),
    ...(proxy === undefined ? {} : { "grpc.default_authority": addressOf(endpoint) }),
  });
  let isOpen = true;
  return {
    endpoint,
    client: new Client(target, secure, { channelOverride: channel }),
    channel,
    way,
    connectivity: () => channel.getConnectivityState(isOpen),
    close: () => {
      isOpen = false;
      channel.close();
      way.close();
    },
  };
}

/** What the talosconfig names comes first, also where that is none. */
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
 * Bytes that an endpoint may send before it waits for us. All nodes answer on one connection, and HTTP/2's default
 * of 64 KiB (RFC 9113, 6.9.2) is less than two machine configurations.
 */
const windowBytes = 4 * 1024 * 1024;

/**
 * Messages up to 32 MiB as in Talos (v1.14 pkg/machinery/constants/constants.go, GRPCMaxMessageSize). Pings go out
 * only while a call waits: apid sets no enforcement policy, and a Go server without one closes the connection after
 * the third ping in a row without data.
 */
function channelOptions(endpoint: Endpoint, { keepAliveMs }: ConnectionOptions): ChannelOptions {
  return {
    "grpc.max_receive_message_length": 32 * 1024 * 1024,
    "grpc-node.flow_control_window": windowBytes,
    "grpc.keepalive_time_ms": keepAliveMs,
    "grpc.keepalive_timeout_ms": keepAliveMs,
    "grpc.keepalive_permit_without_calls": 0,
    "grpc.initial_reconnect_backoff_ms": 500,
    "grpc.max_reconnect_backoff_ms": 2000,
    "grpc.enable_retries": 0,
    // Neither a service configuration in DNS nor statistics of channels are needed.
    "grpc.service_config_disable_resolution": 1,
    "grpc.enable_channelz": 0,
    // It knows other variables than talosctl, and only http:// proxies.
    "grpc.enable_http_proxy": 0,
    // RFC 6066 allows no address as a server name; the identity is checked against the endpoint's own host above.
    "grpc.ssl_target_name_override": isAddress(endpoint) ? "talos" : endpoint.host,
  };
}
