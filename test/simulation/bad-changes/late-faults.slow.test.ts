import assert from "node:assert/strict";
import { runLateFaultSeed } from "./run-late-fault-seed";

describe("60 seeded upgrades with a late fault or an innocent event", () => {
  it("never succeed with a guilty change, and never roll back an innocent one", async () => {
    const kinds = new Set<string>();
    for (let seed = 5; seed < 65; seed += 1) kinds.add(await runLateFaultSeed(seed));
    assert.deepEqual([...kinds].toSorted(), ["guilty", "innocent"]);
  });
});
