import assert from "node:assert/strict";
import { RepairScope } from "../../../../../../provider/run/job/owners/repair-scope";

describe("RepairScope", () => {
  it("keeps what the repair's first job has excused, and no later failure", () => {
    const declaredRepair = { kind: "talos", nodes: ["w-1"], workloads: [] } as const;
    const first = new RepairScope();
    first.declare(declaredRepair);
    first.excusedPdbs.add("apps/web");
    const next = new RepairScope(first.stored());
    next.declare({ ...declaredRepair, nodes: ["w-1", "w-2"] });
    assert.deepEqual(next.stored(), { declaredRepair, excusedPdbs: ["apps/web"] });
  });

  it("stores nothing for an ordinary upgrade", () => {
    assert.equal(JSON.stringify(new RepairScope().stored()), "{}");
  });
});
