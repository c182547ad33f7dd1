import { clockSkewOf } from "../cluster/defects/passive-defects";
import { nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";

const timestamps = new Set([
  "startedAt",
  "finishedAt",
  "startTime",
  "lastTransitionTime",
  "lastHeartbeatTime",
]);

/** A kubelet stamps the status of its pods and of its Node with its own clock. The store has the true times. */
export function withNodeClock(sim: SimulatedCluster, object: KubernetesObject): KubernetesObject {
  const { kind, metadata, status } = object;
  if (sim.defects.size === 0 || status === undefined || (kind !== "Pod" && kind !== "Node"))
    return object;
  const skewMs = clockSkewOf(sim, kind === "Node" ? metadata.name : (nodeNameOf(object) ?? ""));
  if (skewMs === 0) return object;
  function shift(this: { readonly status?: unknown }, key: string, value: unknown): unknown {
    // The control plane writes the conditions of a silent node.
    if (!timestamps.has(key) || typeof value !== "string" || this.status === "Unknown")
      return value;
    return new Date(Date.parse(value) + skewMs).toISOString().replace(/\.\d+Z$/, "Z");
  }
  return { ...object, status: JSON.parse(JSON.stringify(status, shift)) as typeof status };
}
