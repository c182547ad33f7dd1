import assert from "node:assert/strict";
import { WaitingTaints } from "../../../../../../provider/run/job/owners/waiting-taints";

describe("WaitingTaints", () => {
  it("stays responsible for all taints after its last one is removed", () => {
    const taints = new WaitingTaints();
    assert.equal(taints.areOwned, false);
    taints.claim("w-1");
    taints.noteRemoved("w-1");
    assert.deepEqual([taints.areOwned, taints.nodes], [true, []]);
  });

  it("still lists the taints that it leaves to the next run", () => {
    const taints = new WaitingTaints();
    taints.claim("w-1");
    taints.disown();
    assert.deepEqual([taints.areOwned, taints.nodes], [false, ["w-1"]]);
  });

  it("does not handle a change again just because its taint is gone", () => {
    const taints = new WaitingTaints();
    taints.claim("w-1");
    taints.noteHandled("w-1 1.13.4");
    taints.noteRemoved("w-1");
    assert.equal(taints.isHandled("w-1 1.13.4"), true);
    taints.forgetHandled();
    assert.equal(taints.isHandled("w-1 1.13.4"), false);
  });
});
