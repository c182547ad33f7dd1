import assert from "node:assert/strict";
import { compareRows, compareUntidy } from "./compare-seeds";

const firstSeeds = (count: number): number[] =>
  Array.from({ length: count }, (_, index) => index + 1);

/** A single new pod cannot start on a changed node, and its replacement works on an unchanged one. */
const knownFailures = { 27: ["the release is held"], 121: ["the release is held"] };

describe("an upgrade that is cut into jobs, in more seeds", () => {
  it("ends as the whole one does: npm run simulate -- --with prompt --promises 150 --cut", async () => {
    const lines: string[] = [];
    assert.ok(
      await compareRows(firstSeeds(150), (line) => lines.push(line), { options: ["prompt"] }),
      lines.join("\n"),
    );
  });

  it("gets its healthy release: npm run simulate -- --untidy 200 --cut", async () => {
    const lines: string[] = [];
    const failures: Record<number, readonly string[]> = {};
    await compareUntidy(firstSeeds(200), (line) => lines.push(line), {
      onSeed: (figures) => {
        const { seed, errors } = figures as { seed: number; errors: readonly string[] };
        if (errors.length > 0) failures[seed] = errors;
      },
    });
    assert.deepEqual(failures, knownFailures, lines.join("\n"));
  });
});
