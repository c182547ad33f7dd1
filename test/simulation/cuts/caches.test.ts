import assert from "node:assert/strict";
import { mock } from "node:test";
import type { RunState, Step } from "../../../provider/run/job/run-state";
import { steps } from "../../../provider/run/upgrade/steps";
import { drawRow } from "../bad-changes/promises/row";
import { runHourly } from "./compare-row";

/** Empties every `jobCache` before each execution of a step. Returns how many it has emptied so far. */
function emptyCachesBeforeSteps(): () => number {
  let emptied = 0;
  for (const step of new Set<Step>(Object.values(steps).flat())) {
    const { action } = step;
    mock.method(step, "action", (run: RunState) => {
      emptied += run.progress.caches.size;
      run.progress.caches.clear();
      return action(run);
    });
  }
  return () => emptied;
}

describe("emptying the caches of a job between its steps", () => {
  afterEach(() => mock.restoreAll());

  for (const seed of [1, 3, 8, 10, 13, 15])
    it(`changes no verdict in row ${seed} of the promises`, async () => {
      const expected = await runHourly(drawRow(seed), false);
      const emptied = emptyCachesBeforeSteps();
      assert.deepEqual(await runHourly(drawRow(seed), false), expected);
      assert.ok(emptied() > 0);
    });
});
