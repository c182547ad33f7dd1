import assert from "node:assert/strict";
import { operatorEvents, runOperatorSeed } from "./run-operator-seed";
import { runSeed } from "./run-seed";

describe("an hourly job with a change that breaks nodes, in more seeds", () => {
  const outcomes = new Set<string>();
  for (let seed = 4; seed <= 120; seed += 1)
    it(`seed ${seed}`, async () => void outcomes.add(await runSeed(seed)));

  it("has reached every outcome", () => {
    const all = ["not rolled back", "rolled back", "rolled back despite a kill"];
    assert.deepEqual([...outcomes].toSorted(), all);
  });
});

describe("an hourly job with a change that breaks nodes, an operator and an autoscaler, in more seeds", () => {
  const taken = new Set<string>();
  for (let seed = 5; seed <= 80; seed += 1)
    it(`seed ${seed}`, async () => {
      for (const action of await runOperatorSeed(seed)) taken.add(action);
    });

  it("has reached every event", () => {
    assert.deepEqual(
      operatorEvents.filter((event) => !taken.has(event)),
      [],
    );
  });
});
