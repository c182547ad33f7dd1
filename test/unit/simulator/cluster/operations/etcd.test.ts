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
import type { WorldNode } from "../../../../../simulator/cluster/types";
import { controlPlanesOf, emptyEveryEtcd, recoverFrom, wipeEphemeral } from "../fixtures/recovery";
import { smallWorld, worldError } from "../fixtures/small-world";

const request = { recoverEtcd: true, recoverSkipHashCheck: false };

/** A world whose etcd is lost and emptied after something was written behind the snapshot. */
function afterDisaster() {
  const at = smallWorld();
  const file = snapshotEtcd(at.world, at.controlPlane(1));
  const { revision } = at.world.etcd;
  const nodes = at.world.kubernetes.list("Node").map(({ metadata }) => metadata.uid);
  at.world.kubernetes.delete("Deployment", "default", "web");
  at.world.kubernetes.create({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "default", name: "later" },
  });
  at.rest();
  emptyEveryEtcd(at);
  return { ...at, file, revision, nodes };
}

describe("bootstrapEtcd", () => {
  it("serves what the snapshot holds, and nothing that came after it", () => {
    const at = afterDisaster();
    recoverFrom(at.world, at.controlPlane(2), { file: at.file });
    at.rest();
    const { kubernetes } = at.world;
    assert.ok(kubernetes.get("Deployment", "default", "web"));
    assert.equal(kubernetes.get("ConfigMap", "default", "later"), undefined);
    assert.deepEqual(
      kubernetes.list("Node").map(({ metadata }) => metadata.uid),
      at.nodes,
    );
    assert.ok(at.world.etcd.revision >= at.revision);
  });

  it("makes one member, which the others join as voters one after another", () => {
    const at = afterDisaster();
    recoverFrom(at.world, at.controlPlane(2), { file: at.file });
    const learners: number[] = [];
    at.world.listeners.add(() =>
      learners.push(at.world.etcd.members.filter(({ isLearner }) => isLearner).length),
    );
    at.rest();
    assert.equal(Math.max(...learners), 1);
    const members = at.world.etcd.members.map((each) => [
      each.name,
      each.isLearner,
      each.isStarted,
    ]);
    const expected = [2, 1, 3].map((number) => [at.controlPlane(number).name, false, true]);
    assert.deepEqual(members, expected);
    for (const node of at.world.nodes.values()) assert.equal(node.ready, true, node.name);
  });

  it("fails where the hash is another or missing, and leaves data that a reset must wipe", () => {
    const at = afterDisaster();
    const node = at.controlPlane(1);
    const wrong = Buffer.from(at.file);
    wrong[wrong.length - 1] = (wrong.at(-1) ?? 0) ^ 1;
    for (const [file, why] of [
      [wrong, /expected sha256 \[\d+ .*\], got \[/],
      [at.file.subarray(0, -32), /snapshot missing hash but --skip-hash-check=false/],
    ] as const) {
      recoverFrom(at.world, node, { file });
      at.rest();
      assert.equal(node.services.get("etcd")?.state, "Failed");
      assert.match(node.services.get("etcd")?.lastMessage ?? "", why);
      assert.equal(etcdDataOf(at.world, node), "damaged");
      const again = (): void => bootstrapEtcd(at.world, node, request);
      assert.throws(again, worldError("already-exists", /data directory is not empty/));
      wipeEphemeral(at.world, node);
      at.rest();
    }
    recoverFrom(at.world, node, { file: at.file.subarray(0, -32), recoverSkipHashCheck: true });
    at.rest();
    assert.equal(at.world.etcd.members.length, 3);
  });

  it("fails without an upload, and can be asked again", () => {
    const at = afterDisaster();
    const node = at.controlPlane(1);
    bootstrapEtcd(at.world, node, request);
    at.rest();
    assert.match(node.services.get("etcd")?.lastMessage ?? "", /no such file/);
    recoverFrom(at.world, node, { file: at.file });
    at.rest();
    assert.equal(at.world.etcd.members.length, 3);
  });

  it("is refused where etcd has data, on workers, and without a snapshot to recover", () => {
    const at = smallWorld();
    const bootstrap = (node: WorldNode, recoverEtcd: boolean) => () =>
      bootstrapEtcd(at.world, node, { ...request, recoverEtcd });
    assert.throws(bootstrap(at.controlPlane(1), true), worldError("already-exists"));
    assert.throws(bootstrap(at.worker(1), true), worldError("unimplemented"));
    emptyEveryEtcd(at);
    assert.throws(bootstrap(at.controlPlane(1), false), worldError("unimplemented"));
  });
});

describe("forfeitLeadership", () => {
  it("moves the leader away from the node, and is no matter for the others", () => {
    const { world, controlPlane } = smallWorld();
    const nodes = [1, 2, 3].map(controlPlane);
    const leads = ({ name }: { name: string }) => memberOf(world, name)?.id === world.etcd.leader;
    const leader = nodes.find(leads);
    assert.ok(leader);
    const { member } = forfeitLeadership(world, leader);
    assert.equal(nodes.find(leads)?.name, member);
    assert.notEqual(member, leader.name);
    assert.deepEqual(forfeitLeadership(world, leader), { member: "" });
    assert.equal(world.log.length, 1);
  });

  it("is impossible alone, and on workers", () => {
    const { world, controlPlane, worker } = smallWorld({ controlPlanes: 1 });
    assert.throws(
      () => forfeitLeadership(world, controlPlane(1)),
      worldError("unknown", /only one member/),
    );
    assert.throws(() => forfeitLeadership(world, worker(1)), worldError("unimplemented"));
  });
});

describe("loseEtcd", () => {
  it("ends a member for good: no boot brings it back", () => {
    const at = smallWorld();
    const node = at.controlPlane(2);
    loseEtcd(at.world, node);
    assert.equal(node.services.get("etcd")?.state, "Failed");
    reboot(at.world, node, "default");
    at.rest();
    assert.equal(node.services.get("etcd")?.state, "Failed");
    assert.equal(
      at.world.etcd.members.find((member) => member.node === node.name)?.isStarted,
      false,
    );
    assert.equal(hasQuorum(at.world.etcd), true);
  });

  it("takes Kubernetes away where more than a minority loses theirs", () => {
    const at = smallWorld();
    for (const node of controlPlanesOf(at.world)) loseEtcd(at.world, node);
    at.rest();
    assert.equal(hasQuorum(at.world.etcd), false);
    assert.throws(() => at.world.kubernetes.list("Node"), worldError("unavailable"));
  });

  it("is nothing on a worker", () => {
    const at = smallWorld();
    loseEtcd(at.world, at.worker(1));
    assert.equal(at.world.log.length, 0);
  });
});

describe("snapshotEtcd", () => {
  it("is a database with its SHA-256 behind it (talos.md §5.1)", () => {
    const { world, controlPlane } = smallWorld();
    const snapshot = snapshotEtcd(world, controlPlane(1));
    assert.equal(snapshot.length % 512, 32);
    const database = snapshot.subarray(0, -32);
    const hash = createHash("sha256").update(database).digest();
    assert.deepEqual(Buffer.from(snapshot.subarray(-32)), hash);
    const keys = readDatabase(database).get("key") ?? [];
    assert.equal(keys.at(-1)?.key.readBigUInt64BE(0), BigInt(world.etcd.revision));
  });

  it("changes with what is written, and is noted as a backup, not as a mutation", () => {
    const { world, controlPlane } = smallWorld();
    const first = snapshotEtcd(world, controlPlane(1));
    world.kubernetes.delete("Deployment", "default", "web");
    assert.notDeepEqual(snapshotEtcd(world, controlPlane(2)), first);
    const backups = world.log.filter(({ action }) => action === "etcd-snapshot");
    assert.deepEqual(
      backups.map(({ isMutation }) => isMutation),
      [false, false],
    );
  });

  it("is a local read: it needs its member, not quorum", () => {
    const { world, controlPlane, worker } = smallWorld();
    stopMember(world, controlPlane(1));
    stopMember(world, controlPlane(2));
    assert.ok(snapshotEtcd(world, controlPlane(3)).length > 0);
    assert.throws(() => snapshotEtcd(world, controlPlane(1)), worldError("unavailable"));
    assert.throws(() => snapshotEtcd(world, worker(1)), worldError("unimplemented"));
  });
});

describe("uploadSnapshot", () => {
  it("keeps the last file on its node, whatever it is", () => {
    const { world, controlPlane } = smallWorld();
    uploadSnapshot(world, controlPlane(1), Buffer.from("one"));
    uploadSnapshot(world, controlPlane(1), Buffer.from("two"));
    const kept = internalsOf(world).uploadedSnapshots;
    assert.deepEqual([...kept], [[controlPlane(1).name, Buffer.from("two")]]);
  });

  it("is for control-plane nodes", () => {
    const { world, worker } = smallWorld();
    assert.throws(
      () => uploadSnapshot(world, worker(1), Buffer.alloc(0)),
      worldError("unimplemented", /etcd recover is only available on control plane nodes/),
    );
  });
});
