import assert from "node:assert/strict";
import { armFault } from "../../../../../simulator/cluster/faults";
import { goDown } from "../../../../../simulator/cluster/sequences/shutdown";
import { memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { isNodeReady } from "../../../../../simulator/cluster/kubernetes/read-objects";
import {
  collectEvents,
  imageOf,
  smallSimulated,
  type SmallSimulated,
} from "../fixtures/small-world";

function install({ worker }: SmallSimulated, talosVersion: string): void {
  const node = worker(1);
  node.fallback = node.running;
  node.bootTarget = { ...node.running, talosVersion };
  node.upgradeTag = true;
}

describe("boot", () => {
  it("takes the boot target, keeps the old system in the other slot, and forgets what was in memory", () => {
    const at = smallSimulated();
    const node = at.worker(1);
    node.images.inmem.add("image");
    node.images.system.add("image");
    install(at, "1.13.0");
    goDown(at.sim, node, "test");
    at.clock.advance(at.sim.options.durations.boot);
    assert.equal(node.running.talosVersion, "1.13.0");
    assert.equal(node.fallback?.talosVersion, "1.12.0");
    assert.deepEqual([node.images.inmem.size, node.images.system.size], [0, 1]);
    assert.equal(node.upgradeTag, true);
    at.rest();
    assert.equal(node.upgradeTag, false);
  });

  it("tries the new system first where it falls back, which takes two boots", () => {
    const at = smallSimulated();
    const node = at.worker(1);
    install(at, "1.13.0");
    armFault(at.sim, { kind: "boot-fallback", node: node.name });
    goDown(at.sim, node, "test");
    at.clock.advance(at.sim.options.durations.boot);
    assert.equal(node.isUp, false);
    at.clock.advance(at.sim.options.durations.boot);
    assert.deepEqual([node.isUp, node.running.talosVersion], [true, "1.12.0"]);
    assert.equal(node.bootTarget, node.running);
  });

  it("falls back only from an upgrade that is not committed", () => {
    const at = smallSimulated();
    armFault(at.sim, { kind: "boot-fallback", node: at.worker(1).name });
    goDown(at.sim, at.worker(1), "test");
    at.clock.advance(at.sim.options.durations.boot);
    assert.equal(at.worker(1).isUp, true);
  });

  it("installs what is staged and boots it", () => {
    const at = smallSimulated();
    const node = at.worker(1);
    node.stagedImage = imageOf(at.sim, "1.13.0");
    goDown(at.sim, node, "test");
    at.rest();
    assert.equal(node.running.talosVersion, "1.13.0");
    assert.equal(node.stagedImage, undefined);
  });

  it("boots the running system where the staged installer refuses", () => {
    const at = smallSimulated({ talosVersion: "1.10.0", kubernetesVersion: "1.33.0" });
    at.worker(1).stagedImage = imageOf(at.sim, "1.13.0");
    goDown(at.sim, at.worker(1), "test");
    at.rest();
    assert.equal(at.worker(1).running.talosVersion, "1.10.0");
  });
});

describe("startUp", () => {
  it("brings etcd back, then kubelet, and says ready too early, before it knows of its static pods", () => {
    const { sim, clock, controlPlane } = smallSimulated();
    const node = controlPlane(1);
    const { boot, etcdRejoin, kubeletReady, staticPodsReady } = sim.options.durations;
    goDown(sim, node, "test");
    clock.advance(boot);
    assert.deepEqual([node.isUp, node.stage, node.ready], [true, "booting", false]);
    clock.advance(etcdRejoin);
    assert.equal(memberOf(sim, node.name)?.isStarted, true);
    assert.equal(isNodeReady(sim, node.name), false);
    clock.advance(kubeletReady - etcdRejoin);
    assert.equal(isNodeReady(sim, node.name), true);
    assert.deepEqual([node.stage, node.ready], ["running", true]);
    clock.advance(2_000);
    assert.deepEqual([node.stage, node.ready], ["running", false]);
    clock.advance(staticPodsReady);
    assert.deepEqual([node.stage, node.ready], ["running", true]);
  });

  it("tells the boot sequence around it, and ready only at its end", () => {
    const { sim, rest, worker } = smallSimulated();
    const events = collectEvents(sim, worker(1));
    goDown(sim, worker(1), "test");
    rest();
    const end = events.findIndex(
      (event) => event.kind === "sequence" && event.sequence === "boot" && event.action === "STOP",
    );
    const running = events.findIndex(
      (event) => event.kind === "machine-status" && event.stage === "running",
    );
    assert.ok(end > 0 && running > end);
  });

  it("waits with readiness for a Node that cannot be written without quorum", () => {
    const { sim, rest, clock, controlPlane, worker } = smallSimulated({ controlPlanes: 1 });
    goDown(sim, worker(1), "test");
    clock.advance(sim.options.durations.boot + 10_000);
    goDown(sim, controlPlane(1), "test");
    clock.advance(30_000);
    assert.equal(worker(1).ready, false);
    rest();
    assert.equal(worker(1).ready, true);
  });
});
