import type { SimulatedClock } from "../cluster/clocks";
import { requirePermission } from "../cluster/defects/passive-defects";
import { requireCapacity, watchFailure } from "../cluster/faults/kubernetes-faults";
import type { SimulatedCluster } from "../cluster/types";
import { ApiError, statusOf, toApiError } from "./api-error";
import { groupVersionOf } from "./api-resources";
import type { LeaseSetting } from "./kubelet-leases";
import { readableObjects } from "./readable-objects";
import type { ObjectRequest } from "./request";
import { type EventHistory, watchObjects } from "./verbs/read-objects";
import { withNodeClock } from "./node-clocks";

interface WatchSetting extends LeaseSetting {
  readonly history: EventHistory;
  /** Times `timeoutSeconds`. */
  readonly realClock: Pick<SimulatedClock, "after">;
}

/** The response to a watch request, independent of its transport. */
interface WatchStream {
  readonly send: (line: object) => void;
  readonly end: () => void;
}

/**
 * Serves a watch until its timeout, or until the returned function is called. An expired resource version is reported
 * in the stream, which then ends (observed with kube-apiserver 1.35.0).
 *
 * @throws ApiError or ClusterError, before anything is sent.
 */
export function serveWatch(
  setting: WatchSetting,
  target: ObjectRequest & { readonly query: URLSearchParams },
  stream: WatchStream,
): () => void {
  const { sim, history, realClock } = setting;
  const { resource, query } = target;
  requireCapacity(sim);
  requirePermission(sim, { verb: "watch", resource: resource.plural });
  const { send, end } = withFaults(sim, stream);
  try {
    // The first events come from the readable objects, and the later ones from the store.
    let isListing = (query.get("resourceVersion") ?? "0") === "0";
    const stop = watchObjects({ store: readableObjects(setting), history }, target, (line) =>
      send(isListing ? line : { ...line, object: withNodeClock(sim, line.object) }),
    );
    isListing = false;
    const seconds = Number(query.get("timeoutSeconds") ?? "0");
    const finish = (): void => {
      stop();
      // Kubernetes: apiserver/pkg/storage/cacher/cache_watcher.go, nextBookmarkTime.
      const metadata = { resourceVersion: String(sim.kubernetes.resourceVersion) };
      const object = { kind: resource.kind, apiVersion: groupVersionOf(resource), metadata };
      if (query.get("allowWatchBookmarks") === "true") send({ type: "BOOKMARK", object });
      end();
    };
    const limit = seconds > 0 ? realClock.after(seconds * 1000, finish) : undefined;
    return () => {
      stop();
      limit?.cancel();
    };
  } catch (error) {
    const apiError = toApiError(error);
    if (apiError.code !== 410) throw apiError;
    stream.send({ type: "ERROR", object: statusOf(apiError) });
    stream.end();
    return () => undefined;
  }
}

const expiredStatus = statusOf(
  new ApiError({ code: 410, reason: "Expired" }, "too old resource version"),
);

/** A watch that has lost one line delivers no later one, even if the fault is cleared. */
function withFaults(sim: SimulatedCluster, { send, end }: WatchStream): WatchStream {
  let failure: ReturnType<typeof watchFailure>;
  return {
    send: (line) => {
      if (failure !== undefined) return;
      failure = watchFailure(sim);
      if (failure === undefined) send(line);
      if (failure === "expired") send({ type: "ERROR", object: expiredStatus });
      if (failure === "expired" || failure === "broken") end();
    },
    end: () => {
      if (failure === undefined || failure === "stale") end();
    },
  };
}
