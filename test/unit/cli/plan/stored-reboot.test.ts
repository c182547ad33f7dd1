import assert from "node:assert/strict";
import { storedRebootOf } from "../../../../cli/plan/stored-reboot";
import { newRebootRequest } from "../../../../provider/model/reboot-request";

const stored = newRebootRequest("earlier", [{ bootId: "1" }]);
const cluster = { inputs: {} };

describe("storedRebootOf", () => {
  for (const [title, clusters, expected, notices] of [
    ["a stack with a request", [{ inputs: { __reboot: stored } }], stored, 0],
    ["a stack without one", [cluster], undefined, 0],
    ["a stack that is not created yet", [], newRebootRequest("now", []), 0],
    ["a stack with two clusters", [cluster, cluster], undefined, 1],
    ["a stack file", undefined, undefined, 1],
  ] as const) {
    it(`reads ${title}`, () => {
      const lines: string[] = [];
      const found = storedRebootOf(clusters, "now", {
        progress: { line: (text) => void lines.push(text) },
      });
      assert.deepEqual([found, lines.length], [expected, notices]);
    });
  }
});
