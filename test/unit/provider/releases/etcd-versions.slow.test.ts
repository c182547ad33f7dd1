import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout } from "node:timers/promises";
import { minorOf } from "../../../../provider/model/version";
import { isEtcdReversible } from "../../../../provider/releases/etcd-versions";
import { etcdMinors } from "../../../../scripts/catalogue";
import { findEtcdRelease } from "../../../../scripts/find-tools";
import { scaledClock } from "../../../../simulator/cluster/clocks";
import {
  type RealMember,
  startRealEtcd,
  waitForLeader,
} from "../../../../simulator/processes/real-etcd";
import { untilAccepted } from "../../simulator/processes/fixtures/join-as-learner";

const writesPerRestart = 60;

async function versionsOf({ clientUrl }: RealMember) {
  const response = await fetch(`${clientUrl}/version`);
  return (await response.json()) as Record<"etcdserver" | "etcdcluster", string>;
}

/** Three real members, which write a Raft snapshot several times between two restarts. */
async function openMembers(version: string) {
  const program = await findEtcdRelease(version);
  const directory = await mkdtemp(join(tmpdir(), "etcd-minors-"));
  const clock = scaledClock(1);
  const flags = ["--snapshot-count", "20"];
  const etcd = await startRealEtcd({ program, directory, names: ["a", "b", "c"], clock, flags });
  const members = [...etcd.members.values()];
  const keys: string[] = [];
  const write = async ({ gateway }: RealMember): Promise<void> => {
    for (let count = 0; count < writesPerRestart; count += 1) {
      const key = `key-${keys.length}`;
      await untilAccepted(() => gateway.put(key, key));
      keys.push(key);
    }
  };
  const elect = async (member: RealMember): Promise<void> => {
    const { memberId, leaderId } = await member.gateway.status();
    for (const { gateway } of members)
      if ((await gateway.status()).memberId === leaderId) await gateway.moveLeader(memberId);
    assert.equal((await member.gateway.status()).leaderId, memberId);
  };
  return {
    members,
    write,
    /** The member then leads and takes writes, because the leader decides on the cluster's version. */
    restart: async (member: RealMember, to: string) => {
      await member.process.kill();
      member.process.start(await findEtcdRelease(to));
      await waitForLeader(clock, member.gateway);
      assert.equal((await versionsOf(member)).etcdserver, to);
      await untilAccepted(() => elect(member));
      await write(member);
    },
    running: () => Promise.all(members.map(async (each) => (await versionsOf(each)).etcdserver)),
    awaitClusterVersion: (wanted: string) =>
      untilAccepted(async () => {
        for (const member of members)
          assert.equal((await versionsOf(member)).etcdcluster, `${minorOf(wanted)}.0`);
      }),
    assertComplete: async () => {
      for (const { gateway } of members) {
        for (const key of keys) assert.equal(await untilAccepted(() => gateway.get(key)), key);
        assert.deepEqual(await gateway.alarms(), []);
      }
    },
    logOf: ({ name }: RealMember) => readFile(join(directory, name, "log"), "utf8"),
    close: async () => {
      await etcd.stop();
      clock.close();
      await rm(directory, { recursive: true, force: true, maxRetries: 5 });
    },
  };
}

const [oldest, middle, newest] = etcdMinors;

for (const change of [
  { from: oldest, to: middle },
  { from: middle, to: newest },
])
  describe(`isEtcdReversible with real members, from ${change.from} to ${change.to}`, () => {
    const { from, to } = change;
    let cluster: Awaited<ReturnType<typeof openMembers>>;

    beforeEach(async () => {
      cluster = await openMembers(from);
      await cluster.awaitClusterVersion(from);
    });

    afterEach(() => cluster.close());

    for (const count of [1, 2])
      it(`holds for ${count} of 3 upgraded members, which return with every write`, async () => {
        const upgraded = cluster.members.slice(0, count);
        for (const member of upgraded) await cluster.restart(member, to);
        // The leader reconsiders the cluster's version every four seconds, and each member its storage version.
        await setTimeout(10_000);
        assert.equal(isEtcdReversible(change, await cluster.running()), true);

        for (const member of upgraded) await cluster.restart(member, from);
        await cluster.awaitClusterVersion(from);
        await cluster.assertComplete();
      });

    it("ends with the last member, after which the old binary exits", async () => {
      for (const member of cluster.members) await cluster.restart(member, to);
      await cluster.awaitClusterVersion(to);
      assert.equal(isEtcdReversible(change, await cluster.running()), false);

      const member = cluster.members[0] ?? assert.fail();
      await cluster.write(member);
      await member.process.kill();
      member.process.start(await findEtcdRelease(from));
      await untilAccepted(async () => {
        assert.equal(member.process.isRunning(), false);
        assert.match(await cluster.logOf(member), /"level":"(?:fatal|panic)".*version/);
      });
    });
  });
