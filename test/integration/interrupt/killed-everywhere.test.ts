import { killed } from "../../simulation/interrupts/interruptions";
import { rows } from "../../simulation/interrupts/rows";
import { tableTimeoutMs, runTable } from "../../simulation/interrupts/table";

describe("interrupt: kill -9 at every event", () => {
  it("the next run resumes, and no invariant is violated", async function () {
    this.timeout(tableTimeoutMs);
    await runTable("kill -9 at every event", { rows, interruptions: [killed], least: 1_600 });
  });
});
