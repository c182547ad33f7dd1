import assert from "node:assert/strict";
import { upgradeWithDroppedCalls } from "./dropped-calls";

describe("healthy upgrades in which 2 % of all calls fail", () => {
  it("finish in one job in at least 95 of 100 seeds", async () => {
    const failures: string[] = [];
    for (let seed = 1; seed <= 100; seed += 1) {
      const { code } = await upgradeWithDroppedCalls(seed);
      if (code !== "done") failures.push(`seed ${seed}: ${code}`);
    }
    assert.ok(failures.length <= 5, failures.join("\n"));
  });
});
