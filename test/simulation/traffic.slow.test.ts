import assert from "node:assert/strict";
import { trafficPerNode } from "./traffic";

describe("the traffic of an upgrade of 3+100 nodes", () => {
  // The safety checks before each drain and reboot read every other node live.
  it("is about a third more per node than that of 3+10", async () => {
    const [small, large] = [await trafficPerNode(10), await trafficPerNode(100)];
    const figures = JSON.stringify({ small, large });
    assert.ok(large.objects <= 1.3 * small.objects, figures);
    assert.ok(large.talosCalls <= 1.35 * small.talosCalls, figures);
  });

  it("is about the same per kubelet as that of 3+10", async () => {
    const options = { to: { kubernetesVersion: "1.34.3" } };
    const [small, large] = [await trafficPerNode(10, options), await trafficPerNode(100, options)];
    const figures = JSON.stringify({ small, large });
    assert.ok(large.objects <= 1.3 * small.objects, figures);
    assert.ok(large.talosCalls <= 1.1 * small.talosCalls, figures);
  });
});
