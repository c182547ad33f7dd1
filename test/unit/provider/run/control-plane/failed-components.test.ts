import assert from "node:assert/strict";
import { hasExited } from "../../../../../provider/run/control-plane/failed-components";
import { type CrashLoop, extendLoop } from "../../../../../provider/run/owners/crash-loops";

describe("a component that exits", () => {
  const rows: readonly (readonly [
    string,
    excusedAt: number[],
    seenAt: number[],
    deadline: number,
  ])[] = [
    ["gets two minutes", [], [0, 60, 110], 120],
    ["gets them again after it has run for longer", [], [0, 130], 250],
    ["also gets the backoff from an outage of what it needs", [0, 100], [110, 200], 320],
  ];
  for (const [title, excusedAt, seenAt, deadline] of rows)
    it(title, () => {
      let loop: CrashLoop | undefined;
      for (const seconds of excusedAt) loop = extendLoop(loop, seconds * 1_000, true);
      for (const seconds of seenAt) loop = extendLoop(loop, seconds * 1_000, false);
      assert.equal(loop?.deadline, deadline * 1_000);
    });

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
