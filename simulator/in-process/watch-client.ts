import { HttpFailure } from "../../provider/adapters/kubernetes/http-exchange";
import type {
  KubernetesClient,
  WatchEvent,
} from "../../provider/adapters/kubernetes/kubernetes-client";
import { getOrCreate } from "../../provider/model/memoize";
import { internalsOf } from "../cluster/internals";
import type { SimulatedCluster } from "../cluster/types";
import { statusOf, toApiError } from "../kubernetes-api/api-error";
import { servedResources } from "../kubernetes-api/api-resources";
import type { LeaseSetting } from "../kubernetes-api/kubelet-leases";
import { liveApiServers } from "../kubernetes-api/kubernetes-api";
import { parseObjectPath } from "../kubernetes-api/request";
import { serveWatch } from "../kubernetes-api/serve-watch";
import { type EventHistory, recordEvents } from "../kubernetes-api/verbs/read-objects";
import { type ProcessLifetime, requireKubernetesApi } from "./process-lifetime";

/** The real client's timeout of a request. */
const overdueMs = 10_000;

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
    requireKubernetesApi(sim);
    const [server] = liveApiServers(sim);
    const url = new URL(`${path}&timeoutSeconds=${seconds}`, "https://kubernetes");
    const target = parseObjectPath(url.pathname, servedResources(sim));
    if (target === undefined) throw new HttpFailure(404, "", {});
    const cleanUps: (() => void)[] = [];
    const watching = new Promise<void>((resolve, reject) => {
      let isOver = false;
      const fail = (error: Error): void => {
        isOver = true;
        reject(error);
      };
      const deliver = (action: () => void): void => {
        if (isOver || lifetime.isKilled) return;
        if (server?.isUp !== true || server.staticPods.get("kube-apiserver")?.isReady !== true)
          return fail(new Error("socket hang up"));
        try {
          action();
        } catch (error) {
          fail(error as Error);
        }
      };
      const abort = (): void => fail(new Error("aborted"));
      signal.addEventListener("abort", abort);
      const timeout = sim.clock.after(seconds * 1_000 + overdueMs, () =>
        deliver(() => fail(new Error("request timed out"))),
      );
      cleanUps.push(
        () => timeout.cancel(),
        () => signal.removeEventListener("abort", abort),
      );
      const stream = {
        send: (line: object) =>
          deliver(() => {
            onObject();
            onEvent(line as WatchEvent);
          }),
        end: () => deliver(resolve),
      };
      const served = { ...setting, history, realClock: sim.clock };
      try {
        cleanUps.push(serveWatch(served, { ...target, query: url.searchParams }, stream));
      } catch (error) {
        fail(toHttpFailure(error));
      }
    });
    await watching.finally(() => cleanUps.forEach((cleanUp) => cleanUp()));
  };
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
