import assert from "node:assert/strict";
import { runLateFaultSeed } from "./run-late-fault-seed";
import { runDrawnSeed } from "./run-drawn-seed";

describe("60 seeded upgrades with a late fault or an innocent event", () => {
  it("never succeed with a guilty change, and never roll back an innocent one", async () => {
    const kinds = new Set<string>();
    for (let seed = 5; seed < 65; seed += 1) kinds.add(await runLateFaultSeed(seed));
    assert.deepEqual([...kinds].toSorted(), ["guilty, stopped", "innocent, not rolled back"]);
  });
});

describe("upgrades whose cluster, workloads, symptoms and jobs are drawn independently", () => {
  for (let seed = 4; seed < 44; seed += 1) it(`seed ${seed}`, () => runDrawnSeed(seed));

  for (const [seed, title] of [
    [96, "a fixed release repairs the failed nodes first"],
    [106, "pods are observed until the last parallel worker has passed"],
    [118, "a pod that fails after a kill counts against the next release"],
    [124, "the run after a kill rescues the pods that block a PDB"],
  ] as const)
    it(`seed ${seed}: ${title}`, () => runDrawnSeed(seed));
});
