import assert from "node:assert/strict";
import { assertFaithful } from "./compare-rehearsal";

describe("rehearsals of reference clusters drawn from seeds", () => {
  it("predict outcome, node order and paused workloads of 100 upgrades", async () => {
    let pauses = 0;
    for (let seed = 1; seed <= 100; seed += 1) pauses += await assertFaithful(seed);
    assert.ok(pauses > 100, `only ${pauses} pauses were compared`);
  });
});
