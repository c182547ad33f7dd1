import assert from "node:assert/strict";
import { hazards } from "../../provider/model/request";
import { faultCatalogue } from "../../simulator/cluster/faults";
import { searchSeeds, type SeedResult } from "./search/search";
import { truths } from "./oracle/true-reasons";
import { everything, rare, unreached } from "./runner/coverage";
import { histogram, tallyOf, type Tally } from "./search/tally";

/** For `npm run test:all`. To run more, see `npm run simulate -- --help`. */
const scenarios = 600;
/** `seeds.test.ts` runs the earlier ones. */
const firstSeed = 61;

describe("simulated upgrades from seeds", () => {
  it(`${scenarios} scenarios: no invariant is violated, every error is justified, and all converge once the faults end`, async function () {
    this.timeout(3_600_000);
    const all: SeedResult[] = [];
    const bad: string[] = [];
    const started = process.hrtime.bigint();
    await searchSeeds({
      first: firstSeed,
      count: scenarios,
      onFound: (found) => {
        all.push(found);
        if (found.tried.failure !== undefined)
          bad.push(replayLine(found.seed, found.tried.failure));
        return bad.length < 10;
      },
    });
    const tally = tallyOf(all);
    const seconds = Number(process.hrtime.bigint() - started) / 1e9;
    process.stdout.write(`${histogram(tally, seconds).join("\n")}\n`);
    assert.deepEqual(bad, []);
    assert.ok(tally.runs >= 1_500, `only ${tally.runs} runs`);
    assertCovered(tally);
  });
});

function replayLine(seed: number, message: string): string {
  return `seed ${seed}: ${message.split("\n")[0] ?? ""} (npm run simulate -- --seed ${seed})`;
}

/** Only faults that fired count. */
function assertCovered(tally: Tally): void {
  assert.ok(
    tally.disrupted >= 0.6 * scenarios,
    `${tally.disrupted} of ${scenarios} reach a disruption`,
  );
  assert.ok(
    tally.fullyTried >= 0.4 * scenarios,
    `${tally.fullyTried} of ${scenarios} are tried in full`,
  );
  const missing = [
    ...missingIn(tally.steps, everything.steps),
    ...missingIn(tally.checks, everything.checks),
    ...missingIn(tally.hazards, hazards),
    ...missingIn(tally.ends, Object.keys(truths)),
    ...missingIn(
      tally.fired,
      faultCatalogue.map(({ kind }) => kind),
    ),
  ];
  const unexpected = missing.filter((name) => !(name in unreached) && !rare.includes(name));
  assert.deepEqual(unexpected, []);
  const reached = [tally.steps, tally.checks, tally.hazards, tally.ends, tally.fired];
  const wronglyListed = Object.keys(unreached).filter((name) =>
    reached.some((one) => one.has(name)),
  );
  assert.deepEqual(wronglyListed, []);
}

function missingIn(counts: ReadonlyMap<string, number>, names: readonly string[]): string[] {
  return names.filter((name) => !counts.has(name));
}
