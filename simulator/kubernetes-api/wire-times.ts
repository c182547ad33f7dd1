import { simulationEpoch } from "../cluster/clocks";

const timeFields = new Set(["startedAt", "finishedAt", "lastTransitionTime"]);

/** Serializes a response. The times in the status of a pod become real ones, since clients compare them with their clock. */
export function toWireJson(body: unknown, calendar: (simulatedTime: number) => Date): string {
  const toRealTime = (key: string, value: unknown): unknown => {
    if (typeof value !== "string" || !timeFields.has(key)) return value;
    const simulatedTime = Date.parse(value) - simulationEpoch;
    // The initial pods stay as old as their nodes. Otherwise they would appear to have restarted.
    if (Number.isNaN(simulatedTime) || simulatedTime <= 0) return value;
    return calendar(simulatedTime)
      .toISOString()
      .replace(/\.\d+Z$/, "Z");
  };
  return JSON.stringify(body, (key, value: unknown): unknown =>
    key === "status" && isPodStatus(value) ? JSON.parse(JSON.stringify(value, toRealTime)) : value,
  );
}

function isPodStatus(status: unknown): boolean {
  return typeof status === "object" && status !== null && "containerStatuses" in status;
}
