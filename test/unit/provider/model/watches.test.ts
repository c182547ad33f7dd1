import assert from "node:assert/strict";
import {
  endOfLastWatch,
  lastWatchMs,
  mayHaveReturned,
  secondTryOf,
  secondTryWatchMs,
} from "../../../../provider/model/watches";

const minuteMs = 60_000;

describe("the watch of a second try", () => {
  for (const [failedAfter, expected] of [
    [-1, 0],
    [4, 8],
    [15, 30],
    [16, 30],
    [Infinity, 30],
  ] as const)
    it(`lasts ${expected} minutes after a failure that took ${failedAfter}`, () => {
      assert.equal(secondTryWatchMs(failedAfter * minuteMs), expected * minuteMs);
    });

  const hop = { kind: "talos", to: "1.13.4" } as const;
  for (const [title, recorded, isDue] of [
    ["the same hop", hop, true],
    ["another version", { ...hop, to: "1.13.5" }, false],
    ["another component", { ...hop, kind: "kubernetes" }, false],
    ["a rollback that has not ended", undefined, false],
  ] as const)
    it(`is ${isDue ? "" : "not "}due after ${title}`, () => {
      const secondTry = { watchMs: 1, hop: recorded };
      assert.equal(secondTryOf({ secondTry }, hop), isDue ? secondTry : undefined);
    });
});

describe("the last watch of a hop, whose last node returned at minute 60", () => {
  for (const [title, since, soak, expected] of [
    ["no workload", [], 0, -Infinity],
    ["workloads that have worked for two minutes", [30, 58], 10, -Infinity],
    ["one that has worked for a minute", [30, 59], 0, 61],
    ["one that starts on the last node", [30, 60], 0, 62],
    ["one that is slow to start", [61, 65], 0, 62],
    ["a shorter soak", [60], 1, 62],
    ["a longer soak", [60], 10, 70],
  ] as const)
    it(`ends at ${expected} with ${title}`, () => {
      const end = endOfLastWatch({
        returnedAt: 60 * minuteMs,
        workingSince: since.map((each) => each * minuteMs),
        provenMs: 2 * minuteMs,
        watchMs: lastWatchMs({ soakMs: soak * minuteMs }),
      });
      assert.equal(end / minuteMs, expected);
    });
});

describe("mayHaveReturned", () => {
  for (const [retriedSignals, signal, expected] of [
    [undefined, "boots", true],
    [[], "pods", true],
    [["pods"], "pods", true],
    [["recovery"], "health-check", true],
    [["boots"], "node-pressure", true],
    [["recovery"], "node-pressure", false],
    [["boots"], "pods", false],
    [["recovery", "boots"], "boots", true],
  ] as const)
    it(`is ${expected} for ${signal} after [${retriedSignals?.join() ?? "unknown"}]`, () => {
      assert.equal(mayHaveReturned({ retriedSignals }, { signal }), expected);
    });
});
