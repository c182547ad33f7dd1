import assert from "node:assert/strict";
import { timeOfDay } from "../../../../../provider/ports";
import {
  countingSuspension,
  pacedClock,
  systemClock,
} from "../../../../../provider/adapters/system/clock";
import { readPace } from "../../../../../provider/adapters/system/environment";

describe("systemClock", () => {
  it("returns the system time and sleeps for at least the requested duration", async () => {
    // Only timeOfDay follows clock changes and suspension after the process has started.
    assert.ok(Math.abs(timeOfDay(systemClock) - Date.now()) < 60_000);
    const started = systemClock.now();
    await systemClock.sleep(20);
    // Timers may fire up to a millisecond early against the wall clock.
    assert.ok(systemClock.now() - started >= 19);
  });
});

describe("countingSuspension", () => {
  it("returns the system time", () => {
    const clock = countingSuspension(systemClock);
    // Some systems report uptime in seconds only.
    assert.ok(Math.abs(clock.now() - systemClock.now()) <= 1_500);
  });

  it("advances while the machine is suspended", () => {
    let uptimeSeconds = 500;
    const standing = { now: () => 1_000_000, sleep: () => Promise.resolve() };
    const clock = countingSuspension(standing, () => uptimeSeconds);
    assert.equal(clock.now(), 1_000_000);
    uptimeSeconds += 3_600;
    assert.equal(clock.now(), 4_600_000);
  });
});

describe("pacedClock", () => {
  it("shortens sleeps without changing the time", async () => {
    const slept: number[] = [];
    const sleep = (ms: number) => Promise.resolve(void slept.push(ms));
    const clock = pacedClock({ now: () => 42, sleep }, 0.5);
    await clock.sleep(5_000);
    assert.deepEqual(slept, [2_500]);
    assert.equal(clock.now(), 42);
  });
});

describe("readPace", () => {
  it("accepts 0.05 to 1 and defaults to 1", () => {
    assert.equal(readPace("0.2"), 0.2);
    for (const text of [undefined, "", "0", "0.01", "-1", "2", "fast", "NaN"]) {
      assert.equal(readPace(text), 1);
    }
  });
});
