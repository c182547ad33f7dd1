import assert from "node:assert/strict";
import { waitForLeader } from "../../../../simulator/processes/real-etcd";
import { untilAccepted } from "./fixtures/join-as-learner";
import { openRealCluster, type RealCluster } from "./fixtures/real-cluster";

describe("startRealEtcd", () => {
  let real: RealCluster;

  before(async () => {
    real = await openRealCluster(3);
  });

  after(() => real.close());

  it("starts one cluster whose members keep their data after a SIGKILL", async () => {
    const { etcd, clock } = real;
    const [first, second] = etcd.members.values();
    assert.ok(first && second);
    const { memberId, clusterId } = await first.gateway.status();
    assert.equal((await second.gateway.status()).clusterId, clusterId);
    await second.gateway.put("kept", "yes");
    await first.process.kill();
    // If the killed member was the leader, the others hold an election first.
    await untilAccepted(() => second.gateway.put("meanwhile", "yes"));
    first.process.start();
    await waitForLeader(clock, first.gateway);
    assert.equal((await first.gateway.status()).memberId, memberId);
    assert.deepEqual(
      [await first.gateway.get("kept"), await first.gateway.get("meanwhile")],
      ["yes", "yes"],
    );
  });

  it("lets another member join as a learner", async () => {
    const { etcd, clock } = real;
    const [voter] = etcd.members.values();
    assert.ok(voter);
    const member = await etcd.join("late");
    await untilAccepted(() => voter.gateway.addLearner(member.peerUrl));
    member.process.start();
    await waitForLeader(clock, member.gateway);
    assert.equal((await member.gateway.status()).isLearner, true);
  });
});
