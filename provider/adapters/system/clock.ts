import { uptime } from "node:os";
import type { Clock } from "../../ports";

/** `now` is monotonic, so that changing the system clock neither shortens nor extends a wait. */
export const systemClock: Clock = {
  now: () => Math.floor(performance.timeOrigin + performance.now()),
  timeOfDay: () => Date.now(),
  sleep: (ms) =>
    new Promise((resolve) => {
      setTimeout(resolve, ms);
    }),
};

/**
 * A clock that also counts time during which this machine is suspended. `performance.now` excludes that time on
 * Linux; `os.uptime` does not (libuv v1.x src/unix/linux.c uv_uptime, Linux fs/proc/uptime.c).
 */
export function countingSuspension(clock: Clock, uptimeSeconds: () => number = uptime): Clock {
  const bootedAt = clock.now() - uptimeSeconds() * 1000;
  return {
    now: () => Math.floor(bootedAt + uptimeSeconds() * 1000),
    sleep: (ms) => clock.sleep(ms),
  };
}

/** Scales sleeps and observation periods by `pace`, since the simulator is faster than a real cluster. Time and deadlines are unaffected. */
export function pacedClock(clock: Clock, pace: number): Clock {
  return { ...clock, pace, sleep: (ms) => clock.sleep(ms * pace) };
}

/** Calls `callback` at an interval until the returned function is called. Does not keep the process alive. */
export function repeatEvery(ms: number, callback: () => void): () => void {
  const timer = setInterval(callback, ms).unref();
  return () => {
    clearInterval(timer);
  };
}
