import assert from "node:assert/strict";
import type { ChangedNode } from "../../../../../../provider/model/unresolved";
import type { ObservedRegression } from "../../../../../../provider/run/job/owners/judge";
import type { TurnOutcome } from "../../../../../../provider/run/job/owners/turns";
import { listSuspects } from "../../../../../../provider/run/recovery/rollback/suspects";
import { afterUpgrade, needsTest, worker } from "./after-upgrade";

describe("listSuspects", () => {
  const ofWorkload = { signal: "pods", subject: "ReplicaSet default/web" } as const;
  const ended = { evidence: { ...needsTest, withChange: "works" }, signal: "resolvers" } as const;
  // prettier-ignore
  const rows: readonly (readonly [string, TurnOutcome, Partial<ChangedNode>, readonly Partial<ObservedRegression>[], boolean])[] = [
    ["its turn has passed", "passed", {}, [{}], true],
    ["its turn has failed on the node", "failed", {}, [ofWorkload, {}], false],
    ["its turn awaits the rollback", "awaits-rollback", {}, [{}], false],
    ["its turn has failed on a workload, after its verification", "failed", {}, [ofWorkload], true],
    ["its own failure has ended", "failed", {}, [ofWorkload, ended], true],
    ["its turn has failed on a workload, before its verification", "failed", { verified: undefined }, [ofWorkload], false],
  ];
  for (const [title, outcome, entry, regressions, hasPassed] of rows)
    it(`says that a node ${hasPassed ? "may have" : "has no"} new data if ${title}`, async () => {
      const { run, turn, blame } = await afterUpgrade();
      run.turns.end(turn, outcome);
      run.changes.amend(worker, entry);
      for (const regression of regressions) blame(regression);
      assert.deepEqual(
        listSuspects(run).map((each) => each.hasPassed),
        [hasPassed],
      );
    });

  it("lists the broken node first, then the newest changes, and no node without a turn", async () => {
    const { run, turn, blame } = await afterUpgrade();
    const hop = run.hopRecord.current ?? assert.fail();
    const [entry = assert.fail()] = hop.nodes;
    const names = ["a", "b", "c", "healthy", "gone"];
    run.hopRecord.replace({ ...hop, nodes: names.map((node) => ({ ...entry, node })) });
    for (const name of names.slice(0, -1))
      run.turns.end({ ...turn, node: { ...turn.node, name } }, "passed");
    blame({ nodes: ["a"] });
    blame({ ...ofWorkload, impact: "workload", nodes: ["b", "c", "gone"], evidence: needsTest });
    const suspects = listSuspects(run).map((each) => [
      each.turn.node.name,
      each.isBroken,
      each.isReverted,
    ]);
    assert.deepEqual(suspects, [
      ["a", true, true],
      ["c", false, false],
      ["b", false, true],
    ]);
  });
});
