import assert from "node:assert/strict";
import { commitWrite, hasQuorum, memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { armFault } from "../../../../../simulator/cluster/faults";
import {
  armAlarm,
  listToldBy,
  moveLeaderAtWorst,
  noteEtcdSeen,
} from "../../../../../simulator/cluster/faults/etcd-faults";
import { startWorld } from "../../in-process/start-world";
import { smallWorld } from "../fixtures/small-world";
import { controlPlane, faulty, nodeOf, rebootAndRest, upgrade, worker } from "./fixture";

describe("etcd-alarm and etcd-corrupt", () => {
  for (const [kind, alarm] of [
    ["etcd-alarm", "NOSPACE"],
    ["etcd-corrupt", "CORRUPT"],
  ] as const)
    it(`raises ${alarm} of its member, counts when it is seen, and is taken back`, () => {
      const at = faulty({ kind, node: controlPlane });
      assert.deepEqual(memberOf(at.world, controlPlane)?.alarms, [alarm]);
      assert.equal(at.fired(), 0);
      noteEtcdSeen(at.world);
      assert.equal(at.fired(), 1);
      at.lift();
      assert.deepEqual(memberOf(at.world, controlPlane)?.alarms, []);
    });

  it("takes back only what it raised", () => {
    const at = smallWorld();
    const member = memberOf(at.world, controlPlane);
    assert.ok(member);
    const first = armAlarm(at.world, controlPlane, "NOSPACE");
    armAlarm(at.world, controlPlane, "CORRUPT");
    first();
    first();
    assert.deepEqual(member.alarms, ["CORRUPT"]);
  });

  it("has nothing to raise on a worker", () => {
    const at = smallWorld();
    armAlarm(at.world, worker, "NOSPACE");
    assert.ok(at.world.etcd.members.every(({ alarms }) => alarms.length === 0));
  });
});

describe("etcd-lagging", () => {
  it("keeps the applied index behind, also while entries come, until it is lifted", () => {
    const at = faulty({ kind: "etcd-lagging", node: controlPlane, entries: 500 });
    const member = memberOf(at.world, controlPlane);
    assert.ok(member);
    assert.equal(member.raftIndex - member.raftAppliedIndex, 500);
    commitWrite(at.world.etcd);
    assert.equal(member.raftIndex - member.raftAppliedIndex, 501);
    assert.equal(at.fired(), 0);
    noteEtcdSeen(at.world);
    assert.equal(at.fired(), 1);
    at.lift();
    assert.equal(member.raftIndex, member.raftAppliedIndex);
  });

  it("lags behind with what was written: the index is unsigned on the wire, however far behind it is", () => {
    const at = faulty({ kind: "etcd-lagging", node: controlPlane, entries: 10_000_000 });
    const member = memberOf(at.world, controlPlane);
    assert.ok(member);
    commitWrite(at.world.etcd);
    assert.ok(member.raftAppliedIndex > 0);
    assert.equal(member.raftIndex - member.raftAppliedIndex, 10_000_001);
  });
});

describe("etcd-leader-moves", () => {
  it("gives leadership to the node that is being upgraded", async () => {
    for (const node of ["demo-control-plane-1", controlPlane, "demo-control-plane-3"]) {
      const at = faulty({ kind: "etcd-leader-moves", node });
      const { leader } = at.world.etcd;
      const member = memberOf(at.world, node);
      moveLeaderAtWorst(at.world, nodeOf(at.world, node));
      assert.equal(at.world.etcd.leader, member?.id);
      assert.equal(at.fired(), leader === member?.id ? 0 : 1);
      await upgrade(at, node);
      assert.notEqual(at.world.etcd.leader, member?.id);
    }
  });

  it("happens within the upgrade", async () => {
    const at = faulty(
      { kind: "etcd-leader-moves", node: controlPlane },
      smallWorld({ seed: 3, talosVersion: "1.12.0" }),
    );
    const wasLeader = at.world.etcd.leader === memberOf(at.world, controlPlane)?.id;
    await upgrade(at, controlPlane);
    assert.equal(at.fired(), wasLeader ? 0 : 1);
  });
});

describe("etcd-learner", () => {
  it("takes a vote away, leadership too, and gives it back", () => {
    const before = smallWorld();
    const leader = before.world.etcd.members.find(({ id }) => id === before.world.etcd.leader);
    assert.ok(leader);
    const at = faulty({ kind: "etcd-learner", node: leader.node }, before);
    assert.equal(leader.isLearner, true);
    assert.notEqual(at.world.etcd.leader, leader.id);
    assert.equal(hasQuorum(at.world.etcd), true);
    noteEtcdSeen(at.world);
    assert.equal(at.fired(), 1);
    at.lift();
    assert.equal(leader.isLearner, false);
  });

  it("does nothing to the only voter", () => {
    const at = faulty(
      { kind: "etcd-learner", node: "demo-control-plane-1" },
      smallWorld({ controlPlanes: 1 }),
    );
    assert.deepEqual(
      at.world.etcd.members.map(({ isLearner }) => isLearner),
      [false],
    );
  });
});

describe("etcd-lists-differ", () => {
  it("hides a member from the list of one node only", () => {
    const at = faulty({ kind: "etcd-lists-differ", node: controlPlane });
    const { members } = at.world.etcd;
    assert.equal(listToldBy(at.world, nodeOf(at.world, "demo-control-plane-1"), members).length, 3);
    assert.equal(at.fired(), 0);
    assert.equal(listToldBy(at.world, nodeOf(at.world, controlPlane), members).length, 2);
    assert.equal(at.fired(), 1);
    at.lift();
    assert.equal(listToldBy(at.world, nodeOf(at.world, controlPlane), members).length, 3);
  });
});

describe("noteEtcdSeen", () => {
  it("counts a state once for each time that it is armed", async () => {
    const { world, ports, settle } = startWorld();
    const fault = { kind: "etcd-alarm", node: "demo-control-plane-1" } as const;
    armFault(world, fault)();
    noteEtcdSeen(world);
    assert.equal(world.fired.get("etcd-alarm"), undefined);
    const lift = armFault(world, fault);
    await settle(ports.talos.etcdAlarms(controlPlane));
    await settle(ports.talos.etcdStatus(controlPlane));
    assert.equal(world.fired.get("etcd-alarm"), 1);
    lift();
    armFault(world, fault);
    noteEtcdSeen(world);
    assert.equal(world.fired.get("etcd-alarm"), 2);
  });
});

describe("etcd-stays-down", () => {
  it("leaves the machine without its member until it is lifted", () => {
    const at = faulty({ kind: "etcd-stays-down", node: controlPlane });
    const node = rebootAndRest(at, controlPlane);
    assert.deepEqual([node.isUp, node.ready], [true, false]);
    assert.equal(memberOf(at.world, controlPlane)?.isStarted, false);
    assert.equal(at.fired(), 1);
    at.lift();
    at.rest();
    assert.equal(memberOf(at.world, controlPlane)?.isStarted, true);
    assert.equal(node.ready, true);
  });
});
