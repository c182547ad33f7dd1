import assert from "node:assert/strict";
import { causes, runKubeletSeed } from "./run-seed";

describe("an hourly job with a guilty or an innocent kubelet", () => {
  const drawn = new Set<string>();
  for (let seed = 1; seed <= 100; seed += 1)
    it(`seed ${seed}`, async () => void drawn.add(await runKubeletSeed(seed)));

  it("has drawn every cause", () => assert.deepEqual(drawn, new Set(causes)));
});
