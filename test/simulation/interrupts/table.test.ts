import assert from "node:assert/strict";
import { runCell, recordRun } from "./cell";
import { killed, otherInterruptions } from "./interruptions";
import { eventKinds } from "./record-events";
import { type Row, rowNamed, rows } from "./rows";

const row = rowNamed("1+1 legacy os two hops");

/** A sample. `*.slow.test.ts` run the full tables. */
describe("a run that is interrupted", () => {
  it("by kill -9 at the first event of each kind: the next run resumes and no invariant is violated", async () => {
    const events = await recordRun(row);
    for (const kind of eventKinds) {
      const event = events.find((each) => each.kind === kind);
      if (event !== undefined) await runCell(row, killed, event.number);
    }
  });

  for (const interruption of otherInterruptions) {
    it(`by ${interruption.name}: the next run resumes and no invariant is violated`, async () => {
      // A run writes few files, and the first of them before it changes anything.
      const { event } = await runCell(row, interruption, interruption.at === "write" ? 3 : 60);
      assert.ok(event !== undefined, "the run ended before the event");
    });
  }
});

const columns = {
  nodes: ["1+0", "1+1", "3+2", "5+3"],
  api: ["legacy", "lifecycle"],
  upgradeType: ["k8s", "os", "both"],
  hops: ["one hop", "two hops"],
} as const satisfies {
  readonly [Column in Exclude<keyof Row, "overrides">]: readonly Row[Column][];
};

/** Talos has no second minor with this API yet. */
const impossible = new Set(["lifecycle os two hops"]);

describe("the rows of the interruption tables", () => {
  it("cover every pair of column values", () => {
    const names = Object.keys(columns) as (keyof typeof columns)[];
    const missing = names.flatMap((left, index) =>
      names
        .slice(index + 1)
        .flatMap((right) =>
          columns[left].flatMap((one) =>
            columns[right]
              .filter((other) => !rows.some((row) => row[left] === one && row[right] === other))
              .map((other) => `${one} with ${other}`),
          ),
        ),
    );
    assert.deepEqual(missing, []);
  });

  it("contain no duplicates and no impossible combination", () => {
    const texts = rows.map((row) => JSON.stringify(row));
    assert.equal(new Set(texts).size, texts.length);
    const kinds = rows.map(({ api, upgradeType, hops }) => `${api} ${upgradeType} ${hops}`);
    assert.deepEqual(
      kinds.filter((kind) => impossible.has(kind)),
      [],
    );
  });
});
