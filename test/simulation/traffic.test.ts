import assert from "node:assert/strict";
import { trafficPerNode } from "./traffic";

describe("the traffic of an upgrade of 3+10 nodes", () => {
  it("is at most 1,100 Kubernetes objects and 750 Talos calls per node", async () => {
    const traffic = await trafficPerNode(10);
    assert.ok(traffic.objects <= 1_100 && traffic.talosCalls <= 750, JSON.stringify(traffic));
  });
});
