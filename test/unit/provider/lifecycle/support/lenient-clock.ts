import type { Clock } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";

const longMs = 9_000;

/** A clock for tests against the simulator on a slow machine: deadlines are far away, and long timeouts never fire. */
export const lenientClock: Clock = {
  now: () => systemClock.now() + 600_000,
  sleep: (ms) => (ms >= longMs ? new Promise(() => undefined) : systemClock.sleep(ms)),
};
