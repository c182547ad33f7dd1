import { runScenario } from "./runner/run-scenario";
import { generateScenario } from "./scenario/generate-scenario";
import { withEverythingOverruled } from "./scenario/generate-settings";

describe("simulated upgrades with everything overruled that can be", () => {
  for (let seed = 1; seed <= 200; seed += 1)
    it(`seed ${seed} keeps every invariant`, async () => {
      await runScenario(withEverythingOverruled(generateScenario(seed)));
    });
});
