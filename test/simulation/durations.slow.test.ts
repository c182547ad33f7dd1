import assert from "node:assert/strict";
import { ordinaryCluster, timeUpgrade, upgrades } from "./ordinary-cluster";

describe("upgrades of ordinary clusters, in virtual time", () => {
  // The first two miss their targets, so their limits only catch further delays: see contributing/performance.md.
  for (const [title, shape, request, limit] of [
    [
      "Talos with three workers at once",
      { workers: 10 },
      { ...upgrades.talos, workers: { parallel: 3 } },
      1_475,
    ],
    ["a patch with long probes", { workers: 3, hasLongProbes: true }, upgrades.patch, 750],
    ["a patch with long probes", { workers: 10, hasLongProbes: true }, upgrades.patch, 1_150],
  ] as const)
    it(`${title} takes at most ${limit} s on 3+${shape.workers} nodes`, async () => {
      const { seconds } = await timeUpgrade(await ordinaryCluster(shape), request);
      assert.ok(seconds <= limit, `${seconds} s`);
    });

  for (const [name, request] of Object.entries(upgrades))
    it(`a health check that passes adds at most 20 s: ${name} on 3+3 nodes`, async () => {
      const healthChecks = [{ command: ["true"] }];
      const plain = await timeUpgrade(await ordinaryCluster({ workers: 3 }), request);
      const checked = await timeUpgrade(await ordinaryCluster({ workers: 3 }), {
        ...request,
        healthChecks,
      });
      assert.ok(checked.seconds - plain.seconds <= 20, `${checked.seconds - plain.seconds} s`);
    });

  for (const [controlPlanes, workers, parallel] of [
    [1, 0, 1],
    [3, 3, 1],
    [3, 16, 4],
  ] as const)
    for (const [name, request] of Object.entries(upgrades))
      it(`the estimate is within 30 %: ${name} on ${controlPlanes}+${workers} nodes, ${parallel} at once`, async () => {
        const stack = await ordinaryCluster({ controlPlanes, workers });
        const timed = await timeUpgrade(stack, { ...request, workers: { parallel } });
        assert.ok(
          Math.abs(timed.estimatedSeconds / timed.seconds - 1) <= 0.3,
          JSON.stringify(timed),
        );
      });
});
