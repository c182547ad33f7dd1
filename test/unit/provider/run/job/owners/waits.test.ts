import assert from "node:assert/strict";
import { Waits } from "../../../../../../provider/run/job/owners/waits";

describe("Waits", () => {
  it("lets the next job continue a wait, whatever its clock shows", () => {
    const first = new Waits();
    first.noteWork("build", 0);
    const next = new Waits(first.noteNodeWait("boot", 60_000, 60_000));
    next.noteWork("build", 5_000_000);
    assert.equal(next.spentEarlier("boot"), 60_000);
    assert.equal(next.spentMs("build", "CronJob", 5_010_000), 70_000);
  });

  it("stores a wait only twice a minute", () => {
    const waits = new Waits();
    const stored = [10, 30, 50, 60].filter(
      (seconds) => waits.noteNodeWait("boot", seconds * 1_000, 0) !== undefined,
    );
    assert.deepEqual(stored, [30, 60]);
  });

  it("gives up one kind of wait for one subject only", () => {
    const waits = new Waits();
    waits.giveUp("operation", "db");
    assert.deepEqual(
      [
        waits.hasGivenUp("operation", "db"),
        waits.hasGivenUp("unsafe-resource", "db"),
        waits.hasGivenUp("operation", "queue"),
      ],
      [true, false, false],
    );
  });

  it("starts the time in service again with each boot", () => {
    const waits = new Waits();
    const elapsed = (bootId: string, now: number) =>
      waits.inServiceMs({ name: "w-1", bootId }, now);
    assert.deepEqual([elapsed("a", 100), elapsed("a", 130), elapsed("b", 150)], [0, 30, 0]);
  });

  it("counts overlapping waits for one owner once", () => {
    const waits = new Waits();
    waits.spend("CronJob", 0, 100);
    waits.spend("CronJob", 50, 120);
    assert.equal(waits.spentMs("new pod", "CronJob", 500), 120);
  });
});
