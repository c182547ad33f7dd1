import assert from "node:assert/strict";
import type { Evidence, Regression } from "../../../../../../provider/model/regression";
import { Regressions } from "../../../../../../provider/run/job/owners/regressions";
import { buildHop, recordOf } from "./hops";

function regressionOf(
  workload: string,
  node: string,
  evidence: Partial<Evidence> = {},
): Regression {
  return {
    signal: "pods",
    subject: `ReplicaSet apps/${workload}`,
    nodes: [node],
    symptom: "exits",
    impact: "workload",
    evidence: { withChange: "keeps-failing", withoutChange: "needs-rollback", ...evidence },
  };
}

const [web, db] = [regressionOf("web", "w-1"), regressionOf("db", "w-2")];

describe("Regressions", () => {
  it("stores a regression until it is cleared", () => {
    const record = recordOf(buildHop());
    const regressions = new Regressions(record);
    for (const each of [web, db, web]) regressions.report(each, 0);
    assert.deepEqual(new Regressions(recordOf(record.current)).recorded(), [web, db]);
    regressions.report(regressionOf("web", "w-1", { withChange: "works" }), 0);
    assert.deepEqual(record.current?.regressions, [db]);
  });

  it("dates a regression from its first report, and again after it was cleared", () => {
    const regressions = new Regressions(recordOf(buildHop()));
    regressions.report(web, 10);
    regressions.report(web, 20);
    assert.equal(regressions.openMs(web, 100), 90);
    regressions.report(regressionOf("web", "w-1", { withChange: "works" }), 30);
    regressions.report(web, 40);
    assert.equal(regressions.openMs(web, 100), 60);
  });

  it("stores which templates were rescued", () => {
    const record = recordOf(buildHop());
    new Regressions(record).noteRescue(web.subject);
    const next = new Regressions(recordOf(record.current));
    assert.deepEqual([next.wasRescued(web.subject), next.wasRescued(db.subject)], [true, false]);
  });

  const confirmed = regressionOf("db", "w-2", { withoutChange: "works" });
  for (const [title, concluded, isTestable, reverted] of [
    ["no node for a regression that is only recorded", [], true, []],
    ["one node to test several workloads", [web, db], true, ["w-1"]],
    ["no node for a workload that a rollback cannot test", [web], false, []],
    ["the nodes of a confirmed regression too", [web, confirmed], true, ["w-1", "w-2"]],
  ] as const)
    it(`rolls back ${title}`, () => {
      const regressions = new Regressions(recordOf(buildHop({ regressions: [web] })));
      for (const each of concluded) regressions.conclude(each, { isTestable });
      assert.deepEqual(regressions.judgedNodes("reverted"), reverted);
    });
});
