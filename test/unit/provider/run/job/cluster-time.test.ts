import assert from "node:assert/strict";
import { clockOffset } from "../../../../../provider/run/job/cluster-time";

describe("clockOffset", () => {
  const now = 1_000_000_000;
  const rows: readonly (readonly [string, readonly number[], number])[] = [
    ["no Lease", [], 0],
    ["renewals of the last ten seconds", [-9, -4, 0], 0],
    ["a runner that is five minutes ahead", [-309, -304, -300], -304],
    ["a runner that is five minutes behind", [291, 296, 300], 296],
    ["one node without a real-time clock", [-86_400, -4, -2], 0],
    ["the same with a runner that is ahead", [-86_400, -304, -302], -304],
    ["two nodes, of which one agrees with the runner", [-3, 600], 0],
    ["a single node", [-120], -120],
  ];
  for (const [title, seconds, expected] of rows)
    it(`is ${expected} s for ${title}`, () => {
      const renewals = seconds.map((each) => now + each * 1_000);
      assert.equal(clockOffset(renewals, { requestedAt: now, respondedAt: now }), expected * 1_000);
    });

  it("allows for a slow request", () => {
    assert.equal(clockOffset([now - 5_000], { requestedAt: now, respondedAt: now + 20_000 }), 0);
  });
});
