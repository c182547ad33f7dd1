import assert from "node:assert/strict";
import { parsePlan } from "../../../../../cli/backup/recover/plan";
import { restorableCluster } from "../../../../simulation/restores/simulated-restore";

describe("parsePlan", () => {
  const edits: Readonly<Record<string, (text: string) => string>> = {
    "is truncated": (text) => text.slice(0, -10),
    "has another version": (text) => text.replace('"version":1', '"version":2'),
    "lacks its nodes": (text) => text.replace('"nodes"', '"other"'),
  };
  for (const [title, edit] of Object.entries(edits)) {
    it(`refuses a plan that ${title}`, () => {
      const plan = restorableCluster().planNow();
      assert.deepEqual(parsePlan(JSON.stringify(plan)), plan);
      assert.throws(() => parsePlan(edit(JSON.stringify(plan))), {
        code: "RESTORE_SCRIPT_OUTDATED",
      });
    });
  }
});
