import assert from "node:assert/strict";
import type { Hop } from "../../../../provider/model/plan";
import type { ProgressEvent } from "../../../../provider/model/progress-event";
import { NodeRows } from "../../../../provider/report/node-rows";

const node = "w-1";
const bootOf = (from: string, to: string, image: string) =>
  ({
    kind: "talos",
    to,
    changes: [{ kind: "upgrade-worker", node, from, to, image }],
  }) as unknown as Hop;
const talos = bootOf("1.13.4", "1.13.14", "installer");
const reboot = {
  ...talos,
  changes: [{ node, to: "1.13.4", image: "", causes: [] }],
} as unknown as Hop;
const kubernetes = {
  kind: "kubernetes",
  to: "1.35.12",
  changes: [{ kind: "upgrade-kubernetes", to: "1.35.12" }],
} as unknown as Hop;

const phase = (does?: string): ProgressEvent => ({
  kind: "phase-started",
  of: "node",
  name: node,
  does,
});
const runs = (version: string): ProgressEvent => ({ kind: "node-upgraded", node, version });
const back: ProgressEvent = { kind: "node-rolling-back", node };
const failed = [talos, phase("settles"), phase()];

describe("NodeRows", () => {
  for (const [steps, expected] of [
    [[kubernetes], "1.35.12: queued"],
    [[kubernetes, phase("settles")], "1.35.12: verifying"],
    [[kubernetes, phase("installs"), talos, phase("settles")], "1.35.12: verifying"],
    [[kubernetes, phase("settles"), runs("1.35.12"), phase(), talos], "1.13.14: queued"],
    [[talos, phase("installs")], "1.13.14: installing"],
    [[talos, phase("drains")], "1.13.14: draining"],
    [[talos, phase("reboots")], "1.13.14: rebooting"],
    [[talos, phase("settles"), runs("1.13.14"), phase()], "1.13.14: done"],
    [[reboot, phase("reboots")], "Rebooting"],
    [failed, "Stopped"],
    [[...failed, back, phase("reboots")], "Rollback: rebooting"],
    [[...failed, back, phase("settles"), phase()], "Rollback unfinished"],
    [[...failed, back, phase("settles"), runs("1.13.4"), phase()], "Rolled back"],
    [
      [...failed, back, phase("settles"), runs("1.13.4"), phase(), phase("drains")],
      "1.13.14: draining",
    ],
  ] as const)
    it(`says "${expected}" in 19 columns after ${steps.length} steps`, () => {
      const rows = new NodeRows();
      for (const step of steps) {
        if ("changes" in step) rows.setPlan(step, [node]);
        else rows.record(step);
      }
      assert.equal(
        rows
          .wordings(node, "1 min 5 s", "a reason that takes more room")
          .find(({ length }) => length <= 19),
        expected,
      );
    });
});
