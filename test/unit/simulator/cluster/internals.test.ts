import assert from "node:assert/strict";
import {
  etcdDataOf,
  internalsOf,
  releaseBoot,
  requestReconcile,
  setEtcdData,
} from "../../../../simulator/cluster/internals";
import { faulty, rebootAndRest, worker } from "./faults/fixture";
import { smallSimulated } from "./fixtures/small-world";

describe("etcd's data", () => {
  it("are sound until something else is said of them", () => {
    const { sim, controlPlane } = smallSimulated();
    assert.equal(etcdDataOf(sim, controlPlane(1)), "sound");
    setEtcdData(sim, controlPlane(1), "empty");
    assert.equal(etcdDataOf(sim, controlPlane(1)), "empty");
    assert.equal(etcdDataOf(sim, controlPlane(2)), "sound");
  });
});

describe("internalsOf", () => {
  it("knows only worlds that createCluster made", () => {
    const { sim } = smallSimulated();
    assert.ok(internalsOf(sim).store.peek("Namespace", undefined, "kube-system"));
    assert.throws(() => internalsOf({ ...sim }), /createCluster/);
  });
});

describe("requestReconcile", () => {
  it("lets the controllers look once, however often it is asked", () => {
    const { sim, clock } = smallSimulated();
    requestReconcile(sim);
    requestReconcile(sim);
    assert.equal(clock.advanceToNext(), true);
    assert.equal(clock.advanceToNext(), false);
  });
});

describe("releaseBoot", () => {
  it("lets a held machine boot once, and does nothing to one that is not held", () => {
    const at = faulty({ kind: "node-stays-down", node: worker });
    const node = rebootAndRest(at, worker);
    assert.equal(internalsOf(at.sim).heldBoots.size, 1);
    releaseBoot(at.sim, worker);
    at.rest();
    // The fault is still armed and holds it again.
    assert.equal(node.isUp, false);
    at.clear();
    at.rest();
    assert.equal(node.isUp, true);
    releaseBoot(at.sim, worker);
    at.rest();
    assert.equal(node.bootCount, 2);
  });
});
