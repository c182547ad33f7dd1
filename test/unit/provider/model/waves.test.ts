import assert from "node:assert/strict";
import fc from "fast-check";
import { waveSizes, waveWidth, workerLimit } from "../../../../provider/model/waves";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

function limitOf(request: Parameters<typeof workerLimit>[0], workers: number): number {
  return workerLimit(request, buildSnapshot({ workers }).nodes);
}

describe("workerLimit", () => {
  it("uses a count as given", () => {
    assert.equal(limitOf({ kind: "count", count: 3 }, 10), 3);
  });

  it("rounds a percentage down, to at least one", () => {
    assert.equal(limitOf({ kind: "percent", percent: 50 }, 5), 2);
    assert.equal(limitOf({ kind: "percent", percent: 10 }, 5), 1);
    assert.equal(limitOf({ kind: "percent", percent: 100 }, 0), 1);
  });

  it("leaves one worker for the evicted pods", () => {
    assert.equal(limitOf({ kind: "count", count: 2 }, 2), 1);
    assert.equal(limitOf({ kind: "percent", percent: 100 }, 4), 3);
  });

  it("counts a worker that only the run has cordoned as schedulable", () => {
    const parallel = { kind: "count", count: 3 } as const;
    const ours = { unschedulable: true, cordonState: "false" };
    const snapshot = withNode(buildSnapshot({ workers: 4 }), "demo-worker-1", ours);
    assert.equal(workerLimit(parallel, snapshot.nodes), 3);
    const humans = withNode(snapshot, "demo-worker-1", { ...ours, cordonState: "true" });
    assert.equal(workerLimit(parallel, humans.nodes), 2);
  });

  it("is at least one, at most what is requested, and never all workers", () => {
    const request = fc.oneof(
      fc.record({ kind: fc.constant("count" as const), count: fc.integer({ min: 1, max: 60 }) }),
      fc.record({
        kind: fc.constant("percent" as const),
        percent: fc.integer({ min: 1, max: 100 }),
      }),
    );
    fc.assert(
      fc.property(request, fc.integer({ min: 0, max: 50 }), (parallelism, workers) => {
        const limit = limitOf(parallelism, workers);
        const requested =
          parallelism.kind === "count" ? parallelism.count : (workers * parallelism.percent) / 100;
        assert.ok(Number.isInteger(limit) && limit >= 1);
        assert.ok(limit === 1 || (limit <= requested && limit < workers));
        const isMost = limit + 1 > requested || limit + 1 >= workers;
        assert.ok(isMost, `${String(limit)} of ${String(workers)}`);
      }),
    );
  });

  it("does not count a worker that the user cordoned", () => {
    const snapshot = withNode(buildSnapshot({ workers: 3 }), "demo-worker-1", {
      unschedulable: true,
    });
    assert.equal(workerLimit({ kind: "count", count: 2 }, snapshot.nodes), 1);
  });
});

describe("waveWidth", () => {
  it("doubles only when the whole wave before has passed", () => {
    const passed = [0, 1, 2, 3, 6, 7, 14, 15, 100];
    assert.deepEqual(
      passed.map((count) => waveWidth(count, 12)),
      [1, 2, 2, 4, 4, 8, 8, 12, 12],
    );
  });
});

describe("waveSizes", () => {
  const rows = [
    { workers: 0, limit: 3, passed: 0, sizes: [] },
    { workers: 3, limit: 1, passed: 0, sizes: [1, 1, 1] },
    { workers: 10, limit: 2, passed: 0, sizes: [1, 2, 2, 2, 2, 1] },
    { workers: 50, limit: 12, passed: 0, sizes: [1, 2, 4, 8, 12, 12, 11] },
    { workers: 20, limit: 12, passed: 30, sizes: [12, 8] },
  ];
  for (const { workers, limit, passed, sizes } of rows)
    it(`splits ${workers} workers after ${passed} others, with a limit of ${limit}`, () => {
      assert.deepEqual(waveSizes(workers, limit, passed), sizes);
    });
});
