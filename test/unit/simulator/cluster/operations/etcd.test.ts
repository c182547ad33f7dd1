import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import {
  bootstrapEtcd,
  forfeitLeadership,
  loseEtcd,
  snapshotEtcd,
  uploadSnapshot,
} from "../../../../../simulator/cluster/operations/etcd";
import { hasQuorum, memberOf, stopMember } from "../../../../../simulator/cluster/etcd/membership";
import { readDatabase } from "../../../../../simulator/cluster/etcd/bbolt";
import { internalsOf, etcdDataOf } from "../../../../../simulator/cluster/internals";
import type { SimulatedNode } from "../../../../../simulator/cluster/types";
import { controlPlanesOf, emptyEveryEtcd, recoverFrom, wipeEphemeral } from "../fixtures/recovery";
import { smallCluster, simulatedError } from "../fixtures/small-cluster";

const request = { recoverEtcd: true, recoverSkipHashCheck: false };

/** A cluster whose etcd data was lost and wiped, with one write after the snapshot. */
function afterDisaster() {
  const at = smallCluster();
  const file = snapshotEtcd(at.sim, at.controlPlane(1));
  const { revision } = at.sim.etcd;
  const nodes = at.sim.kubernetes.list("Node").map(({ metadata }) => metadata.uid);
  at.sim.kubernetes.delete("Deployment", "default", "web");
  at.sim.kubernetes.create({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "default", name: "later" },
  });
  at.rest();
  emptyEveryEtcd(at);
  return { ...at, file, revision, nodes };
}

describe("bootstrapEtcd", () => {
  it("restores the snapshot's contents and nothing written after it", () => {
    const at = afterDisaster();
    recoverFrom(at.sim, at.controlPlane(2), { file: at.file });
    at.rest();
    const { kubernetes } = at.sim;
    assert.ok(kubernetes.get("Deployment", "default", "web"));
    assert.equal(kubernetes.get("ConfigMap", "default", "later"), undefined);
    assert.deepEqual(
      kubernetes.list("Node").map(({ metadata }) => metadata.uid),
      at.nodes,
    );
    assert.ok(at.sim.etcd.revision >= at.revision);
  });

  it("creates one member, which the others join as voters one at a time", () => {
    const at = afterDisaster();
    recoverFrom(at.sim, at.controlPlane(2), { file: at.file });
    const learners: number[] = [];
    at.sim.listeners.add(() =>
      learners.push(at.sim.etcd.members.filter(({ isLearner }) => isLearner).length),
    );
    at.rest();
    assert.equal(Math.max(...learners), 1);
    const members = at.sim.etcd.members.map((each) => [each.name, each.isLearner, each.isStarted]);
    const expected = [2, 1, 3].map((number) => [at.controlPlane(number).name, false, true]);
    assert.deepEqual(members, expected);
    for (const node of at.sim.nodes.values()) assert.equal(node.ready, true, node.name);
  });

  it("fails on a wrong or missing hash, and leaves data that a reset must wipe", () => {
    const at = afterDisaster();
    const node = at.controlPlane(1);
    const wrong = Buffer.from(at.file);
    wrong[wrong.length - 1] = (wrong.at(-1) ?? 0) ^ 1;
    for (const [file, why] of [
      [wrong, /expected sha256 \[\d+ .*\], got \[/],
      [at.file.subarray(0, -32), /snapshot missing hash but --skip-hash-check=false/],
    ] as const) {
      recoverFrom(at.sim, node, { file });
      at.rest();
      assert.equal(node.services.get("etcd")?.state, "Failed");
      assert.match(node.services.get("etcd")?.lastMessage ?? "", why);
      assert.equal(etcdDataOf(at.sim, node), "damaged");
      const again = (): void => bootstrapEtcd(at.sim, node, request);
      assert.throws(again, simulatedError("already-exists", /data directory is not empty/));
      wipeEphemeral(at.sim, node);
      at.rest();
    }
    recoverFrom(at.sim, node, { file: at.file.subarray(0, -32), recoverSkipHashCheck: true });
    at.rest();
    assert.equal(at.sim.etcd.members.length, 3);
  });

  it("fails without an upload, and can be retried", () => {
    const at = afterDisaster();
    const node = at.controlPlane(1);
    bootstrapEtcd(at.sim, node, request);
    at.rest();
    assert.match(node.services.get("etcd")?.lastMessage ?? "", /no such file/);
    recoverFrom(at.sim, node, { file: at.file });
    at.rest();
    assert.equal(at.sim.etcd.members.length, 3);
  });

  it("is rejected if etcd has data, on workers, and without recovery", () => {
    const at = smallCluster();
    const bootstrap = (node: SimulatedNode, recoverEtcd: boolean) => () =>
      bootstrapEtcd(at.sim, node, { ...request, recoverEtcd });
    assert.throws(bootstrap(at.controlPlane(1), true), simulatedError("already-exists"));
    assert.throws(bootstrap(at.worker(1), true), simulatedError("unimplemented"));
    emptyEveryEtcd(at);
    assert.throws(bootstrap(at.controlPlane(1), false), simulatedError("unimplemented"));
  });
});

describe("forfeitLeadership", () => {
  it("moves leadership away from the leader, and does nothing on other members", () => {
    const { sim, controlPlane } = smallCluster();
    const nodes = [1, 2, 3].map(controlPlane);
    const leads = ({ name }: { name: string }) => memberOf(sim, name)?.id === sim.etcd.leader;
    const leader = nodes.find(leads);
    assert.ok(leader);
    const { member } = forfeitLeadership(sim, leader);
    assert.equal(nodes.find(leads)?.name, member);
    assert.notEqual(member, leader.name);
    assert.deepEqual(forfeitLeadership(sim, leader), { member: "" });
    assert.equal(sim.log.length, 1);
  });

  it("fails for a single member and on workers", () => {
    const { sim, controlPlane, worker } = smallCluster({ controlPlanes: 1 });
    assert.throws(
      () => forfeitLeadership(sim, controlPlane(1)),
      simulatedError("unknown", /only one member/),
    );
    assert.throws(() => forfeitLeadership(sim, worker(1)), simulatedError("unimplemented"));
  });
});

describe("loseEtcd", () => {
  it("stops a member permanently, even across reboots", () => {
    const at = smallCluster();
    const node = at.controlPlane(2);
    loseEtcd(at.sim, node);
    assert.equal(node.services.get("etcd")?.state, "Failed");
    reboot(at.sim, node, "default");
    at.rest();
    assert.equal(node.services.get("etcd")?.state, "Failed");
    assert.equal(at.sim.etcd.members.find((member) => member.node === node.name)?.isStarted, false);
    assert.equal(hasQuorum(at.sim.etcd), true);
  });

  it("makes Kubernetes unavailable once quorum is lost", () => {
    const at = smallCluster();
    for (const node of controlPlanesOf(at.sim)) loseEtcd(at.sim, node);
    at.rest();
    assert.equal(hasQuorum(at.sim.etcd), false);
    assert.throws(() => at.sim.kubernetes.list("Node"), simulatedError("unavailable"));
  });

  it("does nothing on a worker", () => {
    const at = smallCluster();
    loseEtcd(at.sim, at.worker(1));
    assert.equal(at.sim.log.length, 0);
  });
});

describe("snapshotEtcd", () => {
  it("is a database followed by its SHA-256", () => {
    const { sim, controlPlane } = smallCluster();
    const snapshot = snapshotEtcd(sim, controlPlane(1));
    assert.equal(snapshot.length % 512, 32);
    const database = snapshot.subarray(0, -32);
    const hash = createHash("sha256").update(database).digest();
    assert.deepEqual(Buffer.from(snapshot.subarray(-32)), hash);
    const keys = readDatabase(database).get("key") ?? [];
    assert.equal(keys.at(-1)?.key.readBigUInt64BE(0), BigInt(sim.etcd.revision));
  });

  it("reflects writes, and is logged as a backup rather than a mutation", () => {
    const { sim, controlPlane } = smallCluster();
    const first = snapshotEtcd(sim, controlPlane(1));
    sim.kubernetes.delete("Deployment", "default", "web");
    assert.notDeepEqual(snapshotEtcd(sim, controlPlane(2)), first);
    const backups = sim.log.filter(({ action }) => action === "etcd-snapshot");
    assert.deepEqual(
      backups.map(({ isMutation }) => isMutation),
      [false, false],
    );
  });

  it("is a local read: it needs its member, not quorum", () => {
    const { sim, controlPlane, worker } = smallCluster();
    stopMember(sim, controlPlane(1));
    stopMember(sim, controlPlane(2));
    assert.ok(snapshotEtcd(sim, controlPlane(3)).length > 0);
    assert.throws(() => snapshotEtcd(sim, controlPlane(1)), simulatedError("unavailable"));
    assert.throws(() => snapshotEtcd(sim, worker(1)), simulatedError("unimplemented"));
  });
});

describe("uploadSnapshot", () => {
  it("stores the last file on its node without validating it", () => {
    const { sim, controlPlane } = smallCluster();
    uploadSnapshot(sim, controlPlane(1), Buffer.from("one"));
    uploadSnapshot(sim, controlPlane(1), Buffer.from("two"));
    const kept = internalsOf(sim).uploadedSnapshots;
    assert.deepEqual([...kept], [[controlPlane(1).name, Buffer.from("two")]]);
  });

  it("is rejected on workers", () => {
    const { sim, worker } = smallCluster();
    assert.throws(
      () => uploadSnapshot(sim, worker(1), Buffer.alloc(0)),
      simulatedError("unimplemented", /etcd recover is only available on control plane nodes/),
    );
  });
});
