import assert from "node:assert/strict";
import { Absences } from "../../../../../../provider/run/job/owners/absences";

describe("Absences", () => {
  it("dates an absence from its first event, and amends the same object", () => {
    const absences = new Absences();
    const absence = absences.begin("w-1", 10);
    assert.equal(absences.begin("w-1", 20), undefined);
    absences.amend("w-1", { isUp: true });
    assert.deepEqual(absence, { since: 10, isUp: true, isInHook: false });
  });

  it("ignores the events of a node that is not absent", () => {
    const absences = new Absences();
    absences.amend("w-1", { isUp: true });
    assert.equal(absences.of("w-1"), undefined);
  });

  for (const [title, hasEnded, drained, isOverdue] of [
    ["its turn has ended, and another node is drained", true, "w-2", false],
    ["its turn has ended, and it is drained for a rollback", true, "w-1", true],
    ["another node is drained during its turn", false, "w-2", true],
  ] as const)
    it(`a node ${isOverdue ? "stays" : "is no longer"} overdue if ${title}`, () => {
      const absences = new Absences();
      absences.begin("w-1", 0);
      absences.noteOverdue("w-1");
      if (hasEnded) absences.end("w-1");
      absences.noteDrain(drained);
      assert.equal(absences.hasOverdueNodes, isOverdue);
    });
});
