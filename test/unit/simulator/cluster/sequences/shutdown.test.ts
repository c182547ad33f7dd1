import assert from "node:assert/strict";
import { memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { setStage } from "../../../../../simulator/cluster/node/services";
import { answer, type Story } from "../../../../../simulator/cluster/play";
import { type Sequence, SequenceError } from "../../../../../simulator/cluster/sequences/run-sequence";
import {
  drain,
  goDown,
  shutdownWork,
  startSequence,
} from "../../../../../simulator/cluster/sequences/shutdown";
import type { WorkloadOptions } from "../../../../../simulator/cluster/types";
import { collectEvents, podsOn, smallWorld } from "../fixtures/small-world";

async function drained(workload: WorkloadOptions) {
  const at = smallWorld({ workloads: [workload] });
  const node = at.worker(1);
  setStage(at.world, node, "upgrading");
  await at.play(answer(at.world, node, drain(at.world, node)));
  const own = podsOn(at.world, node).filter(
    ({ metadata }) => metadata.labels?.app === workload.name,
  );
  return { ...at, left: own.length };
}

// v1.12.0 pkg/kubernetes/kubernetes.go Drain; talos#9882.
describe("Talos' own drain", () => {
  const web = { namespace: "default", name: "web", replicas: 3 };

  it("evicts what its budget lets go, pod by pod, and skips DaemonSets and static pods", async () => {
    const at = await drained({ ...web, minAvailable: 2 });
    assert.equal(at.left, 0);
    assert.ok(at.clock.now() < 60_000);
    assert.equal(podsOn(at.world, at.worker(1)).length, 2);
  });

  it("goes on after five minutes where a budget refuses for ever: those pods die with the node", async () => {
    const at = await drained({ ...web, minAvailable: 3 });
    assert.equal(at.left, 2);
    assert.ok(at.clock.now() >= 300_000 && at.clock.now() < 310_000);
    assert.ok(at.world.log.some(({ action }) => action === "drain-gave-up"));
  });

  it("does not wait for pods that tolerate the cordon and come back", async () => {
    const tolerations = [{ key: "node.kubernetes.io/unschedulable", operator: "Exists" }];
    const at = await drained({ ...web, minAvailable: undefined, tolerations });
    assert.ok(at.left > 0);
    assert.ok(at.clock.now() < 60_000);
  });

  it("begins when the node is cordoned, so nothing comes back to it", async () => {
    const at = await drained({ ...web, minAvailable: undefined });
    at.rest();
    const own = podsOn(at.world, at.worker(1)).filter(
      ({ metadata }) => metadata.labels?.app === "web",
    );
    assert.equal(own.length, 0);
    const actions = at.world.log.map(({ action }) => action);
    assert.ok(actions.indexOf("cordon") < actions.indexOf("evict"));
  });
});

describe("goDown", () => {
  it("takes everything on the node with it, and notes why", () => {
    const { world, clock, controlPlane } = smallWorld();
    const node = controlPlane(1);
    node.isInstalling = true;
    world.etcd.upgradeMutex = node.name;
    clock.advance(10);
    goDown(world, node, "power loss");
    assert.deepEqual(
      [node.isUp, node.ready, node.isInstalling, node.lastDownAt],
      [false, false, false, 10],
    );
    assert.equal(memberOf(world, node.name)?.isStarted, false);
    assert.equal(world.etcd.upgradeMutex, undefined);
    assert.deepEqual(
      world.log.map(({ action, detail, isMutation }) => [action, detail, isMutation]),
      [["down", "power loss", false]],
    );
  });
});

describe("shutdownWork", () => {
  it("stops kubelet with the pods, then etcd with what hangs on cri, then the rest", () => {
    const { world, controlPlane } = smallWorld();
    const node = controlPlane(1);
    const work = shutdownWork(world, node, "reboot");
    const running = () =>
      [...node.services.values()].filter(({ state }) => state === "Running").map(({ id }) => id);
    work.cleanup?.().next();
    assert.equal(running().includes("kubelet"), false);
    assert.equal(memberOf(world, node.name)?.isStarted, true);
    work.stopServices?.().next();
    assert.equal(running().includes("etcd"), false);
    assert.equal(memberOf(world, node.name)?.isStarted, false);
    work.stopEverything?.().next();
    assert.deepEqual(running(), ["machined"]);
    work.reboot?.().next();
    assert.equal(node.isUp, false);
  });

  it("takes stopServices in all", () => {
    const { world, worker } = smallWorld();
    const work = shutdownWork(world, worker(1), "reboot");
    const waits = [work.cleanup, work.stopServices, work.stopEverything].map(
      (phase) => phase?.().next().value ?? 0,
    );
    assert.equal(
      waits.reduce((sum, wait) => sum + wait, 0),
      world.options.durations.stopServices,
    );
  });
});

function sequence(work: () => Story): Sequence {
  const phases = [{ name: "upgrade", tasks: ["upgrade"] }];
  return { name: "upgrade", actorId: "me", stage: "upgrading", phases, work: { upgrade: work } };
}

function* wait(): Story {
  yield 1_000;
}

function* fail(): Story {
  yield 1_000;
  throw new SequenceError("failed");
}

describe("startSequence", () => {
  it("begins after the call that asked for it", () => {
    const { world, clock, worker } = smallWorld();
    startSequence(world, worker(1), sequence(wait));
    assert.equal(worker(1).stage, "running");
    clock.advance(0);
    assert.equal(worker(1).stage, "upgrading");
  });

  it("reverts and reboots after a fatal error, about ten seconds later", () => {
    const { world, clock, rest, worker } = smallWorld();
    const node = worker(1);
    const events = collectEvents(world, node);
    node.bootTarget = { ...node.running, talosVersion: "1.13.0" };
    node.upgradeTag = true;
    startSequence(world, node, sequence(fail));
    clock.advance(1_000);
    assert.equal(node.stage, "rebooting");
    assert.equal(node.bootTarget, node.running);
    assert.ok(events.some((event) => event.kind === "sequence" && event.action === "NOOP"));
    clock.advance(10_000);
    assert.equal(node.isUp, true);
    clock.advance(2_000);
    assert.equal(node.isUp, false);
    rest();
    assert.equal(node.running.talosVersion, "1.12.0");
  });

  it("forgets the sequence that a takeover replaces", () => {
    const { world, rest, worker } = smallWorld();
    startSequence(world, worker(1), sequence(fail));
    startSequence(world, worker(1), sequence(wait), true);
    rest();
    assert.equal(worker(1).bootCount, 1);
  });
});
