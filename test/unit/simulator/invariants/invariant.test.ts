import assert from "node:assert/strict";
import {
  disruptiveActions,
  entryOf,
  trackDisruptions,
  isLocked,
  isOutOfService,
  ourMutationOf,
  ourEntryOf,
} from "../../../../simulator/invariants/invariant";
import { reboot } from "../../../../simulator/cluster/operations/power";
import { actAs } from "../../../../simulator/cluster/record";
import { smallCluster } from "../cluster/fixtures/small-cluster";
import { lock } from "./fixture";

describe("invariant helpers", () => {
  it("returns the log entry of a change", () => {
    const entry = { at: 0, node: "a", action: "reboot", detail: "", isMutation: true };
    assert.equal(entryOf({ kind: "log", entry }), entry);
    assert.equal(entryOf({ kind: "etcd" }), undefined);
    assert.equal(disruptiveActions.has("etcd-snapshot"), false);
  });

  it("distinguishes client mutations from a machine's own actions", () => {
    const entry = { at: 0, node: "a", action: "cordon", detail: "", isMutation: true };
    assert.equal(ourMutationOf({ kind: "log", entry }), entry);
    const byTalos = { ...entry, isMutation: false };
    assert.equal(ourEntryOf({ kind: "log", entry: byTalos }), byTalos);
    for (const other of [byTalos, { ...entry, by: "operator" }])
      assert.equal(ourMutationOf({ kind: "log", entry: other }), undefined);
  });

  it("treats a node as out of service from going down until it is ready", () => {
    const { sim, clock, rest, worker } = smallCluster();
    reboot(sim, worker(1), "force");
    clock.advance(1);
    assert.equal(isOutOfService(worker(1)), true);
    clock.advance(sim.options.durations.boot);
    assert.deepEqual([worker(1).isUp, isOutOfService(worker(1))], [true, true]);
    rest();
    assert.equal(isOutOfService(worker(1)), false);
  });
});

describe("trackDisruptions", () => {
  it("attributes a node to the client until it is ready or another actor disrupts it", () => {
    const at = smallCluster();
    const doing = trackDisruptions(at.sim);
    at.sim.listeners.add(doing.observe);
    const { name } = at.worker(1);
    assert.equal(doing.isOurs(name), false);
    reboot(at.sim, at.worker(1), "default");
    assert.equal(doing.isOurs(name), true);
    at.rest();
    assert.equal(doing.isOurs(name), false);
    actAs(at.sim, "operator", () => reboot(at.sim, at.worker(1), "default"));
    assert.equal(doing.isOurs(name), false);
    assert.equal(doing.isUnderOurUpgrade(name), false);
  });
});

const node = "demo-worker-1";

describe("isLocked", () => {
  it("is true only for the locked node, until it is unlocked", () => {
    const { sim } = smallCluster();
    assert.equal(isLocked(sim, node), false);
    const unlock = lock({ sim }, node);
    assert.equal(isLocked(sim, node), true);
    assert.equal(isLocked(sim, "demo-worker-2"), false);
    unlock();
    assert.equal(isLocked(sim, node), false);
  });

  it("is false for an unknown node", () => {
    assert.equal(isLocked(smallCluster().sim, "demo-worker-9"), false);
  });
});
