import assert from "node:assert/strict";
import { commitWrite, hasQuorum, memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  armAlarm,
  memberListReportedBy,
  triggerLeaderMove,
  countObservedEtcdFaults,
} from "../../../../../simulator/cluster/faults/etcd-faults";
import { startCluster } from "../../in-process/start-cluster";
import { smallCluster } from "../fixtures/small-cluster";
import { controlPlane, faulty, install, nodeOf, rebootAndRest, upgrade, worker } from "./fixture";

describe("etcd-alarm and etcd-corrupt", () => {
  for (const [kind, alarm] of [
    ["etcd-alarm", "NOSPACE"],
    ["etcd-corrupt", "CORRUPT"],
  ] as const)
    it(`raises ${alarm} on its member, counts when observed, and is cleared`, () => {
      const at = faulty({ kind, node: controlPlane });
      assert.deepEqual(memberOf(at.sim, controlPlane)?.alarms, [alarm]);
      assert.equal(at.fired(), 0);
      countObservedEtcdFaults(at.sim);
      assert.equal(at.fired(), 1);
      at.clear();
      assert.deepEqual(memberOf(at.sim, controlPlane)?.alarms, []);
    });

  it("clears only the alarm that it raised", () => {
    const at = smallCluster();
    const member = memberOf(at.sim, controlPlane);
    assert.ok(member);
    const first = armAlarm(at.sim, controlPlane, "NOSPACE");
    armAlarm(at.sim, controlPlane, "CORRUPT");
    first();
    first();
    assert.deepEqual(member.alarms, ["CORRUPT"]);
  });

  it("does nothing on a worker", () => {
    const at = smallCluster();
    armAlarm(at.sim, worker, "NOSPACE");
    assert.ok(at.sim.etcd.members.every(({ alarms }) => alarms.length === 0));
  });
});

describe("etcd-lagging", () => {
  it("holds back the applied index, even as entries are added, until it is cleared", () => {
    const at = faulty({ kind: "etcd-lagging", node: controlPlane, entries: 500 });
    const member = memberOf(at.sim, controlPlane);
    assert.ok(member);
    assert.equal(member.raftIndex - member.raftAppliedIndex, 500);
    commitWrite(at.sim.etcd);
    assert.equal(member.raftIndex - member.raftAppliedIndex, 501);
    assert.equal(at.fired(), 0);
    countObservedEtcdFaults(at.sim);
    assert.equal(at.fired(), 1);
    at.clear();
    assert.equal(member.raftIndex, member.raftAppliedIndex);
  });

  it("appends the entries that it lags by, so that the unsigned index never underflows", () => {
    const at = faulty({ kind: "etcd-lagging", node: controlPlane, entries: 10_000_000 });
    const member = memberOf(at.sim, controlPlane);
    assert.ok(member);
    commitWrite(at.sim.etcd);
    assert.ok(member.raftAppliedIndex > 0);
    assert.equal(member.raftIndex - member.raftAppliedIndex, 10_000_001);
  });
});

describe("etcd-leader-moves", () => {
  /** Arms the fault on a member with this role, whichever node the seed has elected. */
  function armedOn(role: "leader" | "follower", talosVersion = "1.12.0") {
    const cluster = smallCluster({ talosVersion });
    const { members, leader } = cluster.sim.etcd;
    const member = members.find(({ id }) => (id === leader) === (role === "leader"));
    assert.ok(member);
    return { member, at: faulty({ kind: "etcd-leader-moves", node: member.node }, cluster) };
  }

  it("makes a follower the leader", () => {
    const { at, member } = armedOn("follower");
    triggerLeaderMove(at.sim, nodeOf(at.sim, member.node));
    assert.equal(at.sim.etcd.leader, member.id);
    assert.equal(at.fired(), 1);
  });

  it("does not count on the leader", () => {
    const { at, member } = armedOn("leader");
    triggerLeaderMove(at.sim, nodeOf(at.sim, member.node));
    assert.equal(at.sim.etcd.leader, member.id);
    assert.equal(at.fired(), 0);
  });

  it("is triggered by the legacy upgrade, whose reboot moves the leadership away again", async () => {
    const { at, member } = armedOn("follower");
    await upgrade(at, member.node);
    assert.equal(at.fired(), 1);
    assert.notEqual(at.sim.etcd.leader, member.id);
  });

  it("is triggered by the lifecycle installer", async () => {
    const { at, member } = armedOn("follower", "1.13.0");
    await install(at, member.node);
    assert.equal(at.fired(), 1);
    assert.equal(at.sim.etcd.leader, member.id);
  });
});

describe("etcd-learner", () => {
  it("demotes the member and moves leadership until it is cleared", () => {
    const before = smallCluster();
    const leader = before.sim.etcd.members.find(({ id }) => id === before.sim.etcd.leader);
    assert.ok(leader);
    const at = faulty({ kind: "etcd-learner", node: leader.node }, before);
    assert.equal(leader.isLearner, true);
    assert.notEqual(at.sim.etcd.leader, leader.id);
    assert.equal(hasQuorum(at.sim.etcd), true);
    countObservedEtcdFaults(at.sim);
    assert.equal(at.fired(), 1);
    at.clear();
    assert.equal(leader.isLearner, false);
  });

  it("does nothing to the only voter", () => {
    const at = faulty(
      { kind: "etcd-learner", node: "demo-control-plane-1" },
      smallCluster({ controlPlanes: 1 }),
    );
    assert.deepEqual(
      at.sim.etcd.members.map(({ isLearner }) => isLearner),
      [false],
    );
  });
});

describe("etcd-lists-differ", () => {
  it("hides a member from the list of one node only", () => {
    const at = faulty({ kind: "etcd-lists-differ", node: controlPlane });
    const { members } = at.sim.etcd;
    assert.equal(
      memberListReportedBy(at.sim, nodeOf(at.sim, "demo-control-plane-1"), members).length,
      3,
    );
    assert.equal(at.fired(), 0);
    assert.equal(memberListReportedBy(at.sim, nodeOf(at.sim, controlPlane), members).length, 2);
    assert.equal(at.fired(), 1);
    at.clear();
    assert.equal(memberListReportedBy(at.sim, nodeOf(at.sim, controlPlane), members).length, 3);
  });
});

describe("countObservedEtcdFaults", () => {
  it("counts a persistent fault once per arming", async () => {
    const { sim, ports, settle } = startCluster();
    const fault = { kind: "etcd-alarm", node: "demo-control-plane-1" } as const;
    armFault(sim, fault)();
    countObservedEtcdFaults(sim);
    assert.equal(sim.fired.get("etcd-alarm"), undefined);
    const clear = armFault(sim, fault);
    await settle(ports.talos.etcdAlarms(controlPlane));
    await settle(ports.talos.etcdStatus(controlPlane));
    assert.equal(sim.fired.get("etcd-alarm"), 1);
    clear();
    armFault(sim, fault);
    countObservedEtcdFaults(sim);
    assert.equal(sim.fired.get("etcd-alarm"), 2);
  });
});

describe("etcd-stays-down", () => {
  it("keeps the node's member stopped until it is cleared", () => {
    const at = faulty({ kind: "etcd-stays-down", node: controlPlane });
    const node = rebootAndRest(at, controlPlane);
    assert.deepEqual([node.isUp, node.ready], [true, false]);
    assert.equal(memberOf(at.sim, controlPlane)?.isStarted, false);
    assert.equal(at.fired(), 1);
    at.clear();
    at.rest();
    assert.equal(memberOf(at.sim, controlPlane)?.isStarted, true);
    assert.equal(node.ready, true);
  });
});
