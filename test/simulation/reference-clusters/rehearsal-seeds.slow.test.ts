import assert from "node:assert/strict";
import { assertFaithful } from "./compare-rehearsal";

describe("rehearsals of reference clusters drawn from seeds", () => {
  let pauses = 0;
  for (let seed = 1; seed <= 100; seed += 1)
    it(`predict outcome, node order and paused workloads of seed ${seed}`, async () => {
      pauses += await assertFaithful(seed);
    });

  it("have compared enough pauses", () => assert.ok(pauses > 100, `only ${pauses}`));
});
