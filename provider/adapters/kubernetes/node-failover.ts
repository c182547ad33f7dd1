import { getOrCreate } from "../../model/memoize";
import type { Clock } from "../../ports";
import { succeeds, unreachableAfter } from "../../ports/waiting";
import { delegatingClient, isServerFailure, type Send } from "./failover";
import type { KubernetesClient } from "./kubernetes-client";
import type { LazyClient } from "./lazy-client";

/** The URL of a node's API server. Undefined stands for the kubeconfig's own server. */
export type Server = string | undefined;

interface NodeFailover {
  readonly clock: Clock;
  readonly open: (server: Server) => LazyClient;
  /** The API servers of the control-plane nodes. Called only after a failure. Never rejects. */
  readonly findServers: () => Promise<readonly string[]>;
  /** Rejects unless the server can read from the etcd of the right cluster. */
  readonly probe: (client: KubernetesClient) => Promise<void>;
  /** A slow first request may be waiting for a login instead of the server. */
  readonly mayPrompt: boolean;
}

export interface NodeFailoverClient extends LazyClient {
  readonly server: () => Server;
  /** The server in use, unless the kubeconfig's own was left only because its first response was late. */
  readonly replacement: () => Promise<Server>;
  /** A client that stays with this server. */
  readonly connect: (server: Server) => Promise<KubernetesClient>;
}

const probeTimeout = { ms: 3_000, message: "request timed out" };
/** An API server without etcd may hang, and a connection has less time than the timeout of one request. */
const firstResponseMs = 2_500;

/**
 * A client that changes to another API server when the current one fails, and stays there until that one fails too.
 * A failed read is repeated on the new server. A write is not, since it may have taken effect.
 */
export function withNodeFailover(options: NodeFailover): NodeFailoverClient {
  const { clock, open, findServers, probe } = options;
  const clients = new Map<Server, LazyClient>();
  let active: Server;
  let choosing: Promise<void> | undefined;
  let isFirstRequest = !options.mayPrompt;
  /** Whether the request succeeds whose silence made the client leave the kubeconfig's server. */
  let lateResponse: Promise<boolean> | undefined;

  function connect(server: Server): Promise<KubernetesClient> {
    return getOrCreate(clients, server, () => open(server)).client();
  }

  async function requireWorking(server: Server): Promise<Server> {
    await unreachableAfter(clock, probeTimeout, connect(server).then(probe));
    return server;
  }

  async function choose(symptom: "failed" | "silent"): Promise<void> {
    const others = [undefined, ...(await findServers())].filter((server) => server !== active);
    if (others.length === 0) return;
    // A healthy server also returns 5xx, for example for an admission webhook or a Service that is down.
    if (symptom === "failed" && (await succeeds(requireWorking(active)))) return;
    active = await Promise.any(others.map(requireWorking)).catch(() => active);
  }

  /** Returns whether another server is in use now. */
  async function leave(server: Server, symptom: "failed" | "silent"): Promise<boolean> {
    if (server === active)
      await (choosing ??= choose(symptom).finally(() => (choosing = undefined)));
    if (server === undefined && symptom === "failed") lateResponse = undefined;
    return server !== active;
  }

  /** On a busy machine a response is late too, but it arrives. */
  async function replacement(): Promise<Server> {
    if (active === undefined || lateResponse === undefined) return active;
    const hasArrived = await unreachableAfter(clock, probeTimeout, lateResponse).catch(() => false);
    return hasArrived ? undefined : active;
  }

  const send: Send = async (request, kind) => {
    const server = active;
    const isWatched = isFirstRequest && kind === "read";
    isFirstRequest = false;
    const response = connect(server).then(request);
    if (isWatched) {
      const settled = succeeds(response).then(() => false);
      const isSilent = await Promise.race([settled, clock.sleep(firstResponseMs).then(() => true)]);
      if (isSilent) lateResponse = succeeds(response);
      if (isSilent && (await Promise.race([settled, leave(server, "silent")])))
        return request(await connect(active));
    }
    try {
      return await response;
    } catch (error) {
      const hasChanged = isServerFailure(error) && (await leave(server, "failed"));
      if (!hasChanged || kind === "write") throw error;
      return request(await connect(active));
    }
  };
  return {
    ...delegatingClient(clock, () => connect(active), send),
    server: () => active,
    replacement,
    connect,
  };
}
