import assert from "node:assert/strict";
import { compareRows, compareUntidy } from "./compare-seeds";
import { assertSameOutcome, type LargeRow } from "./large-clusters";

describe("an upgrade that is cut into jobs", () => {
  for (const [name, compare, count] of [
    ["promises", compareRows, 3],
    ["untidy", compareUntidy, 3],
  ] as const)
    it(`ends as the whole one does: npm run simulate -- --${name} ${count} --cut`, async () => {
      const lines: string[] = [];
      const seeds = Array.from({ length: count }, (_, index) => index + 1);
      assert.ok(await compare(seeds, (line) => lines.push(line)), lines.join("\n"));
    });

  for (const [seed, title] of [
    [107, "a kubelet that dies between two jobs is rolled back"],
    [115, "a crashed pod is restarted only once the restored add-on runs"],
  ] as const)
    it(`seed ${seed}: ${title}`, async () => {
      const lines: string[] = [];
      assert.ok(
        await compareRows([seed], (line) => lines.push(line), { options: ["prompt"] }),
        lines.join("\n"),
      );
    });

  const rows: readonly LargeRow[] = [
    {
      nodes: 24,
      brokenWorkloads: 0,
      release: "Talos",
      victim: "StatefulSet",
      afterNodes: 18,
      nodesPerJob: 9,
    },
    { nodes: 12, brokenWorkloads: 40, release: "kubelet", victim: "Deployment", afterNodes: 5 },
  ];
  for (const row of rows)
    it(`remembers more than fits into a plain record: ${JSON.stringify(row)}`, () =>
      assertSameOutcome(row));
});
