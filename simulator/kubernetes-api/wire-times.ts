import { simulationEpoch } from "../cluster/clocks";
import { isMirrorPod } from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";

const timeFields = new Set(["startedAt", "finishedAt", "lastTransitionTime"]);

/** Serializes a response. The times in the status of a pod become real ones, since clients compare them with their clock. */
export function toWireJson(body: unknown, calendar: (simulatedTime: number) => Date): string {
  const toRealTime = (key: string, value: unknown): unknown => {
    if (typeof value !== "string" || !timeFields.has(key)) return value;
    const simulatedTime = Date.parse(value) - simulationEpoch;
    // The initial pods have been running for a while.
    if (Number.isNaN(simulatedTime) || simulatedTime <= 0) return value;
    return calendar(simulatedTime)
      .toISOString()
      .replace(/\.\d+Z$/, "Z");
  };
  return JSON.stringify(body, (_key, value: unknown): unknown => {
    if (!isWorkloadPod(value)) return value;
    return { ...value, status: JSON.parse(JSON.stringify(value.status, toRealTime)) as unknown };
  });
}

/** Clients compare the times of a static pod with those of its node, which stay simulated. */
function isWorkloadPod(value: unknown): value is KubernetesObject {
  const object = (value ?? {}) as KubernetesObject;
  return isPodStatus(object.status) && !isMirrorPod(object);
}

function isPodStatus(status: unknown): boolean {
  return typeof status === "object" && status !== null && "containerStatuses" in status;
}
