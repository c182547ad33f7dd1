import assert from "node:assert/strict";
import {
  EtcdFailure,
  etcdGateway,
  type EtcdGateway,
} from "../../../../simulator/processes/etcd-gateway";
import { refusingPort } from "../../../support/refusing-port";
import { openRealCluster, type RealCluster } from "./fixtures/real-cluster";

describe("etcdGateway", function () {
  let real: RealCluster;
  let gateway: EtcdGateway;
  let silent: Awaited<ReturnType<typeof refusingPort>>;
  const silentUrl = (): string => `http://127.0.0.1:${String(silent.port)}`;

  before(async () => {
    silent = await refusingPort();
    real = await openRealCluster(1);
    const [member] = real.etcd.members.values();
    assert.ok(member);
    ({ gateway } = member);
  });

  after(async () => {
    await real.close();
    silent.stop();
  });

  it("reads what was written and returns the revision of each write", async () => {
    const first = await gateway.put("key", "välue");
    assert.equal(await gateway.put("key", "other"), first + 1);
    assert.equal(await gateway.get("key"), "other");
    assert.equal(await gateway.get("nothing"), undefined);
    assert.equal((await gateway.status()).revision, first + 1);
    await gateway.compact(first);
  });

  it("reports the only member as the leader, without alarms", async () => {
    const { memberId, leaderId, isLearner, raftTerm } = await gateway.status();
    assert.equal(memberId, leaderId);
    assert.equal(isLearner, false);
    assert.ok(raftTerm >= 2);
    assert.deepEqual(
      (await gateway.members()).map(({ id }) => id),
      [memberId],
    );
    assert.deepEqual(await gateway.alarms(), []);
  });

  it("adds a learner and removes it again", async () => {
    const id = await gateway.addLearner(silentUrl());
    const learner = (await gateway.members()).find((member) => member.id === id);
    assert.deepEqual([learner?.isLearner, learner?.name], [true, ""]);
    await assert.rejects(gateway.promote(id), EtcdFailure);
    await gateway.remove(id);
    assert.equal((await gateway.members()).length, 1);
  });

  it("fails if no server is listening", async () => {
    await assert.rejects(etcdGateway(silentUrl()).status(), EtcdFailure);
  });
});
