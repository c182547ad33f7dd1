import assert from "node:assert/strict";
import { compareRows, compareUntidy } from "./compare-seeds";

describe("an upgrade that is cut into jobs, in more seeds", () => {
  const comparePromptRows: typeof compareRows = (seeds, print) =>
    compareRows(seeds, print, { options: ["prompt"] });
  for (const [name, compare, count] of [
    ["with prompt --promises", comparePromptRows, 150],
    ["untidy", compareUntidy, 200],
  ] as const)
    it(`ends as the whole one does: npm run simulate -- --${name} ${count} --cut`, async () => {
      const lines: string[] = [];
      const seeds = Array.from({ length: count }, (_, index) => index + 1);
      assert.ok(await compare(seeds, (line) => lines.push(line)), lines.join("\n"));
    });
});
