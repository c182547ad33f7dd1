import assert from "node:assert/strict";
import {
  discoveredNodes,
  joinWorker,
  leaveCluster,
} from "../../../../../simulator/cluster/node/join-and-leave";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import { objectOf, smallWorld } from "../fixtures/small-world";

describe("joinWorker", () => {
  it("runs what its model runs, under an identity and an address of its own", () => {
    const at = smallWorld();
    const model = at.worker(1);
    assert.equal(joinWorker(at.world, "new", model), true);
    at.rest();
    const node = at.world.nodes.get("new");
    assert.deepEqual(node?.running, model.running);
    assert.notEqual(node.uuid, model.uuid);
    assert.equal(
      [...at.world.nodes.values()].filter(({ address }) => address === node.address).length,
      1,
    );
    assert.equal(node.ready, true);
    assert.match(JSON.stringify(objectOf(at.world, "Node", "new").status), /KubeletReady/);
  });

  it("has what its image holds, also where its model was served another under that name", () => {
    const at = smallWorld();
    const model = at.worker(1);
    const { running } = model;
    assert.notEqual(running.extensions.length, 0);
    model.running = { ...running, extensions: [] };
    assert.equal(joinWorker(at.world, "new", model), true);
    assert.deepEqual(at.world.nodes.get("new")?.running, running);
  });

  it("is refused a taken name, and a cluster without workers", () => {
    const at = smallWorld();
    assert.equal(joinWorker(at.world, "demo-worker-1", at.worker(2)), false);
    assert.equal(joinWorker(at.world, "new", undefined), false);
  });
});

describe("leaveCluster", () => {
  it("takes machine, Node and pods away, and the pods start elsewhere", () => {
    const at = smallWorld({
      workloads: [{ namespace: "default", name: "web", replicas: 2, minAvailable: undefined }],
    });
    const node = at.worker(1);
    leaveCluster(at.world, node);
    at.rest();
    assert.equal(at.world.nodes.has(node.name), false);
    assert.equal(at.world.kubernetes.get("Node", undefined, node.name), undefined);
    const places = at.world.kubernetes
      .list("Pod", "default")
      .map(({ spec }) => (spec as { nodeName?: string }).nodeName);
    assert.deepEqual(places, ["demo-worker-2", "demo-worker-2"]);
  });

  it("keeps a machine that reboots just then from coming back", () => {
    const at = smallWorld();
    const node = at.worker(1);
    reboot(at.world, node, "default");
    while (node.isUp) at.clock.advanceToNext();
    leaveCluster(at.world, node);
    at.rest();
    assert.equal(node.isUp, false);
    assert.equal(at.world.kubernetes.get("Node", undefined, node.name), undefined);
  });
});

describe("discoveredNodes", () => {
  it("remembers a machine for half an hour after it has gone", () => {
    const { world, clock, controlPlane, worker } = smallWorld();
    const node = worker(1);
    leaveCluster(world, node);
    assert.ok(discoveredNodes(world, controlPlane(1)).includes(node));
    clock.advance(1_800_000);
    assert.ok(!discoveredNodes(world, controlPlane(1)).includes(node));
  });

  it("names the one that has taken its name", () => {
    const { world, controlPlane, worker } = smallWorld();
    const node = worker(1);
    leaveCluster(world, node);
    joinWorker(world, node.name, node);
    const called = discoveredNodes(world, controlPlane(1)).filter(({ name }) => name === node.name);
    assert.deepEqual(called, [world.nodes.get(node.name)]);
  });
});
