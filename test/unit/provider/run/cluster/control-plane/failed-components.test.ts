import assert from "node:assert/strict";
import { hasExited } from "../../../../../../provider/run/cluster/control-plane/failed-components";

describe("a component that exits", () => {
  for (const [state, lastEvent, expected] of [
    ["Waiting", "Error running Containerd(kubelet), going to restart forever: exit code 1", true],
    ["Failed", "Service failed", true],
    ["Failed", "Failed to run pre stage: failed to pull image", false],
    ["Preparing", "Running pre state", false],
    ["Waiting", "Waiting for time sync", false],
  ] as const)
    it(`is ${expected ? "" : "not "}recognized in ${state}: ${lastEvent}`, () => {
      assert.equal(hasExited({ state, lastEvent }), expected);
    });
});
