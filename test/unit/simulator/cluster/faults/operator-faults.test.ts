import assert from "node:assert/strict";
import {
  nextPatch,
  operator,
  setCordon,
  upgradeManually,
} from "../../../../../simulator/cluster/faults/operator-faults";
import { isCordoned } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { objectOf, smallCluster } from "../fixtures/small-cluster";
import { controlPlane, faulty, nodeOf, worker } from "./fixture";

describe("setCordon", () => {
  it("changes the cordon as the operator, only if it differs", () => {
    const { sim } = smallCluster();
    assert.equal(setCordon(sim, worker, false), false);
    assert.equal(setCordon(sim, worker, true), true);
    assert.equal(setCordon(sim, worker, true), false);
    assert.equal(setCordon(sim, "stranger", true), false);
    assert.deepEqual(
      sim.log.map(({ action, node, by }) => [action, node, by]),
      [["cordon", worker, operator]],
    );
  });

  it("does nothing while the API server is unavailable", () => {
    const { sim } = faulty({ kind: "kubernetes-api-away" });
    assert.equal(setCordon(sim, worker, true), false);
  });
});

describe("operator-adds-worker", () => {
  it("permanently adds a worker", () => {
    const at = faulty({ kind: "operator-adds-worker", name: "new" });
    at.rest();
    assert.equal(nodeOf(at.sim, "new").ready, true);
    assert.equal(at.fired(), 1);
    at.clear();
    assert.ok(at.sim.nodes.has("new"));
  });

  it("does not fire if the name is taken", () => {
    assert.equal(faulty({ kind: "operator-adds-worker", name: "demo-worker-1" }).fired(), 0);
  });
});

describe("operator-cordons and operator-uncordons", () => {
  for (const [action, isCordoning] of [
    ["cordon", true],
    ["uncordon", false],
  ] as const)
    it(`permanently ${action}s as the operator, and fires only if that changes the Node`, () => {
      const before = smallCluster();
      setCordon(before.sim, worker, !isCordoning);
      const fault = { kind: `operator-${action}s`, node: worker } as const;
      const at = faulty(fault, before);
      assert.equal(at.fired(), 1);
      at.clear();
      at.rest();
      assert.equal(isCordoned(objectOf(at.sim, "Node", worker)), isCordoning);
      const last = at.sim.log.at(-1);
      assert.deepEqual([last?.action, last?.by], [action, "operator"]);
      assert.equal(faulty(fault, before).fired(), 1);
    });
});

describe("operator-removes-worker", () => {
  it("permanently removes the worker", () => {
    const at = faulty({ kind: "operator-removes-worker", node: worker });
    at.rest();
    assert.equal(at.sim.nodes.has(worker), false);
    assert.equal(at.sim.kubernetes.get("Node", undefined, worker), undefined);
    assert.equal(at.fired(), 1);
    at.clear();
    at.rest();
    assert.equal(at.sim.nodes.has(worker), false);
  });

  it("leaves control-plane nodes alone", () => {
    assert.equal(faulty({ kind: "operator-removes-worker", node: controlPlane }).fired(), 0);
  });
});

describe("operator-replaces-worker", () => {
  it("replaces the machine under the same name", () => {
    const before = smallCluster();
    const { uuid, address } = nodeOf(before.sim, worker);
    const at = faulty({ kind: "operator-replaces-worker", node: worker }, before);
    at.rest();
    const node = nodeOf(at.sim, worker);
    assert.notEqual(node.uuid, uuid);
    assert.notEqual(node.address, address);
    assert.equal(node.ready, true);
    assert.match(JSON.stringify(objectOf(at.sim, "Node", worker).status), new RegExp(node.uuid));
    assert.equal(at.fired(), 1);
  });
});

describe("operator-upgrades", () => {
  it("upgrades the node as the operator", () => {
    const at = faulty({ kind: "operator-upgrades", node: worker, talosVersion: "1.13.0" });
    at.rest();
    assert.equal(nodeOf(at.sim, worker).running.talosVersion, "1.13.0");
    assert.equal(at.fired(), 1);
    assert.equal(at.sim.log.find(({ action }) => action === "upgrade")?.by, "operator");
    at.clear();
    at.rest();
    assert.equal(nodeOf(at.sim, worker).running.talosVersion, "1.13.0");
  });
});

describe("second-upgrader", () => {
  it("reboots or upgrades a node as its own actor", () => {
    for (const act of ["reboot", "upgrade"] as const) {
      const at = faulty({ kind: "second-upgrader", node: worker, act });
      at.rest();
      assert.equal(at.fired(), 1);
      const node = nodeOf(at.sim, worker);
      assert.equal(node.bootCount, 2);
      assert.equal(node.running.talosVersion, act === "reboot" ? "1.12.0" : "1.12.1");
      const acts = at.sim.log.filter(({ action }) => [act, "down", "up", "ready"].includes(action));
      assert.equal(acts.length, 4);
      assert.ok(acts.every(({ by }) => by === "second-upgrader"));
    }
  });

  it("ignores a node that is down", () => {
    const at = smallCluster();
    nodeOf(at.sim, worker).isUp = false;
    assert.equal(faulty({ kind: "second-upgrader", node: worker, act: "reboot" }, at).fired(), 0);
  });
});

describe("upgradeManually", () => {
  it("keeps the node's schematic for the next patch", () => {
    const at = smallCluster({ talosVersion: "1.12.0" });
    const node = nodeOf(at.sim, worker);
    const { schematicId } = node.running;
    upgradeManually(at.sim, node, nextPatch(at.sim, node));
    at.rest();
    assert.deepEqual(
      [node.running.talosVersion, node.running.schematicId],
      ["1.12.1", schematicId],
    );
  });

  it("stays on the newest patch", () => {
    const at = smallCluster({ talosVersion: "1.12.12" });
    assert.equal(nextPatch(at.sim, nodeOf(at.sim, worker)), "1.12.12");
  });

  it("logs a rejection by Talos instead of throwing", () => {
    const at = smallCluster({ talosVersion: "1.12.0" });
    upgradeManually(at.sim, nodeOf(at.sim, worker), "1.99.0");
    at.rest();
    assert.deepEqual(
      at.sim.log.map(({ action }) => action),
      ["upgrade-refused"],
    );
  });
});
