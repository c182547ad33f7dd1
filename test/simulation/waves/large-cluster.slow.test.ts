import assert from "node:assert/strict";
import { watchInvariants } from "../../../simulator/invariants";
import { bothPatches, ordinaryCluster, timeUpgrade } from "../ordinary-cluster";

describe("a cluster of 200 nodes", () => {
  it("gets both patches with the default settings, within every invariant and its estimate", async () => {
    const stack = await ordinaryCluster({ workers: 197 });
    const invariants = watchInvariants(stack.sim, {
      workersDown: { percent: 25 },
      replacesFirst: true,
    });
    const timed = await timeUpgrade(stack, bothPatches);
    assert.deepEqual(invariants.finish(), []);
    assert.ok(Math.abs(timed.estimatedSeconds / timed.seconds - 1) <= 0.3, JSON.stringify(timed));
  });
});
