import assert from "node:assert/strict";
import { memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { etcdDataOf } from "../../../../../simulator/cluster/internals";
import { reboot, resetNode, rollback } from "../../../../../simulator/cluster/operations/power";
import { findNode } from "../../../../../simulator/cluster/nodes";
import { upgradeLegacy } from "../../../../../simulator/cluster/operations/upgrade";
import { emptyEveryEtcd, wipeEphemeral } from "../fixtures/recovery";
import {
  collectEvents,
  imageOf,
  podsOn,
  smallCluster,
  simulatedError,
} from "../fixtures/small-cluster";

describe("reboot", () => {
  it("takes the node down and up with a new boot ID", () => {
    const at = smallCluster();
    const node = at.controlPlane(2);
    const { bootId } = node;
    reboot(at.sim, node, "default");
    at.rest();
    assert.notEqual(node.bootId, bootId);
    assert.deepEqual(
      [node.isUp, node.stage, node.ready, node.bootCount],
      [true, "running", true, 2],
    );
    assert.deepEqual(
      at.sim.log.map(({ action }) => action),
      ["reboot", "down", "up", "ready"],
    );
    assert.equal(memberOf(at.sim, node.name)?.isStarted, true);
  });

  it("takes the configured durations", () => {
    const at = smallCluster();
    const { stopServices, boot } = at.sim.options.durations;
    reboot(at.sim, at.worker(1), "default");
    at.clock.advance(stopServices - 1);
    assert.equal(at.worker(1).isUp, true);
    at.clock.advance(1);
    assert.equal(at.worker(1).isUp, false);
    at.clock.advance(boot - 1);
    assert.equal(at.worker(1).isUp, false);
    at.clock.advance(1);
    assert.equal(at.worker(1).isUp, true);
    assert.deepEqual(
      [at.worker(1).lastDownAt, at.worker(1).lastUpAt],
      [stopServices, stopServices + boot],
    );
  });

  it("does not drain the node", () => {
    const at = smallCluster();
    const names = () => podsOn(at.sim, at.worker(1)).map(({ metadata }) => metadata.uid);
    const before = names();
    reboot(at.sim, at.worker(1), "default");
    at.rest();
    assert.deepEqual(names(), before);
  });

  it("skips the graceful shutdown in mode force, since 1.12", () => {
    const at = smallCluster();
    const events = collectEvents(at.sim, at.worker(1));
    reboot(at.sim, at.worker(1), "force");
    at.clock.advance(1);
    assert.equal(at.worker(1).isUp, false);
    assert.equal(
      events.some((event) => event.kind === "task" && event.task === "stopAllServices"),
      false,
    );
    const old = smallCluster({ talosVersion: "1.11.0" });
    assert.throws(
      () => reboot(old.sim, old.worker(1), "force"),
      simulatedError("invalid-argument"),
    );
  });

  it("does not start during another sequence, and reports that only in an event", () => {
    const at = smallCluster();
    const events = collectEvents(at.sim, at.worker(1));
    reboot(at.sim, at.worker(1), "default");
    const second = reboot(at.sim, at.worker(1), "default");
    const locked = events.find(({ actorId }) => actorId === second.actorId);
    assert.deepEqual(locked?.kind === "sequence" && [locked.action, locked.error], [
      "NOOP",
      "sequence not started: locked",
    ]);
    at.rest();
    assert.equal(at.worker(1).bootCount, 2);
  });

  it("fails on a node that is down", () => {
    const at = smallCluster();
    reboot(at.sim, at.worker(1), "force");
    at.clock.advance(1);
    assert.throws(() => reboot(at.sim, at.worker(1), "default"), simulatedError("unavailable"));
  });
});

describe("resetNode", () => {
  it("wipes EPHEMERAL and boots with the same configuration", () => {
    const at = smallCluster();
    const node = at.controlPlane(1);
    const { machineConfig, bootId } = node;
    const member = at.sim.etcd.members.find((one) => one.node === node.name);
    wipeEphemeral(at.sim, node);
    at.rest();
    assert.notEqual(node.bootId, bootId);
    assert.equal(node.machineConfig, machineConfig);
    // The others have quorum, so it rejoins as a new member.
    const members = at.sim.etcd.members.filter((one) => one.node === node.name);
    assert.equal(members.length, 1);
    assert.notEqual(members[0]?.id, member?.id);
    assert.deepEqual([node.stage, node.ready, members[0]?.isLearner], ["running", true, false]);
  });

  it("keeps etcd's data on a separate volume, unless that volume is listed", () => {
    for (const [hasEtcdVolume, systemPartitions, left] of [
      [true, ["EPHEMERAL"], "sound"],
      [true, ["EPHEMERAL", "ETCD"], "empty"],
      [false, ["EPHEMERAL", "ETCD"], "empty"],
    ] as const) {
      const at = smallCluster({ controlPlanes: 1, talosVersion: "1.14.0", hasEtcdVolume });
      const node = at.controlPlane(1);
      resetNode(at.sim, node, { graceful: false, reboot: true, systemPartitions });
      at.rest();
      assert.equal(etcdDataOf(at.sim, node), left);
    }
    const older = smallCluster({ talosVersion: "1.13.9" });
    const request = { graceful: false, reboot: true, systemPartitions: ["EPHEMERAL", "ETCD"] };
    assert.throws(
      () => resetNode(older.sim, older.controlPlane(1), request),
      /volume "ETCD" is not located/,
    );
  });

  it("emits Talos' phases, and leaves etcd if graceful", () => {
    const at = smallCluster();
    const events = collectEvents(at.sim, at.controlPlane(1));
    wipeEphemeral(at.sim, at.controlPlane(1), true);
    at.rest();
    const phases = events.flatMap((event) =>
      event.kind === "phase" && event.action === "START" ? [event.phase] : [],
    );
    const ours = ["drain", "leave", "preReset", "stopEverything", "resetSpec", "reboot"];
    assert.deepEqual(
      phases.filter((phase) => ours.includes(phase)),
      ours,
    );
    assert.equal(at.sim.etcd.members.length, 3);
  });

  it("leaves etcd in Preparing if there is no cluster to join", () => {
    const at = smallCluster();
    emptyEveryEtcd(at);
    for (const number of [1, 2, 3]) {
      const node = at.controlPlane(number);
      assert.equal(node.services.get("etcd")?.state, "Preparing");
      assert.equal(etcdDataOf(at.sim, node), "empty");
      assert.equal(node.ready, false);
    }
  });

  it("cannot leave etcd without quorum, and reboots unchanged", () => {
    const at = smallCluster();
    emptyEveryEtcd(at);
    const node = at.controlPlane(1);
    const events = collectEvents(at.sim, node);
    wipeEphemeral(at.sim, node, true);
    at.rest();
    const errors = events.flatMap((event) => (event.kind === "sequence" ? [event.error] : []));
    assert.match(errors.join(" "), /failed to leave cluster/);
    assert.equal(node.isUp, true);
  });

  it("rejects a reset that would leave the machine off or unconfigured", () => {
    const { sim, controlPlane } = smallCluster();
    const request = { graceful: false, reboot: true, systemPartitions: ["EPHEMERAL"] };
    for (const wrong of [
      { reboot: false },
      { systemPartitions: [] },
      { systemPartitions: ["STATE"] },
    ])
      assert.throws(
        () => resetNode(sim, controlPlane(1), { ...request, ...wrong }),
        simulatedError("unimplemented"),
      );
  });
});

describe("findNode", () => {
  it("finds a node by name or address, and returns undefined for unknown ones", () => {
    const { sim, worker } = smallCluster();
    assert.equal(findNode(sim, "demo-worker-1"), worker(1));
    assert.equal(findNode(sim, worker(1).address), worker(1));
    assert.equal(findNode(sim, "10.5.0.99"), undefined);
  });
});

describe("rollback", () => {
  it("boots the other slot if there is one", async () => {
    const at = smallCluster();
    const node = at.worker(1);
    assert.throws(() => rollback(at.sim, node), simulatedError("unknown"));
    const request = { preserve: false, stage: false, force: false, powercycle: false };
    await at.play(upgradeLegacy(at.sim, node, { image: imageOf(at.sim, "1.13.0"), ...request }));
    at.rest();
    rollback(at.sim, node);
    at.rest();
    assert.equal(node.running.talosVersion, "1.12.0");
    assert.equal(node.fallback?.talosVersion, "1.13.0");
    assert.equal(node.ready, true);
  });

  it("takes over from a running sequence, so the node goes down once", () => {
    const at = smallCluster();
    const node = at.worker(1);
    node.fallback = { ...node.running, talosVersion: "1.11.0" };
    reboot(at.sim, node, "default");
    at.clock.advance(7_000);
    rollback(at.sim, node);
    at.rest();
    assert.equal(node.running.talosVersion, "1.11.0");
    assert.equal(at.sim.log.filter(({ action }) => action === "down").length, 1);
  });
});
