import type { Clock } from "../../../../../provider/ports";
import { systemClock } from "../../../../../provider/adapters/system/clock";

const longMs = 9_000;

/**
 * For tests whose sandbox does answer, on however slow a machine: deadlines lie far ahead, and a long wait for an answer
 * never runs out.
 */
export const patientClock: Clock = {
  now: () => systemClock.now() + 600_000,
  sleep: (ms) => (ms >= longMs ? new Promise(() => undefined) : systemClock.sleep(ms)),
};
