import assert from "node:assert/strict";
import {
  commitWrite,
  initialEtcd,
  hasQuorum,
  loseMember,
  memberOf,
  moveLeader,
  quorumOf,
  startMember,
  stopMember,
  votersOf,
} from "../../../../../simulator/cluster/etcd/membership";
import { seededRandom } from "../../../../../simulator/cluster/seeded-random";
import type { SimulatedCluster, SimulatedNode } from "../../../../../simulator/cluster/types";
import { smallCluster } from "../fixtures/small-cluster";

function leaderOf(sim: SimulatedCluster): SimulatedNode {
  const leader = sim.etcd.members.find(({ id }) => id === sim.etcd.leader);
  const node = sim.nodes.get(leader?.node ?? "");
  if (node === undefined) throw new Error("no leader");
  return node;
}

describe("etcd membership", () => {
  it("transfers leadership immediately, in a new term, when the leader stops gracefully", () => {
    const { sim } = smallCluster();
    const { term } = sim.etcd;
    const former = leaderOf(sim);
    stopMember(sim, former);
    assert.notEqual(leaderOf(sim), former);
    assert.equal(sim.etcd.term, term + 1);
  });

  it("keeps the leader when a follower stops", () => {
    const { sim } = smallCluster();
    const leader = leaderOf(sim);
    const follower = [...sim.nodes.values()].find(
      (node) => node.role === "controlplane" && node !== leader,
    );
    if (follower !== undefined) stopMember(sim, follower);
    assert.equal(leaderOf(sim), leader);
  });

  it("elects a leader after the election timeout when the leader disappears", () => {
    const { sim, clock } = smallCluster();
    const former = leaderOf(sim);
    loseMember(sim, former);
    assert.equal(leaderOf(sim), former);
    clock.advance(1_000);
    assert.notEqual(leaderOf(sim), former);
  });

  it("has no leader without quorum, and elects one when quorum returns", () => {
    const { sim, controlPlane } = smallCluster();
    stopMember(sim, controlPlane(1));
    stopMember(sim, controlPlane(2));
    assert.equal(sim.etcd.leader, undefined);
    startMember(sim, controlPlane(1));
    assert.notEqual(sim.etcd.leader, undefined);
  });

  it("writes only to started members, and a returning member catches up", () => {
    const { sim, controlPlane } = smallCluster();
    const member = memberOf(sim, controlPlane(3).name);
    stopMember(sim, controlPlane(3));
    const behind = member?.raftIndex ?? 0;
    const revision = commitWrite(sim.etcd);
    assert.equal(revision, sim.etcd.revision);
    assert.equal(member?.raftIndex, behind);
    startMember(sim, controlPlane(3));
    assert.equal(member.raftIndex, memberOf(sim, controlPlane(1).name)?.raftIndex);
  });

  it("moves the leader to another started voter, if there is one", () => {
    const { sim, controlPlane } = smallCluster();
    const leader = memberOf(sim, leaderOf(sim).name);
    assert.ok(leader);
    const next = moveLeader(sim, leader);
    assert.equal(next?.id, sim.etcd.leader);
    assert.notEqual(next?.id, leader.id);
    for (const number of [1, 2, 3])
      if (controlPlane(number).name !== leader.node) stopMember(sim, controlPlane(number));
    assert.equal(moveLeader(sim, leader), undefined);
  });
});

describe("initialEtcd", () => {
  it("has a started, in-sync voter on each control-plane node, and a leader", () => {
    const { controlPlane } = smallCluster();
    const etcd = initialEtcd([controlPlane(1), controlPlane(2), controlPlane(3)], seededRandom(5));
    assert.equal(new Set(etcd.members.map(({ id }) => id)).size, 3);
    assert.equal(new Set(etcd.members.map(({ raftIndex }) => raftIndex)).size, 1);
    assert.ok(etcd.members.every(({ isStarted, isLearner }) => isStarted && !isLearner));
    assert.ok(etcd.members.some(({ id }) => id === etcd.leader));
  });

  it("generates IDs that exceed a JavaScript number, as etcd does", () => {
    const { controlPlane } = smallCluster();
    const etcd = initialEtcd([controlPlane(1)], seededRandom(5));
    assert.ok((etcd.members[0]?.id ?? 0n) > BigInt(Number.MAX_SAFE_INTEGER));
  });
});

describe("quorum", () => {
  const cases = [
    [1, 1],
    [2, 2],
    [3, 2],
    [4, 3],
    [5, 3],
  ] as const;
  for (const [voters, quorum] of cases)
    it(`of ${String(voters)} voters is ${String(quorum)}`, () => {
      const { sim } = smallCluster({ controlPlanes: voters });
      assert.equal(quorumOf(sim.etcd), quorum);
      const stopped = sim.etcd.members.slice(quorum);
      for (const member of stopped) member.isStarted = false;
      assert.equal(hasQuorum(sim.etcd), true);
      for (const member of sim.etcd.members) member.isStarted = false;
      assert.equal(hasQuorum(sim.etcd), false);
    });

  it("does not count learners", () => {
    const { sim } = smallCluster();
    const [member] = sim.etcd.members;
    if (member !== undefined) member.isLearner = true;
    assert.equal(votersOf(sim.etcd).length, 2);
  });

  it("finds a control-plane node's member, and none for a worker", () => {
    const { sim, controlPlane, worker } = smallCluster();
    assert.equal(memberOf(sim, controlPlane(2).name)?.name, controlPlane(2).name);
    assert.equal(memberOf(sim, worker(1).name), undefined);
  });
});
