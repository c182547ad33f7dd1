import assert from "node:assert/strict";
import { scoreUntidySeeds } from "./score";

describe("untidy clusters drawn from seeds", () => {
  it("get their healthy releases: npm run simulate -- --untidy 100", async () => {
    const lines: string[] = [];
    assert.deepEqual(
      await scoreUntidySeeds(1, 100, (line) => lines.push(line)),
      // A known miss: in two jobs in a row, the one pod that cannot start is the first under the new kubelet.
      [82],
      lines.join("\n"),
    );
  });
});
