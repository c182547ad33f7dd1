import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import {
  etcdFrom,
  etcdOperations,
  etcdSeenFrom,
  followMembers,
  orUnavailable,
  memberNamesIn,
  realMemberOn,
  viewOf,
} from "../../../../simulator/processes/follow-members";
import { waitUntil } from "../../../integration/wire/wait-until";
import { joinAsLearner } from "./fixtures/join-as-learner";
import { openRealCluster, type RealCluster } from "./fixtures/real-cluster";

describe("followMembers", function () {
  // A busy machine may elect another leader at any time.
  this.retries(3);
  let real: RealCluster;

  before(async () => {
    real = await openRealCluster(3);
  });

  after(() => real.close());

  it("syncs started members, leader and term from the processes", async () => {
    const { sim, etcd, clock } = real;
    const changes: string[] = [];
    sim.listeners.add(({ kind }) => changes.push(kind));
    const followed = await followMembers(sim, etcd, clock);
    const ids = [...followed.views.values()].map(({ status }) => status.memberId);
    assert.deepEqual(sim.etcd.members.map(({ id }) => id).toSorted(), ids.toSorted());
    assert.ok(sim.etcd.members.every(({ isStarted }) => isStarted));
    const { leader, term } = sim.etcd;
    const leading = sim.etcd.members.find(({ id }) => id === leader);
    const other = sim.etcd.members.find(({ id }) => id !== leader);
    assert.ok(leading && other);
    await etcd.members.get(leading.node)?.gateway.moveLeader(other.id);
    await waitUntil("the simulated cluster has the new leader", () => sim.etcd.leader === other.id);
    assert.ok(sim.etcd.term > term);
    etcd.members.get(leading.node)?.process.freeze();
    const isSilent = (): boolean =>
      sim.etcd.members.find(({ id }) => id === leading.id)?.isStarted === false;
    await waitUntil("one that stands still is not started", isSilent);
    etcd.members.get(leading.node)?.process.thaw();
    await waitUntil("and is again", () => !isSilent());
    assert.ok(changes.includes("etcd"));
    followed.stop();
  });

  it("distinguishes a responding learner from an unreachable member", async () => {
    const { sim, etcd, clock } = real;
    const followed = await followMembers(sim, etcd, clock);
    const { node } = sim.etcd.members.find(({ id }) => id !== sim.etcd.leader) ?? {};
    assert.ok(node !== undefined);
    const id = await joinAsLearner(etcd, node);
    await waitUntil("the simulated cluster has the learner", () => {
      const member = sim.etcd.members.find((candidate) => candidate.id === id);
      return member?.isStarted === true && member.isLearner && member.raftAppliedIndex > 0;
    });
    followed.stop();
  });

  it("has no leader if no member responds", async () => {
    const { sim, etcd, clock } = real;
    const followed = await followMembers(sim, etcd, clock);
    await etcd.stop();
    await waitUntil("there is no leader", () => sim.etcd.leader === undefined);
    assert.ok(sim.etcd.members.every(({ isStarted }) => !isStarted));
    followed.stop();
  });
});

describe("etcdSeenFrom", function () {
  let real: RealCluster;

  before(async () => {
    real = await openRealCluster(3);
  });

  after(() => real.close());

  it("returns the process's view: real IDs, one leader and its own indexes", async () => {
    const { etcd, sim, nodes } = real;
    const [first, second] = nodes;
    assert.ok(first && second);
    const seen = await etcdSeenFrom(etcd, sim, first);
    const other = await etcdSeenFrom(etcd, sim, second);
    assert.equal(seen.leader, other.leader);
    assert.deepEqual(
      seen.members.map(({ id }) => id),
      other.members.map(({ id }) => id),
    );
    const own = seen.members.find(({ node }) => node === first.name);
    assert.equal(own?.id, (await realMemberOn(etcd, first).gateway.status()).memberId);
    assert.ok(own.raftIndex > 0 && own.databaseSizeBytes > 0);
    assert.equal(seen.members.find(({ node }) => node === second.name)?.raftIndex, 0);
  });

  it("returns only its own status for a learner, which rejects list requests", async () => {
    const { etcd, sim, nodes } = real;
    const [first, second] = nodes;
    assert.ok(first && second);
    await joinAsLearner(etcd, second.name);
    const { gateway } = realMemberOn(etcd, second);
    await assert.rejects(gateway.members(), /rpc not supported for learner/);
    await assert.rejects(gateway.alarms(), /rpc not supported for learner/);
    const { list, alarms, status } = await viewOf(gateway);
    assert.deepEqual([list, alarms, status.isLearner], [[], [], true]);
    const seen = await etcdSeenFrom(etcd, sim, second);
    assert.deepEqual(
      seen.members.map(({ id, node, isLearner }) => [id, node, isLearner]),
      [[status.memberId, second.name, true]],
    );
    const listed = (await etcdSeenFrom(etcd, sim, first)).members;
    assert.deepEqual(
      listed.filter(({ isLearner }) => isLearner).map(({ node }) => node),
      [second.name],
    );
  });

  it("fails on a worker and for a stopped process", async () => {
    const { etcd, sim, nodes } = real;
    const worker = nodes.find(({ role }) => role === "worker");
    const last = nodes[2];
    assert.ok(worker && last);
    assert.throws(() => realMemberOn(etcd, worker), /control plane nodes/);
    const view = await viewOf(realMemberOn(etcd, last).gateway);
    await realMemberOn(etcd, last).process.kill();
    await assert.rejects(etcdSeenFrom(etcd, sim, last), { code: "unavailable" });
    await assert.rejects(
      orUnavailable(() => Promise.reject(new Error("a reason"))),
      /a reason/,
    );
    // Its last view can still be converted.
    const reported = etcdFrom(sim, {
      view,
      nodeOf: memberNamesIn(etcd, [view]),
      isStarted: () => false,
    });
    assert.deepEqual(
      reported.members.map(({ node, isStarted }) => [node, isStarted]).toSorted(),
      [...etcd.members.keys()].map((name) => [name, false]).toSorted(),
    );
  });
});

describe("etcdOperations", function () {
  // A busy machine may elect another leader at any time.
  this.retries(3);
  let real: RealCluster;

  beforeEach(async () => {
    real = await openRealCluster(2);
  });

  afterEach(() => real.close());

  it("take a snapshot of the real member: a database and its hash", async () => {
    const { sim, etcd, nodes } = real;
    const [node] = nodes;
    assert.ok(node);
    await etcd.members.get(node.name)?.gateway.put("a", "b");
    const file = await etcdOperations(etcd).snapshotEtcd(sim, node);
    // bbolt v1.4 page.go and db.go: the magic number of the first meta page, after a page header of 16 bytes.
    assert.equal(Buffer.from(file).readUInt32LE(16), 0xed0cdaed);
    const hash = createHash("sha256").update(file.subarray(0, -32)).digest();
    assert.deepEqual(Buffer.from(file.subarray(-32)), hash);
    assert.deepEqual(
      sim.log.map(({ action, detail }) => `${action} ${detail}`),
      ["etcd-snapshot revision 2"],
    );
  });

  it("transfer leadership from the leader, and do nothing on other nodes", async () => {
    const { sim, etcd, nodes } = real;
    const operations = etcdOperations(etcd);
    const gateways = [...etcd.members.values()].map(({ gateway }) => gateway);
    const before = await gateways[0]?.status();
    const statuses = await Promise.all(gateways.map((gateway) => gateway.status()));
    const leading = nodes[statuses.findIndex(({ memberId, leaderId }) => memberId === leaderId)];
    assert.ok(leading && before);
    const { member } = await operations.forfeitLeadership(sim, leading);
    assert.notEqual(member, leading.name);
    assert.ok(etcd.members.has(member));
    assert.notEqual((await gateways[0]?.status())?.leaderId, before.leaderId);
    assert.deepEqual(await operations.forfeitLeadership(sim, leading), { member: "" });
  });

  it("reject a transfer by a single member, recovery operations, and a node that is down", async () => {
    const single = await openRealCluster(1);
    try {
      const [node] = single.nodes;
      assert.ok(node);
      const operations = etcdOperations(single.etcd);
      await assert.rejects(async () => operations.forfeitLeadership(single.sim, node), /only one/);
      const request = { recoverEtcd: true, recoverSkipHashCheck: false };
      const reset = { graceful: false, reboot: true, systemPartitions: ["EPHEMERAL"] };
      const { resetNode, uploadSnapshot, bootstrapEtcd } = operations;
      for (const attempt of [
        () => resetNode(single.sim, node, reset),
        () => uploadSnapshot(single.sim, node, Buffer.alloc(0)),
        () => bootstrapEtcd(single.sim, node, request),
      ])
        assert.throws(attempt, { code: "unimplemented" });
      node.isUp = false;
      await assert.rejects(async () => operations.snapshotEtcd(single.sim, node), {
        code: "unavailable",
      });
    } finally {
      await single.close();
    }
  });
});
