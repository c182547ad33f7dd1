import assert from "node:assert/strict";
import { timeOfDay } from "../../../../../provider/ports";
import {
  countingSuspension,
  pacedClock,
  systemClock,
} from "../../../../../provider/adapters/system/clock";
import { readPace } from "../../../../../provider/adapters/system/environment";

describe("systemClock", () => {
  it("tells the time of this machine and sleeps at least as long as asked", async () => {
    // Only this follows a machine's clock that is set, or a machine that was suspended, after this process began.
    assert.ok(Math.abs(timeOfDay(systemClock) - Date.now()) < 60_000);
    const started = systemClock.now();
    await systemClock.sleep(20);
    // Timers may fire up to a millisecond early against the wall clock.
    assert.ok(systemClock.now() - started >= 19);
  });
});

describe("countingSuspension", () => {
  it("tells the time of this machine", () => {
    const clock = countingSuspension(systemClock);
    // Some systems tell whole seconds only.
    assert.ok(Math.abs(clock.now() - systemClock.now()) <= 1_500);
  });

  it("goes on while the machine is suspended", () => {
    let uptimeSeconds = 500;
    const standing = { now: () => 1_000_000, sleep: () => Promise.resolve() };
    const clock = countingSuspension(standing, () => uptimeSeconds);
    assert.equal(clock.now(), 1_000_000);
    uptimeSeconds += 3_600;
    assert.equal(clock.now(), 4_600_000);
  });
});

describe("pacedClock", () => {
  it("shortens sleeps and leaves the time alone", async () => {
    const slept: number[] = [];
    const sleep = (ms: number) => Promise.resolve(void slept.push(ms));
    const clock = pacedClock({ now: () => 42, sleep }, 0.5);
    await clock.sleep(5_000);
    assert.deepEqual(slept, [2_500]);
    assert.equal(clock.now(), 42);
  });
});

describe("readPace", () => {
  it("reads a share from 0.05 to 1, and takes everything else for 1", () => {
    assert.equal(readPace("0.2"), 0.2);
    for (const text of [undefined, "", "0", "0.01", "-1", "2", "fast", "NaN"]) {
      assert.equal(readPace(text), 1);
    }
  });
});
