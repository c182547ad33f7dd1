// The specs on real nodes allow these losses, so they must not hide an outage. This spec needs no nodes.
import assert from "node:assert/strict";
import { findLostInHandovers } from "./real/handovers";
import { findLostInRestarts } from "./real/kubelet-restarts";

describe("requests lost at a kubelet's restart", () => {
  for (const [title, failures, expected] of [
    ["include those of one probe period", [4_000, 6_000], [4_000, 6_000]],
    ["exclude the rest of a longer outage", [4_000, 6_001], [4_000]],
    ["exclude one before the restart", [999], []],
    ["exclude one long after it", [11_001], []],
  ] as const)
    it(title, () => assert.deepEqual(findLostInRestarts(failures, [1_000]), expected));
});

describe("requests lost in a handover of MetalLB", () => {
  const route = { balancer: "MetalLB", service: "web", url: "http://192.0.2.1/", sent: 9 } as const;
  for (const [title, address, failures, expected] of [
    ["include only one for each handover", "192.0.2.1", [800, 1_000], [800]],
    ["exclude those to another address", "192.0.2.2", [1_000], []],
    ["exclude those at another time", "192.0.2.1", [499, 1_501], []],
  ] as const)
    it(title, () => {
      const lost = findLostInHandovers({ ...route, failures: [...failures] }, [
        { address, at: 1_000 },
      ]);
      assert.deepEqual(lost, expected);
    });
});
