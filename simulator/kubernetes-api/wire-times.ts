import { simulationEpoch } from "../cluster/clocks";

const timeFields = new Set(["startedAt", "finishedAt", "lastTransitionTime"]);

/** What a cluster has from its creation has been running for a while. */
const initialAgeMs = 600_000;

/** Serializes a response. The times in the status of a pod become real ones, since clients compare them with their clock. */
export function toWireJson(body: unknown, calendar: (simulatedTime: number) => Date): string {
  const toRealTime = (key: string, value: unknown): unknown => {
    if (typeof value !== "string" || !timeFields.has(key)) return value;
    const simulatedTime = Date.parse(value) - simulationEpoch;
    if (Number.isNaN(simulatedTime)) return value;
    const time =
      simulatedTime > 0
        ? calendar(simulatedTime).getTime()
        : calendar(0).getTime() + simulatedTime - initialAgeMs;
    return new Date(time).toISOString().replace(/\.\d+Z$/, "Z");
  };
  return JSON.stringify(body, (key, value: unknown): unknown =>
    key === "status" && isPodStatus(value) ? JSON.parse(JSON.stringify(value, toRealTime)) : value,
  );
}

function isPodStatus(status: unknown): boolean {
  return typeof status === "object" && status !== null && "containerStatuses" in status;
}
