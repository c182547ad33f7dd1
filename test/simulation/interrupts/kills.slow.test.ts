import { killed } from "./interruptions";
import { rows } from "./rows";
import { tableTimeoutMs, runTable } from "./table";

/** Every ninth event. `npm run test:interrupt` takes them all. */
const every = 9;

describe("kill -9 at every ninth event", () => {
  it("the next run resumes and no invariant is violated", async function () {
    this.timeout(tableTimeoutMs);
    await runTable("kill -9 at every ninth event", {
      rows,
      interruptions: [killed],
      least: 150,
      momentsOf: (row) => ({ first: 1 + (row % every), every }),
    });
  });
});
