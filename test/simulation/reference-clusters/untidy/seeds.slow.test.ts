import assert from "node:assert/strict";
import { scoreUntidySeeds } from "./score";

describe("untidy clusters drawn from seeds", () => {
  it("get their healthy releases: npm run simulate -- --untidy 100", async () => {
    const lines: string[] = [];
    assert.deepEqual(
      await scoreUntidySeeds(1, 100, (line) => lines.push(line)),
      [],
      lines.join("\n"),
    );
  });
});
