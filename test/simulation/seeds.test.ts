import { sample } from "../support/sample";
import { runScenario } from "./runner/run-scenario";
import { firstSeedOfReleases } from "./scenario/generate-documents";
import { generateScenario } from "./scenario/generate-scenario";

/** Each of them found a missing rule of the engine that few other seeds find. */
const regressions = [
  224, 246, 261, 282, 322, 361, 416, 420, 449, 454, 570, 650, 682, 684, 687, 697, 704, 720, 743,
  747,
];

const first = Array.from({ length: 60 }, (_, index) => index + 1);

const onReleases = first
  .map((index) => firstSeedOfReleases + index)
  .filter((seed) => /^1\.1[45]\./.test(generateScenario(seed).sim.talosVersion ?? ""));

/** `seeds.slow.test.ts` runs hundreds more and checks their coverage. */
describe("simulated upgrades from some seeds", () => {
  for (const seed of [...regressions, ...sample(5, first), ...sample(4, onReleases)]) {
    it(`npm run simulate -- --seed ${seed}`, async () => {
      await runScenario(generateScenario(seed));
    });
  }
});
