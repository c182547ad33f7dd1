import { reconcileAfter } from "../../../../simulator/cluster/internals";
import type { SimulatedCluster } from "../../../../simulator/cluster/types";
import { type Disturbance, hourMs, minuteMs } from "./scenario";

/** When a disturbance is active. Times are those of the simulated clock. */
export interface Schedule {
  /** `life` identifies a pod or a boot, for a disturbance that follows every restart. */
  readonly isOn: (life?: string) => boolean;
  /** Whether it has been active at any moment since then. */
  readonly wasOnSince: (time: number) => boolean;
}

/** Stands for days: it is longer than any time for which a run waits or looks back. */
export const longAgoMs = 8 * hourMs;

/** How long before the first job a disturbance must be installed. */
export function leadMs({ when, lengthMs, pauseMs = 0 }: Disturbance): number {
  if (when === "periodically") return lengthMs + pauseMs + 10 * minuteMs;
  return when === "for days" || when === "after every restart" ? 50 * minuteMs : 10 * minuteMs;
}

export function createSchedule(
  sim: SimulatedCluster,
  disturbance: Disturbance,
  firstJobAt: number,
): Schedule {
  const { clock } = sim;
  const { when, lengthMs, atMs = 0, pauseMs = hourMs } = disturbance;
  const endsByLife = new Map<string, number>();
  let endsAt = -Infinity;
  const begin = (forMs: number): number => {
    endsAt = clock.now() + forMs;
    reconcileAfter(sim, 1);
    reconcileAfter(sim, forMs);
    return endsAt;
  };
  const repeat = (): void => {
    begin(lengthMs);
    clock.after(lengthMs + pauseMs, repeat);
  };
  const untilJobMs = firstJobAt - clock.now();
  const earlierMs = 45 * minuteMs;
  if (when === "once") clock.after(untilJobMs + atMs, () => begin(lengthMs));
  if (when === "periodically")
    clock.after(minuteMs + ((untilJobMs + atMs - minuteMs) % (lengthMs + pauseMs)), repeat);
  if (when === "for days" || when === "long after a cancelled job")
    clock.after(untilJobMs - earlierMs, () => begin(earlierMs + lengthMs));
  return {
    isOn: (life = "") => {
      if (when !== "after every restart") return clock.now() < endsAt;
      if (!endsByLife.has(life)) endsByLife.set(life, begin(lengthMs));
      return clock.now() < (endsByLife.get(life) ?? 0);
    },
    wasOnSince: (time) => endsAt > time,
  };
}
