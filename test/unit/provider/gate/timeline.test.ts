import assert from "node:assert/strict";
import { buildTimeline } from "../../../../provider/gate/timeline";

const hourMs = 3_600_000;
const time = (hour: number): string => new Date(hour * hourMs).toISOString();
const hourOf = (at: number): number => Math.round((at / hourMs) * 100) / 100;
const period = (since: number, until?: number) => ({
  since: time(since),
  until: until === undefined ? null : time(until),
});
const restarts = (...hours: number[]) => ({ restarts: hours.map(time) });
const left = (hour: number) => ({ talos: [{ version: "1.13.0", ...period(0, hour) }] });

/** Updates as `1 2! 3-4`: at hour 1, a failed one at hour 2, and one from hour 3 to 4. */
function timelineOf(jobs: string, history: object) {
  const updates = jobs.split(" ").map((job) => {
    const [from = 0, to = from] = job.replace("!", "").split("-").map(Number);
    return { startedAt: from * hourMs, endedAt: to * hourMs, hasSucceeded: !job.endsWith("!") };
  });
  return buildTimeline({ talos: [], kubernetes: [], lastRun: null, ...history }, updates.reverse());
}

describe("buildTimeline", () => {
  const many = Array.from({ length: 50 }, (_, index) => 20 + index / 100);
  const gaps: readonly [string, jobs: string, history: object, gaps: string][] = [
    ["successful updates", "1 2 3", {}, ""],
    ["failed updates", "1 2! 3! 4 5! 6", {}, "2-4 5-6"],
    ["a failed last update", "1 2! 3!", {}, "2-Infinity"],
    ["failed updates and a restart", "1 2! 3", restarts(2.5), "2-3 confirmed"],
    ["failed updates after a restart", "1 2! 3", restarts(2), "2-3"],
    ["stopped updates", "1 2! 3! 4", { stops: [period(2, 3)] }, ""],
    ["failures around a stop", "1! 2! 3! 4", { stops: [period(9, 9), period(2, 2)] }, "1-2 3-4"],
    [
      "outages",
      "1 2 3 4",
      { outages: [period(2, 3), period(4)] },
      "2-3 confirmed 4-Infinity confirmed",
    ],
    ["a failure before an outage", "1! 2 3 4", { outages: [period(3, 4)] }, "1-2 3-4 confirmed"],
    ["a restart between hourly updates", "1 2.4 3", restarts(2), ""],
    ["a long pause", "1 9", restarts(0.5, 9.5), ""],
    ["a long pause with restarts", "1 2.6 9 10", restarts(2, 2.5, 9.5), "1-2.5"],
    ["a restart during the next update", "1 9-9.1", restarts(9.05), "1-9.05"],
    ["a pause, a failure and a restart", "1 9! 9.2", restarts(9.1), "1-9.1 9-9.2 confirmed"],
    ["two pauses around a failure", "1 5! 9", restarts(3), "1-3 5-9"],
    ["a long update", "1-5 6", restarts(3), ""],
    ["a long update that left a version", "1-5 6", { ...left(1.1), ...restarts(3) }, ""],
    ["a pause before the oldest of too many restarts", "1 9", restarts(...many), "1-9"],
    ["a pause after them", "30 39", restarts(...many), ""],
    ["a run that failed after its checks", "1 2-3! 4", left(2.1), "2.1-4"],
    ["a failed run before a later record", "1 2! 3", left(3.5), "2-3"],
    ["a pause among too many restarts", "20.01 23", restarts(...many, 24), "20.01-20.49"],
    ["a killed run", "1 4", { ...left(2), ...restarts(2, 2.5) }, "2-2.5"],
  ];
  for (const [what, jobs, history, expected] of gaps)
    it(`has the gaps "${expected}" after ${what}`, () => {
      const texts = timelineOf(jobs, history).gaps.map(
        ({ from, to, isConfirmed }) =>
          `${hourOf(from)}-${hourOf(to)}${isConfirmed ? " confirmed" : ""}`,
      );
      assert.equal(texts.join(" "), expected);
    });

  const lastRun = (result: string) => ({ lastRun: { result, time: time(7) } });
  const seen: readonly [string, jobs: string, history: object, hours: number[]][] = [
    ["a successful update, not a failed one", "1 2!", {}, [1]],
    ["the first minute of a long update", "1-5", {}, [1.02]],
    ["no update during an outage", "1 2 3 4", { outages: [period(2, 4)] }, [1, 4]],
    ["the start and the end of a record", "1", left(2), [0, 1, 2]],
    ["a successful run", "1", lastRun("succeeded"), [1, 7]],
    ["no failed run", "1", lastRun("failed"), [1]],
  ];
  for (const [what, jobs, history, expected] of seen)
    it(`counts as a healthy observation ${what}`, () => {
      assert.deepEqual(timelineOf(jobs, history).seen.map(hourOf), expected);
    });
});
