import assert from "node:assert/strict";
import {
  type CrashLoop,
  CrashLoops,
  extendLoop,
} from "../../../../../../provider/run/job/owners/crash-loops";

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

  for (const [title, changes, hasFailed] of [
    ["has failed once it still exits at the deadline", [1, 1, 1], true],
    ["starts again after another change", [1, 2, 2], false],
  ] as const)
    it(title, () => {
      const loops = new CrashLoops();
      for (const [minute, count] of changes.entries()) {
        loops.startProbe(minute * 60_000, count);
        loops.noteExit("kubelet on w-1", minute * 60_000, false);
      }
      assert.equal(loops.hasFailed("kubelet on w-1"), hasFailed);
    });
});
