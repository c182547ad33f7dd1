import { uptime } from "node:os";
import type { Clock } from "../../ports";

/**
 * Time counted on from the start of the process, so that setting the machine's clock neither ends a wait nor makes
 * it longer.
 */
export const systemClock: Clock = {
  now: () => Math.floor(performance.timeOrigin + performance.now()),
  timeOfDay: () => Date.now(),
  sleep: (ms) =>
    new Promise((resolve) => {
      setTimeout(resolve, ms);
    }),
};

/**
 * The same clock, but time in which this machine is suspended counts as well. `performance.now` leaves it out on
 * Linux; `os.uptime` does not (libuv v1.x src/unix/linux.c uv_uptime, Linux fs/proc/uptime.c).
 */
export function countingSuspension(clock: Clock, uptimeSeconds: () => number = uptime): Clock {
  const bootedAt = clock.now() - uptimeSeconds() * 1000;
  return {
    now: () => Math.floor(bootedAt + uptimeSeconds() * 1000),
    sleep: (ms) => clock.sleep(ms),
  };
}

/**
 * A clock whose sleeps take a share of their time. A sandbox lives faster than a cluster: looks at it may follow
 * each other faster too. Time itself, and with it every deadline, stays what it is.
 */
export function pacedClock(clock: Clock, pace: number): Clock {
  return { ...clock, sleep: (ms) => clock.sleep(ms * pace) };
}

/** Calls back every so many milliseconds until the returned function is called. Does not keep the process alive. */
export function repeatEvery(ms: number, callback: () => void): () => void {
  const timer = setInterval(callback, ms).unref();
  return () => {
    clearInterval(timer);
  };
}
