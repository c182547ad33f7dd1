import assert from "node:assert/strict";
import { backOff } from "../../../../provider/ports/back-off";

describe("backOff", () => {
  for (const [retryAfterSeconds, expected] of [
    [undefined, [100, 8_000]],
    [2, [2_000, 8_000]],
    [3_600, [5_000, 8_000]],
  ] as const)
    it(`waits once for each delay, with Retry-After ${retryAfterSeconds ?? "absent"}`, async () => {
      const slept: number[] = [];
      const sleep = (ms: number): Promise<void> => Promise.resolve(void slept.push(ms));
      const wait = backOff({ sleep }, [100, 8_000]);
      const results = [await wait(retryAfterSeconds), await wait(retryAfterSeconds), await wait()];
      assert.deepEqual([results, slept], [[true, true, false], expected]);
    });
});
