import { HttpFailure } from "../../provider/adapters/kubernetes/http-exchange";
import type {
  KubernetesClient,
  WatchEvent,
} from "../../provider/adapters/kubernetes/kubernetes-client";
import { getOrCreate } from "../../provider/model/memoize";
import { internalsOf } from "../cluster/internals";
import type { SimulatedCluster, SimulatedNode } from "../cluster/types";
import { statusOf, toApiError } from "../kubernetes-api/api-error";
import { servedResources } from "../kubernetes-api/api-resources";
import type { LeaseSetting } from "../kubernetes-api/kubelet-leases";
import { liveApiServers } from "../kubernetes-api/kubernetes-api";
import { parseObjectPath } from "../kubernetes-api/request";
import { serveWatch } from "../kubernetes-api/serve-watch";
import { type EventHistory, recordEvents } from "../kubernetes-api/verbs/read-objects";
import { type ProcessLifetime, requireKubernetesApi } from "./process-lifetime";
import { connectionOf } from "./connection";

/** The real client's timeout of a request. */
const requestTimeoutMs = 10_000;

const histories = new WeakMap<SimulatedCluster, EventHistory>();

/** The error of the real client for this response. */
export function toHttpFailure(error: unknown): HttpFailure {
  const apiError = toApiError(error);
  return new HttpFailure(apiError.code, JSON.stringify(statusOf(apiError)), {});
}

/** Watches of the simulated API. Each is connected to the first API server, and breaks when that one stops. */
export function watchClient(
  setting: LeaseSetting,
  lifetime: ProcessLifetime,
  onObject: () => void,
): KubernetesClient["watch"] {
  const { sim } = setting;
  const history = getOrCreate(histories, sim, recordWithoutCopying);
  return async ({ path, seconds, onEvent, signal }) => {
    const network = connectionOf(sim);
    if (network.isCut("kubernetes")) {
      await lifetime.wait(requestTimeoutMs);
      throw new Error("request timed out");
    }
    requireKubernetesApi(sim);
    const url = new URL(`${path}&timeoutSeconds=${seconds}`, "https://kubernetes");
    const target = parseObjectPath(url.pathname, servedResources(sim));
    if (target === undefined) throw new HttpFailure(404, "", {});

    const connection = new Connection(liveApiServers(sim)[0], lifetime);
    const stream = {
      send: (line: object) =>
        connection.deliver(() => {
          onObject();
          onEvent(line as WatchEvent);
        }),
      end: () => connection.deliver(() => connection.end()),
    };
    const abort = (): void => connection.fail(new Error("aborted"));
    signal.addEventListener("abort", abort);
    const untrack = network.track("kubernetes", () => connection.fail(new Error("socket hang up")));
    const timeout = sim.clock.after(seconds * 1_000 + requestTimeoutMs, () =>
      connection.deliver(() => connection.fail(new Error("request timed out"))),
    );
    let stopServing: (() => void) | undefined;
    try {
      const served = { ...setting, history, realClock: sim.clock };
      stopServing = serveWatch(served, { ...target, query: url.searchParams }, stream);
    } catch (error) {
      connection.fail(toHttpFailure(error));
    }
    await connection.closed.finally(() => {
      timeout.cancel();
      untrack();
      signal.removeEventListener("abort", abort);
      stopServing?.();
    });
  };
}

/** The connection of one watch to one API server. */
class Connection {
  /** Resolves if the server ends the watch, and rejects if the connection fails. */
  readonly closed: Promise<void>;
  private resolve!: () => void;
  private reject!: (error: Error) => void;
  private hasFailed = false;

  constructor(
    private readonly server: SimulatedNode | undefined,
    private readonly lifetime: ProcessLifetime,
  ) {
    this.closed = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  /** Runs the client's reaction to something that arrives. A killed process no longer reacts. */
  deliver(react: () => void): void {
    if (this.hasFailed || this.lifetime.isKilled) return;
    if (!servesApi(this.server)) return this.fail(new Error("socket hang up"));
    try {
      react();
    } catch (error) {
      this.fail(error as Error);
    }
  }

  end(): void {
    this.resolve();
  }

  fail(error: Error): void {
    this.hasFailed = true;
    this.reject(error);
  }
}

function servesApi(node: SimulatedNode | undefined): boolean {
  return node?.isUp === true && node.staticPods.get("kube-apiserver")?.isReady === true;
}

/** Stored objects are immutable, and the provider does not modify what it reads. */
function recordWithoutCopying(sim: SimulatedCluster): EventHistory {
  const { store } = internalsOf(sim);
  return recordEvents({
    get resourceVersion() {
      return store.resourceVersion;
    },
    list: (kind) => [...store.peekAll(kind)],
    watch: (listener) => {
      store.onChange((_, event) => listener(event));
      return () => undefined;
    },
  });
}
