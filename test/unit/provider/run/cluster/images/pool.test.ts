import assert from "node:assert/strict";
import fc from "fast-check";
import { runPool } from "../../../../../../provider/run/cluster/images/pool";
import { settle, virtualClock } from "../../../../../../simulator/cluster/clocks";

interface Watched {
  readonly started: readonly number[];
  readonly ended: readonly number[];
  readonly peak: number;
  readonly failed: readonly number[];
}

/** Processes items with these durations. The `failing` ones throw at their end. */
async function watchPool(
  lengths: readonly number[],
  limit: number,
  failing: readonly number[] = [],
): Promise<Watched> {
  const clock = virtualClock();
  const started: number[] = [];
  const ended: number[] = [];
  let peak = 0;
  const failures = await settle(
    clock,
    runPool({
      items: lengths.map((_, index) => index),
      limit,
      work: async (item) => {
        started.push(item);
        peak = Math.max(peak, started.length - ended.length);
        await new Promise<void>((resolve) => void clock.after(lengths[item] ?? 0, resolve));
        ended.push(item);
        if (failing.includes(item)) throw new Error(`item ${item}`);
      },
    }),
  );
  return { started, ended, peak, failed: failures.map(({ item }) => item) };
}

describe("runPool", () => {
  it("processes every item once, within the concurrency limit", async () => {
    const lengths = fc.array(fc.integer({ min: 1, max: 50 }), { maxLength: 12 });
    await fc.assert(
      fc.asyncProperty(lengths, fc.integer({ min: 1, max: 5 }), async (items, limit) => {
        const { ended, peak, failed } = await watchPool(items, limit);
        assert.deepEqual(
          ended.toSorted((left, right) => left - right),
          items.map((_, index) => index),
        );
        assert.ok(peak <= limit);
        assert.deepEqual(failed, []);
      }),
      { numRuns: 50 },
    );
  });

  it("starts nothing after a failure, and lets running items finish", async () => {
    const { started, ended, failed } = await watchPool([10, 30, 10, 10], 2, [0]);
    assert.deepEqual(started, [0, 1]);
    assert.deepEqual(ended, [0, 1]);
    assert.deepEqual(failed, [0]);
  });

  it("returns the failures of all running items", async () => {
    const { failed } = await watchPool([10, 20, 10], 2, [0, 1]);
    assert.deepEqual(failed, [0, 1]);
  });
});
