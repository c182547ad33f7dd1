import assert from "node:assert/strict";
import { memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { setStage } from "../../../../../simulator/cluster/node/services";
import { answer, type Procedure } from "../../../../../simulator/cluster/play";
import {
  type Sequence,
  SequenceError,
} from "../../../../../simulator/cluster/sequences/run-sequence";
import {
  drain,
  goDown,
  shutdownWork,
  startSequence,
} from "../../../../../simulator/cluster/sequences/shutdown";
import type { WorkloadOptions } from "../../../../../simulator/cluster/types";
import { collectEvents, podsOn, smallSimulated } from "../fixtures/small-world";

async function drained(workload: WorkloadOptions) {
  const at = smallSimulated({ workloads: [workload] });
  const node = at.worker(1);
  setStage(at.sim, node, "upgrading");
  await at.play(answer(at.sim, node, drain(at.sim, node)));
  const own = podsOn(at.sim, node).filter(({ metadata }) => metadata.labels?.app === workload.name);
  return { ...at, left: own.length };
}

// v1.12.0 pkg/kubernetes/kubernetes.go Drain; talos#9882.
describe("Talos' own drain", () => {
  const web = { namespace: "default", name: "web", replicas: 3 };

  it("evicts what its budget lets go, pod by pod, and skips DaemonSets and static pods", async () => {
    const at = await drained({ ...web, minAvailable: 2 });
    assert.equal(at.left, 0);
    assert.ok(at.clock.now() < 60_000);
    assert.equal(podsOn(at.sim, at.worker(1)).length, 2);
  });

  it("goes on after five minutes where a budget refuses for ever: those pods die with the node", async () => {
    const at = await drained({ ...web, minAvailable: 3 });
    assert.equal(at.left, 2);
    assert.ok(at.clock.now() >= 300_000 && at.clock.now() < 310_000);
    assert.ok(at.sim.log.some(({ action }) => action === "drain-gave-up"));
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
    const own = podsOn(at.sim, at.worker(1)).filter(
      ({ metadata }) => metadata.labels?.app === "web",
    );
    assert.equal(own.length, 0);
    const actions = at.sim.log.map(({ action }) => action);
    assert.ok(actions.indexOf("cordon") < actions.indexOf("evict"));
  });
});

describe("goDown", () => {
  it("takes everything on the node with it, and notes why", () => {
    const { sim, clock, controlPlane } = smallSimulated();
    const node = controlPlane(1);
    node.isInstalling = true;
    sim.etcd.upgradeMutex = node.name;
    clock.advance(10);
    goDown(sim, node, "power loss");
    assert.deepEqual(
      [node.isUp, node.ready, node.isInstalling, node.lastDownAt],
      [false, false, false, 10],
    );
    assert.equal(memberOf(sim, node.name)?.isStarted, false);
    assert.equal(sim.etcd.upgradeMutex, undefined);
    assert.deepEqual(
      sim.log.map(({ action, detail, isMutation }) => [action, detail, isMutation]),
      [["down", "power loss", false]],
    );
  });
});

describe("shutdownWork", () => {
  it("stops kubelet with the pods, then etcd with what hangs on cri, then the rest", () => {
    const { sim, controlPlane } = smallSimulated();
    const node = controlPlane(1);
    const work = shutdownWork(sim, node, "reboot");
    const running = () =>
      [...node.services.values()].filter(({ state }) => state === "Running").map(({ id }) => id);
    work.cleanup?.().next();
    assert.equal(running().includes("kubelet"), false);
    assert.equal(memberOf(sim, node.name)?.isStarted, true);
    work.stopServices?.().next();
    assert.equal(running().includes("etcd"), false);
    assert.equal(memberOf(sim, node.name)?.isStarted, false);
    work.stopEverything?.().next();
    assert.deepEqual(running(), ["machined"]);
    work.reboot?.().next();
    assert.equal(node.isUp, false);
  });

  it("takes stopServices in all", () => {
    const { sim, worker } = smallSimulated();
    const work = shutdownWork(sim, worker(1), "reboot");
    const waits = [work.cleanup, work.stopServices, work.stopEverything].map(
      (phase) => phase?.().next().value ?? 0,
    );
    assert.equal(
      waits.reduce((sum, wait) => sum + wait, 0),
      sim.options.durations.stopServices,
    );
  });
});

function sequence(work: () => Procedure): Sequence {
  const phases = [{ name: "upgrade", tasks: ["upgrade"] }];
  return { name: "upgrade", actorId: "me", stage: "upgrading", phases, work: { upgrade: work } };
}

function* wait(): Procedure {
  yield 1_000;
}

function* fail(): Procedure {
  yield 1_000;
  throw new SequenceError("failed");
}

describe("startSequence", () => {
  it("begins after the call that asked for it", () => {
    const { sim, clock, worker } = smallSimulated();
    startSequence(sim, worker(1), sequence(wait));
    assert.equal(worker(1).stage, "running");
    clock.advance(0);
    assert.equal(worker(1).stage, "upgrading");
  });

  it("reverts and reboots after a fatal error, about ten seconds later", () => {
    const { sim, clock, rest, worker } = smallSimulated();
    const node = worker(1);
    const events = collectEvents(sim, node);
    node.bootTarget = { ...node.running, talosVersion: "1.13.0" };
    node.upgradeTag = true;
    startSequence(sim, node, sequence(fail));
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
    const { sim, rest, worker } = smallSimulated();
    startSequence(sim, worker(1), sequence(fail));
    startSequence(sim, worker(1), sequence(wait), true);
    rest();
    assert.equal(worker(1).bootCount, 1);
  });
});
