import assert from "node:assert/strict";
import { tallySeeds } from "./tally";

describe("reference clusters drawn from seeds", () => {
  it("never stop half-way, and mostly need no remedy: npm run simulate -- --reference 100", async () => {
    const { completed, stoppedHalfWay, otherFailures } = await tallySeeds(1, 100);
    assert.deepEqual([...stoppedHalfWay, ...otherFailures], []);
    assert.ok(completed >= 90, `${completed} of 100 completed`);
  });
});
