import assert from "node:assert/strict";
import { ObservedClock } from "../../../../../../provider/run/job/connection/observed-clock";

describe("ObservedClock", () => {
  type Event = "10 s pass" | "pause" | "resume" | "sleep on macOS" | "sleep on Linux";
  const rows: readonly (readonly [readonly Event[], { seconds: number; sleeps: number }])[] = [
    [["10 s pass", "10 s pass"], { seconds: 20, sleeps: 0 }],
    [["10 s pass", "pause", "10 s pass"], { seconds: 10, sleeps: 0 }],
    [["pause", "10 s pass", "pause", "resume", "10 s pass"], { seconds: 10, sleeps: 0 }],
    [["10 s pass", "sleep on macOS", "10 s pass"], { seconds: 20, sleeps: 1 }],
    [["10 s pass", "sleep on Linux", "10 s pass"], { seconds: 20, sleeps: 1 }],
    [["pause", "sleep on macOS", "resume", "10 s pass"], { seconds: 10, sleeps: 1 }],
  ];
  for (const [events, expected] of rows)
    it(`has seen ${expected.seconds} s after: ${events.join(", ")}`, () => {
      let [now, timeOfDay] = [0, 0];
      const sleep = () => Promise.resolve();
      const clock = new ObservedClock({ now: () => now, timeOfDay: () => timeOfDay, sleep });
      for (const event of events) {
        const ms = event === "10 s pass" ? 10_000 : 3_600_000;
        if (event === "pause" || event === "resume") clock[event]();
        else [now, timeOfDay] = [now + (event === "sleep on Linux" ? 0 : ms), timeOfDay + ms];
        clock.now();
      }
      assert.deepEqual({ seconds: clock.now() / 1_000, sleeps: clock.sleeps }, expected);
    });
});
