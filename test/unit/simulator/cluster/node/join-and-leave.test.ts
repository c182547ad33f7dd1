import assert from "node:assert/strict";
import {
  discoveredNodes,
  joinWorker,
  leaveCluster,
} from "../../../../../simulator/cluster/node/join-and-leave";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import { objectOf, smallSimulated } from "../fixtures/small-world";

describe("joinWorker", () => {
  it("runs what its model runs, under an identity and an address of its own", () => {
    const at = smallSimulated();
    const model = at.worker(1);
    assert.equal(joinWorker(at.sim, "new", model), true);
    at.rest();
    const node = at.sim.nodes.get("new");
    assert.deepEqual(node?.running, model.running);
    assert.notEqual(node.uuid, model.uuid);
    assert.equal(
      [...at.sim.nodes.values()].filter(({ address }) => address === node.address).length,
      1,
    );
    assert.equal(node.ready, true);
    assert.match(JSON.stringify(objectOf(at.sim, "Node", "new").status), /KubeletReady/);
  });

  it("has what its image holds, also where its model was served another under that name", () => {
    const at = smallSimulated();
    const model = at.worker(1);
    const { running } = model;
    assert.notEqual(running.extensions.length, 0);
    model.running = { ...running, extensions: [] };
    assert.equal(joinWorker(at.sim, "new", model), true);
    assert.deepEqual(at.sim.nodes.get("new")?.running, running);
  });

  it("is refused a taken name, and a cluster without workers", () => {
    const at = smallSimulated();
    assert.equal(joinWorker(at.sim, "demo-worker-1", at.worker(2)), false);
    assert.equal(joinWorker(at.sim, "new", undefined), false);
  });
});

describe("leaveCluster", () => {
  it("takes machine, Node and pods away, and the pods start elsewhere", () => {
    const at = smallSimulated({
      workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
    });
    const node = at.worker(1);
    leaveCluster(at.sim, node);
    at.rest();
    assert.equal(at.sim.nodes.has(node.name), false);
    assert.equal(at.sim.kubernetes.get("Node", undefined, node.name), undefined);
    const places = at.sim.kubernetes
      .list("Pod", "default")
      .map(({ spec }) => (spec as { nodeName?: string }).nodeName);
    assert.deepEqual(places, ["demo-worker-2", "demo-worker-2"]);
  });

  it("keeps a machine that reboots just then from coming back", () => {
    const at = smallSimulated();
    const node = at.worker(1);
    reboot(at.sim, node, "default");
    while (node.isUp) at.clock.advanceToNext();
    leaveCluster(at.sim, node);
    at.rest();
    assert.equal(node.isUp, false);
    assert.equal(at.sim.kubernetes.get("Node", undefined, node.name), undefined);
  });
});

describe("discoveredNodes", () => {
  it("remembers a machine for half an hour after it has gone", () => {
    const { sim, clock, controlPlane, worker } = smallSimulated();
    const node = worker(1);
    leaveCluster(sim, node);
    assert.ok(discoveredNodes(sim, controlPlane(1)).includes(node));
    clock.advance(1_800_000);
    assert.ok(!discoveredNodes(sim, controlPlane(1)).includes(node));
  });

  it("names the one that has taken its name", () => {
    const { sim, controlPlane, worker } = smallSimulated();
    const node = worker(1);
    leaveCluster(sim, node);
    joinWorker(sim, node.name, node);
    const called = discoveredNodes(sim, controlPlane(1)).filter(({ name }) => name === node.name);
    assert.deepEqual(called, [sim.nodes.get(node.name)]);
  });
});
