import { internalsOf, requestReconcile } from "../internals";
import { isJsonObject, type JsonObject } from "../json";
import type { SimulatedCluster } from "../types";

/**
 * Sets a pressure condition of a Node, with the taint that the node lifecycle controller adds for it (Kubernetes
 * documentation, Node-pressure Eviction). Its pods keep running.
 */
export function setPressure(
  sim: SimulatedCluster,
  node: string,
  resource: "Disk" | "Memory" | "PID",
  status: "True" | "False",
): void {
  const { store } = internalsOf(sim);
  const object = store.get("Node", undefined, node);
  if (object === undefined) return;
  const type = `${resource}Pressure`;
  const key = `node.kubernetes.io/${resource.toLowerCase()}-pressure`;
  const taints = entriesOf(object.spec, "taints").filter((taint) => taint.key !== key);
  if (status === "True") taints.push({ key, effect: "NoSchedule" });
  const others = entriesOf(object.status, "conditions").filter((each) => each.type !== type);
  store.write({
    ...object,
    spec: { ...(object.spec as object), taints },
    status: { ...(object.status as object), conditions: [...others, { type, status }] },
  });
  requestReconcile(sim);
}

function entriesOf(part: unknown, field: string): JsonObject[] {
  const list = isJsonObject(part) ? part[field] : undefined;
  return Array.isArray(list) ? list.filter(isJsonObject) : [];
}
