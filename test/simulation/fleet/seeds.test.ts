import assert from "node:assert/strict";
import { sample } from "../../support/sample";
import { generateFleet } from "./generate-fleet";
import { runFleet } from "./run-fleet";

/** Each of them found a bug. `seeds.slow.test.ts` runs hundreds more. */
const seeds = [
  4, 6, 11, 13, 19, 24, 28, 29, 32, 34, 36, 71, 79, 111, 124, 176, 183, 524, 535, 600, 606, 831,
  906,
];

describe("simulated fleets from some seeds", () => {
  for (const seed of sample(6, seeds)) {
    it(`npm run simulate -- --fleet-seed ${seed}`, async () => {
      assert.deepEqual((await runFleet(generateFleet(seed))).violations, []);
    });
  }
});
