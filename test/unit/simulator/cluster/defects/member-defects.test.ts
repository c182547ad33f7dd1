import assert from "node:assert/strict";
import { plantDefect } from "../../../../../simulator/cluster/defects/plant-defect";
import { hasQuorum, memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { smallSimulated, simulatedError } from "../fixtures/small-world";

describe("etcd defects", () => {
  it("take the leadership from a member that becomes a learner or goes missing", () => {
    for (const kind of ["etcd-learner", "missing-member"] as const) {
      const { sim } = smallSimulated();
      const leader = sim.etcd.members.find(({ id }) => id === sim.etcd.leader);
      assert.ok(leader);
      const clear = plantDefect(sim, { kind, node: leader.node });
      assert.notEqual(sim.etcd.leader, leader.id);
      assert.equal(hasQuorum(sim.etcd), true);
      clear();
      assert.equal(memberOf(sim, leader.node)?.isLearner, false);
      assert.equal(sim.etcd.members.length, 3);
    }
  });

  it("let the service etcd of a node without a member not be healthy", () => {
    const { sim, controlPlane, clock } = smallSimulated();
    const { name, services } = controlPlane(2);
    const clear = plantDefect(sim, { kind: "missing-member", node: name });
    clock.advance(0);
    assert.equal(services.get("etcd")?.healthy, false);
    clear();
    clock.advance(0);
    assert.equal(services.get("etcd")?.healthy, true);
    const indexes = new Set(sim.etcd.members.map(({ raftIndex }) => raftIndex));
    assert.equal(indexes.size, 1);
  });

  it("spare the only voter, and workers", () => {
    const { sim, controlPlane, worker } = smallSimulated({ controlPlanes: 1 });
    const plant = (kind: "etcd-learner" | "missing-member" | "etcd-alarm", node: string) => () =>
      plantDefect(sim, { kind, node });
    const only = controlPlane(1).name;
    assert.throws(plant("etcd-learner", only), simulatedError("failed-precondition"));
    assert.throws(plant("missing-member", only), simulatedError("failed-precondition"));
    assert.throws(plant("etcd-alarm", worker(1).name), simulatedError("not-found"));
  });
});
