import assert from "node:assert/strict";
import {
  emitEvent,
  ephemeralServicesOf,
  judgeMachine,
  serviceIdsOf,
  setService,
  setStage,
  startServices,
  stopService,
} from "../../../../../simulator/cluster/node/services";
import { collectEvents, smallSimulated } from "../fixtures/small-world";

describe("services", () => {
  it("are those of the role", () => {
    const { controlPlane, worker } = smallSimulated();
    assert.deepEqual(serviceIdsOf(controlPlane(1)).slice(-3), ["trustd", "etcd", "kubelet"]);
    assert.equal(serviceIdsOf(worker(1)).includes("trustd"), false);
  });

  it("are healthy only while they run", () => {
    const { sim, worker } = smallSimulated();
    setService(sim, worker(1), { id: "kubelet", state: "Failed", healthy: true });
    assert.equal(worker(1).services.get("kubelet")?.healthy, false);
    assert.equal(worker(1).ready, false);
    setService(sim, worker(1), { id: "kubelet", state: "Running", healthy: true });
    assert.equal(worker(1).ready, true);
  });

  it("stop once, in two steps", () => {
    const { sim, worker } = smallSimulated();
    const events = collectEvents(sim, worker(1));
    stopService(sim, worker(1), "cri");
    stopService(sim, worker(1), "cri");
    const actions = events.flatMap((event) => (event.kind === "service" ? [event.action] : []));
    assert.deepEqual(actions, ["Stopping", "Finished"]);
  });

  it("start in their order; the slow ones are not healthy yet, those that wait do not run", () => {
    const { sim, controlPlane } = smallSimulated();
    const node = controlPlane(1);
    node.services.clear();
    startServices(sim, node, { slow: ["etcd", "kubelet"], waiting: ["trustd"] });
    assert.equal(node.services.get("trustd")?.state, "Preparing");
    const unhealthy = [...node.services.values()].filter(({ healthy }) => !healthy);
    assert.deepEqual(
      unhealthy.map(({ id }) => id),
      ["trustd", "etcd", "kubelet"],
    );
    assert.deepEqual([...node.services.keys()], serviceIdsOf(node));
  });

  it("that hang on cri are stopped before volumes are unmounted", () => {
    const { controlPlane, worker } = smallSimulated();
    assert.deepEqual(ephemeralServicesOf(controlPlane(1)), ["kubelet", "etcd", "trustd", "cri"]);
    assert.deepEqual(ephemeralServicesOf(worker(1)), ["kubelet", "cri"]);
  });
});

// v1.12.0 internal/app/machined/pkg/controllers/runtime/machine_status.go getReadinessChecks.
describe("the machine status", () => {
  it("asks for nothing but while booting and running", () => {
    const { sim, worker } = smallSimulated();
    setService(sim, worker(1), { id: "kubelet", state: "Finished" });
    assert.equal(worker(1).ready, false);
    setStage(sim, worker(1), "upgrading");
    assert.equal(worker(1).ready, true);
  });

  it("names what is unmet", () => {
    const { sim, controlPlane } = smallSimulated();
    const node = controlPlane(1);
    const pod = node.staticPods.get("kube-scheduler");
    if (pod !== undefined) pod.isReady = false;
    node.services.delete("etcd");
    judgeMachine(sim, node);
    assert.deepEqual(node.unmet, [
      { name: "services", reason: "etcd not running" },
      { name: "staticPods", reason: `kube-system/kube-scheduler-${node.name} not ready` },
    ]);
  });

  it("tells a verdict once", () => {
    const { sim, worker } = smallSimulated();
    const events = collectEvents(sim, worker(1));
    judgeMachine(sim, worker(1));
    setStage(sim, worker(1), "running");
    assert.deepEqual(events, []);
  });

  it("commits an upgrade with the first running and ready of a boot, and notes it once", () => {
    const { sim, worker } = smallSimulated();
    const node = worker(1);
    node.upgradeTag = true;
    node.stage = "booting";
    node.bootId = "another";
    setStage(sim, node, "running");
    assert.equal(node.upgradeTag, false);
    setService(sim, node, { id: "kubelet", state: "Finished" });
    setService(sim, node, { id: "kubelet", state: "Running", healthy: true });
    assert.equal(sim.log.filter(({ action }) => action === "ready").length, 1);
  });
});

describe("emitEvent", () => {
  it("keeps and tells an event with its time, actor and an id of its own", () => {
    const { sim, clock, worker } = smallSimulated();
    const told = collectEvents(sim, worker(1));
    clock.advance(7);
    emitEvent(sim, worker(1), { kind: "phase", phase: "drain", action: "START" }, "actor");
    emitEvent(sim, worker(1), { kind: "phase", phase: "drain", action: "STOP" });
    assert.deepEqual(worker(1).events, told);
    assert.deepEqual(
      told.map(({ at, actorId }) => [at, actorId]),
      [
        [7, "actor"],
        [7, ""],
      ],
    );
    // The form of an xid: 20 digits of base32hex (talos.md §7.3).
    for (const { id } of told) assert.match(id, /^[0-9a-v]{20}$/);
    assert.notEqual(told[0]?.id, told[1]?.id);
  });
});
