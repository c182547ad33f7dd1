import { sample } from "../../support/sample";
import { assertFaithful } from "./compare-rehearsal";

const seeds = {
  "a single node": 5,
  "Longhorn and CloudNativePG": 6,
  "Rook and a rollout": 7,
  boards: 9,
};

describe("the rehearsal of a reference cluster", () => {
  for (const [title, seed] of sample(2, Object.entries(seeds)))
    it(`predicts outcome, node order and paused workloads: ${title}`, async () => {
      await assertFaithful(seed);
    });
});
