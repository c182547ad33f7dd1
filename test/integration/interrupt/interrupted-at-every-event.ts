import { otherInterruptions } from "../../simulation/interrupts/interruptions";
import { nameOf, type Row } from "../../simulation/interrupts/rows";
import { tableTimeoutMs, runTable } from "../../simulation/interrupts/table";

/**
 * Interrupts these clusters in memory at every event, in every way except `kill -9`, which
 * `killed-everywhere.test.ts` and `npm run test:all` cover.
 */
export function interruptedAtEveryEvent(rows: readonly Row[], least: number): void {
  describe(`interrupt: in every other way at every event: ${rows.map(nameOf).join(", ")}`, () => {
    it("the next run resumes, and no invariant is violated", async function () {
      this.timeout(tableTimeoutMs);
      const interruptions = otherInterruptions;
      await runTable("other interruptions at every event", { rows, interruptions, least });
    });
  });
}
