import { runOperatorSeed } from "./run-operator-seed";
import { runSeed } from "./run-seed";

describe("an hourly job with a change that breaks nodes", () => {
  for (const seed of [1, 2, 3]) it(`seed ${seed}`, () => runSeed(seed));

  it("seed 97: a rollback after a kill removes the killed run's taints", () => runSeed(97));
});

describe("an hourly job with a change that breaks nodes, an operator and an autoscaler", () => {
  for (const seed of [1, 2, 3, 4]) it(`seed ${seed}`, () => runOperatorSeed(seed));
});
