import assert from "node:assert/strict";
import {
  etcdDataOf,
  internalsOf,
  releaseBoot,
  requestReconcile,
  setEtcdData,
} from "../../../../simulator/cluster/internals";
import { faulty, rebootAndRest, worker } from "./faults/fixture";
import { smallWorld } from "./fixtures/small-world";

describe("etcd's data", () => {
  it("are sound until something else is said of them", () => {
    const { world, controlPlane } = smallWorld();
    assert.equal(etcdDataOf(world, controlPlane(1)), "sound");
    setEtcdData(world, controlPlane(1), "empty");
    assert.equal(etcdDataOf(world, controlPlane(1)), "empty");
    assert.equal(etcdDataOf(world, controlPlane(2)), "sound");
  });
});

describe("internalsOf", () => {
  it("knows only worlds that createWorld made", () => {
    const { world } = smallWorld();
    assert.ok(internalsOf(world).store.peek("Namespace", undefined, "kube-system"));
    assert.throws(() => internalsOf({ ...world }), /createWorld/);
  });
});

describe("requestReconcile", () => {
  it("lets the controllers look once, however often it is asked", () => {
    const { world, clock } = smallWorld();
    requestReconcile(world);
    requestReconcile(world);
    assert.equal(clock.advanceToNext(), true);
    assert.equal(clock.advanceToNext(), false);
  });
});

describe("releaseBoot", () => {
  it("lets a held machine boot once, and does nothing to one that is not held", () => {
    const at = faulty({ kind: "node-stays-down", node: worker });
    const node = rebootAndRest(at, worker);
    assert.equal(internalsOf(at.world).heldBoots.size, 1);
    releaseBoot(at.world, worker);
    at.rest();
    // The fault is still armed and holds it again.
    assert.equal(node.isUp, false);
    at.lift();
    at.rest();
    assert.equal(node.isUp, true);
    releaseBoot(at.world, worker);
    at.rest();
    assert.equal(node.bootCount, 2);
  });
});
