import type { IncomingMessage } from "node:http";
import { createServer, type Server } from "node:https";
import type { Socket, Server as TcpServer } from "node:net";
import { TLSSocket } from "node:tls";
import { pause, type SimulatedClock } from "../cluster/clocks";
import { kubernetesDelay } from "../cluster/faults/kubernetes-faults";
import type { Admit } from "../cluster/operations";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import {
  handleHttpRequest,
  type HandlerSetting,
  type KubernetesApiSetting,
  sendJson,
} from "./handle-request";
import { ApiError, statusOf } from "./api-error";
import { recordEvents } from "./verbs/read-objects";

/** The simulated Kubernetes API server. */
export interface KubernetesApi {
  /** `https://127.0.0.1:<port>`, constant while the simulator runs. */
  readonly address: string;
  /** Returns what takes over a connection to this host and port; undefined if no ready API server has them. */
  readonly route?: (host: string) => ((socket: Socket) => void) | undefined;
  /** Expires watches that start from an earlier resource version. */
  forgetChanges(): void;
  close(): void;
}

/** PEM texts of a TLS server. */
interface ServerIdentity {
  /** The CA that signs client certificates. */
  readonly authority: string;
  readonly certificate: string;
  readonly privateKey: string;
}

/**
 * Opens one address in front of all API servers, like a load balancer. A connection breaks when its node goes down,
 * and connections are refused while no API server is ready. Every request passes `admit` first.
 */
export async function openKubernetesApi(
  setting: KubernetesApiSetting,
  identity: ServerIdentity,
  admit: Admit = () => undefined,
): Promise<KubernetesApi> {
  const { sim } = setting;
  const history = recordEvents(sim.kubernetes);
  const handlerSetting: HandlerSetting = { ...setting, history };
  const connections = new Map<Socket, string>();
  const server = newServer(handlerSetting, identity, admit);
  server.on("connection", (socket: Socket) => {
    assign(sim, connections, socket);
  });
  const gate = await openGate(server, setting.realClock);
  const follow = (): void => {
    const live = new Set(liveApiServers(sim).map(({ name }) => name));
    for (const [socket, node] of connections) if (!live.has(node)) socket.destroy();
    if (live.size > 0) gate.open();
    else gate.shut();
  };
  sim.listeners.add(follow);
  return {
    address: `https://127.0.0.1:${gate.port}`,
    route: (host) => {
      if (host === `127.0.0.1:${gate.port}`) return (socket) => server.emit("connection", socket);
      const node = liveApiServers(sim).find(({ address }) => host === `${address}:6443`);
      if (node === undefined) return undefined;
      return (socket) => {
        track(connections, socket, node);
        newServer({ ...handlerSetting, server: node }, identity, admit).emit("connection", socket);
      };
    },
    forgetChanges: () => {
      history.forget();
    },
    close: () => {
      sim.listeners.delete(follow);
      history.close();
      gate.shut();
      for (const socket of connections.keys()) socket.destroy();
    },
  };
}

function newServer(setting: HandlerSetting, identity: ServerIdentity, admit: Admit): Server {
  const { authority, certificate, privateKey } = identity;
  const options = {
    ca: authority,
    cert: certificate,
    key: privateKey,
    requestCert: true,
    rejectUnauthorized: false,
    keepAliveTimeout: 60_000,
  };
  return createServer(options, (request, response) => {
    const error = authError(request);
    if (error !== undefined) {
      sendJson(response, error.code, statusOf(error));
      return;
    }
    const waits = [admit({ method: methodOf(request), node: "" }), slowness(setting.sim)].filter(
      (wait) => wait !== undefined,
    );
    if (waits.length === 0) void handleHttpRequest(setting, request, response);
    else void Promise.all(waits).then(() => handleHttpRequest(setting, request, response));
  });
}

const openPaths = /^\/(healthz|livez|readyz|version)$/;

/** Authenticates client certificates of the Kubernetes CA, and authorizes only the group system:masters. */
function authError(request: IncomingMessage): ApiError | undefined {
  if (openPaths.test(request.url ?? "")) return undefined;
  const { socket } = request;
  if (!(socket instanceof TLSSocket) || !socket.authorized)
    return new ApiError({ code: 401, reason: "Unauthorized" }, "Unauthorized");
  const { subject } = socket.getPeerCertificate();
  const groups: string | string[] | undefined = subject.O;
  if (groups !== undefined && [groups].flat().includes("system:masters")) return undefined;
  return new ApiError(
    { code: 403, reason: "Forbidden" },
    `User "${String(subject.CN)}" cannot do this`,
  );
}

/** The method and path, without the query string. */
function methodOf({ method = "", url = "" }: IncomingMessage): string {
  return `${method} ${url.replace(/\?.*$/, "")}`;
}

function slowness(sim: SimulatedCluster): Promise<void> | undefined {
  const ms = kubernetesDelay(sim);
  return ms === 0 ? undefined : pause(sim.clock, ms);
}

/** Spreads connections evenly over the ready API servers. */
function assign(sim: SimulatedCluster, connections: Map<Socket, string>, socket: Socket): void {
  const live = liveApiServers(sim);
  const node = live[connections.size % Math.max(1, live.length)];
  if (node === undefined) {
    socket.destroy();
    return;
  }
  track(connections, socket, node);
}

function track(connections: Map<Socket, string>, socket: Socket, node: SimulatedNode): void {
  connections.set(socket, node.name);
  socket.on("close", () => connections.delete(socket));
}

/** A listener that can be closed and reopened on the same loopback port. */
interface Gate {
  readonly port: number;
  /** Starts listening, and retries while the port is in use. */
  open(): void;
  /** Refuses further connections. */
  shut(): void;
}

/** Milliseconds between attempts to bind the port again. */
const retry = 20;

/** Listens on a free port. `clock` times the retries when the listener is reopened. */
export async function openGate(server: TcpServer, clock: SimulatedClock): Promise<Gate> {
  await listen(server, 0);
  const address = server.address();
  const port = typeof address === "object" && address !== null ? address.port : 0;
  let isWanted = true;
  let isOpening = false;
  const attempt = async (): Promise<void> => {
    while (isWanted && !server.listening) {
      await listen(server, port).catch(() => pause(clock, retry));
    }
    isOpening = false;
    if (!isWanted) server.close();
  };
  return {
    port,
    open: () => {
      isWanted = true;
      if (isOpening || server.listening) return;
      isOpening = true;
      void attempt();
    },
    shut: () => {
      isWanted = false;
      if (!isOpening && server.listening) server.close();
    },
  };
}

function listen(server: TcpServer, port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const settle = (error?: Error): void => {
      server.off("error", settle);
      server.off("listening", settle);
      if (error === undefined) resolve();
      else reject(error);
    };
    server.once("error", settle);
    server.once("listening", settle);
    server.listen(port, "127.0.0.1");
  });
}

/** The nodes whose kube-apiserver is ready. */
export function liveApiServers(sim: SimulatedCluster): readonly SimulatedNode[] {
  return [...sim.nodes.values()].filter(
    (node) => node.isUp && node.staticPods.get("kube-apiserver")?.isReady === true,
  );
}

/** Whether an API server is ready and etcd has a leader. */
export function isKubernetesUp(sim: SimulatedCluster): boolean {
  return liveApiServers(sim).length > 0 && sim.etcd.leader !== undefined;
}
