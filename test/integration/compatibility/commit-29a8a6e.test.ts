import assert from "node:assert/strict";
import { cordonedNodes } from "../../simulation/node-objects";
import { versions } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

/** Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed. */
describe("data stored by the package of commit 29a8a6e", () => {
  for (const [scenario, code] of [
    ["breaks-pods", "CHANGE_BREAKS_PODS"],
    ["breaks-node", "CHANGE_BREAKS_NODE"],
  ] as const) {
    it(`keeps failing with ${code}, and changes no further node`, async () => {
      const { nextJob, changes } = await restoreRun("29a8a6e", scenario);
      assert.deepEqual([await nextJob(), await nextJob()], [code, code]);
      assert.deepEqual(changes(), []);
    });

    it(`rolls back after ${code} when the previous version is requested`, async () => {
      const { sim, nextJob, slots } = await restoreRun("29a8a6e", scenario);
      assert.deepEqual([await nextJob(versions), await nextJob(versions)], ["done", "same"]);
      assert.deepEqual([slots()[0], cordonedNodes(sim)], ["1.13.0", []]);
    });
  }

  it("finishes an open rollback without repeating it, and refuses that version after one more try", async () => {
    const { nextJob, changes } = await restoreRun("29a8a6e", "open-rollback");
    assert.equal(await nextJob(), "ROLLED_BACK");
    assert.deepEqual(changes(), ["down"]);
    assert.deepEqual([await nextJob(), await nextJob()], ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
  });
});
