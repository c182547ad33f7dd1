import assert from "node:assert/strict";
import { recordRun, type Interruption } from "./cell";
import { otherInterruptions } from "./interruptions";
import { eventKinds, type EventKind } from "./record-events";
import { rows } from "./rows";
import { type Moments, runRow, tableTimeoutMs, runTable } from "./table";

/** Each row meets each interruption, but only at some events. `npm run test:interrupt` takes them all. */
const every = 151;

/** Each cell starts at another event, so that together they meet every kind. */
function momentsOf(row: number, interruption: number): Moments {
  return { first: 1 + ((row * 5 + interruption * 7) % every), every };
}

/** A rare kind may fall between the sampled events. This interrupts at its first event, in the first row that has one. */
async function interruptAt(
  kind: EventKind,
  interruption: Interruption,
): Promise<readonly string[]> {
  for (const row of rows) {
    const event = (await recordRun(row)).find((each) => each.kind === kind);
    if (event === undefined) continue;
    const moments = { first: event.number, every: Number.POSITIVE_INFINITY };
    const { counts, failures } = await runRow(row, interruption, moments);
    return counts.has(kind) ? failures : [...failures, `${interruption.name} not at ${kind}`];
  }
  return [`no run has an event of the kind ${kind}`];
}

describe("other interruptions, at events of every kind", () => {
  it("the next run resumes and no invariant is violated", async function () {
    this.timeout(tableTimeoutMs);
    const results = await runTable("other interruptions at some events", {
      rows,
      interruptions: otherInterruptions,
      least: 100,
      momentsOf,
    });
    const failures: string[] = [];
    for (const interruption of otherInterruptions.filter(({ at }) => at === undefined)) {
      const counts = results.filter((each) => each.interruption.name === interruption.name);
      for (const kind of eventKinds.filter((each) => counts.every((row) => !row.counts.has(each))))
        failures.push(...(await interruptAt(kind, interruption)));
    }
    assert.deepEqual(failures, []);
  });
});
