import assert from "node:assert/strict";
import { scoreSeeds } from "../bad-changes/promises/report";
import { scoreUntidySeeds } from "../reference-clusters/untidy/score";

describe("seeds with an imperfect connection or clock", () => {
  it("keep the promises: npm run simulate -- --promises 75 --with condition --with prompt", async () => {
    const lines: string[] = [];
    const seeds = Array.from({ length: 75 }, (_, index) => index + 1);
    const areKept = await scoreSeeds(seeds, (line) => lines.push(line), {
      options: ["condition", "prompt"],
    });
    assert.ok(areKept, lines.join("\n"));
  });

  it("get their healthy releases: npm run simulate -- --untidy 30 --with condition", async () => {
    const lines: string[] = [];
    const failing = await scoreUntidySeeds(1, 30, (line) => lines.push(line), {
      options: ["condition"],
    });
    // A known miss: in two jobs in a row, the one pod that cannot start is the first on a changed node.
    assert.deepEqual(failing, [27], lines.join("\n"));
  });
});
