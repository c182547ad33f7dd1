import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { create } from "@bufbuild/protobuf";
import {
  bootstrap,
  etcdAlarmDisarm,
  etcdAlarmList,
  etcdForfeitLeadership,
  etcdMemberList,
  etcdRecover,
  etcdSnapshot,
  etcdStatus,
  reset,
  seeingEtcd,
} from "../../../../../simulator/talos-api/methods/etcd-methods";
import { armFault } from "../../../../../simulator/cluster/faults";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { ResetRequestSchema } from "../../../../../simulator/proto/generated/machine_pb";
import { internalsOf } from "../../../../../simulator/cluster/internals";
import { snapshotEtcd } from "../../../../../simulator/cluster/operations/etcd";
import { framesOf, testCall, testSimulated } from "../fixtures/test-call";

describe("the etcd methods", () => {
  it("list the members with their addresses", () => {
    const { sim, controlPlane } = testSimulated();
    const [message] = etcdMemberList(testCall(sim, controlPlane), { queryLocal: true }).messages;
    assert.deepEqual(
      message?.members.map(({ id, hostname }) => [id, hostname]),
      sim.etcd.members.map(({ id, name }) => [id, name]),
    );
    assert.deepEqual(message.members[0]?.peerUrls, [`https://${controlPlane.address}:2380`]);
    assert.deepEqual(
      message.legacyMembers,
      sim.etcd.members.map(({ name }) => name),
    );
  });

  it("want a leader for the list but not for the status", () => {
    const { sim, controlPlane } = testSimulated();
    sim.etcd.leader = undefined;
    const call = testCall(sim, controlPlane);
    assert.throws(() => etcdMemberList(call, { queryLocal: true }), /etcdserver: no leader/);
    const status = etcdStatus(call).messages[0]?.memberStatus;
    assert.equal(status?.leader, 0n);
    assert.deepEqual(status.errors, ["etcdserver: no leader"]);
  });

  it("tell the status of the local member", () => {
    const { sim, controlPlane } = testSimulated();
    const status = etcdStatus(testCall(sim, controlPlane)).messages[0]?.memberStatus;
    const [member] = sim.etcd.members;
    assert.equal(status?.memberId, member?.id);
    assert.equal(status?.raftTerm, BigInt(sim.etcd.term));
    assert.equal(status.leader, sim.etcd.leader);
  });

  it("fail while the local member does not serve", () => {
    const { sim, controlPlane } = testSimulated();
    const member = sim.etcd.members.find(({ node }) => node === controlPlane.name);
    assert.ok(member);
    member.isStarted = false;
    assert.throws(() => etcdStatus(testCall(sim, controlPlane)), /connection refused/);
  });

  it("list alarms and take them back", () => {
    const { sim, controlPlane } = testSimulated();
    const call = testCall(sim, controlPlane);
    assert.deepEqual(etcdAlarmList(call).messages[0]?.memberAlarms, []);
    armFault(sim, { kind: "etcd-alarm", node: controlPlane.name });
    const [alarm] = etcdAlarmList(call).messages[0]?.memberAlarms ?? [];
    assert.deepEqual([alarm?.memberId, alarm?.alarm], [sim.etcd.members[0]?.id, 1]);
    assert.equal(etcdAlarmDisarm(call).messages[0]?.memberAlarms.length, 1);
    assert.deepEqual(etcdAlarmList(call).messages[0]?.memberAlarms, []);
  });

  it("are refused by a learner, status and snapshot apart", async () => {
    const { sim, controlPlane } = testSimulated();
    const member = sim.etcd.members.find(({ node }) => node === controlPlane.name);
    assert.ok(member);
    member.isLearner = true;
    const call = testCall(sim, controlPlane);
    const refused = { code: "unknown", message: /etcdserver: rpc not supported for learner$/ };
    assert.throws(() => etcdMemberList(call, { queryLocal: true }), refused);
    assert.throws(() => etcdAlarmList(call), refused);
    assert.throws(() => etcdAlarmDisarm(call), refused);
    assert.equal(etcdMemberList(call, { queryLocal: false }).messages[0]?.members.length, 3);
    assert.equal(etcdStatus(call).messages[0]?.memberStatus?.isLearner, true);
    assert.ok((await framesOf(etcdSnapshot, call, {})).length > 0);
  });

  it("hand leadership over", async () => {
    const { sim } = testSimulated();
    const before = sim.etcd.leader;
    const leader = sim.etcd.members.find(({ id }) => id === before);
    const node = sim.nodes.get(leader?.node ?? "");
    assert.ok(node);
    const response = await etcdForfeitLeadership(testCall(sim, node));
    const { member } = response.messages[0] ?? {};
    assert.notEqual(sim.etcd.leader, before);
    const next = sim.etcd.members.find(({ id }) => id === sim.etcd.leader);
    assert.equal(member, next?.name);
  });

  it("send a snapshot that ends with its own hash", async () => {
    const { sim, controlPlane } = testSimulated();
    const frames = await framesOf(etcdSnapshot, testCall(sim, controlPlane), {});
    const file = Buffer.concat(frames.map(({ bytes }) => bytes));
    const hash = createHash("sha256").update(file.subarray(0, -32)).digest();
    assert.deepEqual(file.subarray(-32), hash);
  });

  it("are not there on workers", async () => {
    const { sim, worker } = testSimulated();
    const call = testCall(sim, worker);
    assert.throws(
      () => etcdMemberList(call, { queryLocal: true }),
      /member list is only available/,
    );
    assert.throws(() => etcdAlarmList(call), /etcd alarm list is only available/);
    await assert.rejects(framesOf(etcdSnapshot, call, {}), /etcd snapshot is only available/);
  });
});

describe("seeingEtcd", () => {
  const status = seeingEtcd<unknown, ReturnType<typeof etcdStatus>>(etcdStatus);

  it("reads etcd from another source, and the rest from the world", async () => {
    const { sim, controlPlane } = testSimulated();
    const seen = { ...sim.etcd, term: 77 };
    const asked: string[] = [];
    const seeEtcd = (node: { readonly name: string }) => {
      asked.push(node.name);
      return Promise.resolve(seen);
    };
    const { messages } = await status(testCall(sim, controlPlane, { seeEtcd }), {});
    assert.equal(messages[0]?.memberStatus?.raftTerm, 77n);
    assert.deepEqual(asked, [controlPlane.name]);
  });

  it("reads the world's etcd where there is no other source, and passes refusals on", async () => {
    const { sim, controlPlane } = testSimulated();
    const { messages } = await status(testCall(sim, controlPlane), {});
    assert.equal(messages[0]?.memberStatus?.raftTerm, BigInt(sim.etcd.term));
    const seeEtcd = () => Promise.reject(new ClusterError("unavailable", "nothing answers"));
    await assert.rejects(async () => status(testCall(sim, controlPlane, { seeEtcd }), {}), {
      code: "unavailable",
    });
  });
});

const wipeEphemeral = create(ResetRequestSchema, {
  reboot: true,
  systemPartitionsToWipe: [
    { label: "EPHEMERAL", wipe: true },
    { label: "STATE", wipe: false },
  ],
});

describe("reset", () => {
  it("answers with an actor, and wipes what it is told to wipe", () => {
    const { sim, controlPlane } = testSimulated();
    const { messages } = reset(testCall(sim, controlPlane), wipeEphemeral);
    assert.match(messages[0]?.actorId ?? "", /^[0-9a-f-]{36}$/);
    assert.equal(controlPlane.sequence, "reset");
  });
});

describe("etcdRecover", () => {
  it("puts the chunks together", () => {
    const { sim, controlPlane } = testSimulated();
    const chunks = ["one ", "two"].map((text) => ({ bytes: Buffer.from(text) }));
    const { messages } = etcdRecover(testCall(sim, controlPlane), chunks);
    assert.equal(messages.length, 1);
    const kept = internalsOf(sim).uploadedSnapshots.get(controlPlane.name);
    assert.deepEqual(kept, Buffer.from("one two"));
  });
});

describe("bootstrap", () => {
  it("recovers a cluster of one after a reset", () => {
    const { sim, clock, controlPlane } = testSimulated({ controlPlanes: 1 });
    const bytes = Buffer.from(snapshotEtcd(sim, controlPlane));
    const call = testCall(sim, controlPlane);
    reset(call, wipeEphemeral);
    while (clock.advanceToNext());
    etcdRecover(call, [{ bytes }]);
    const { messages } = bootstrap(call, { recoverEtcd: true, recoverSkipHashCheck: false });
    assert.equal(messages.length, 1);
    while (clock.advanceToNext());
    assert.equal(controlPlane.ready, true);
  });
});
