import assert from "node:assert/strict";
import {
  nextPatch,
  operator,
  setCordon,
  upgradeByHand,
} from "../../../../../simulator/cluster/faults/operator-faults";
import { isCordoned } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { objectOf, smallWorld } from "../fixtures/small-world";
import { controlPlane, faulty, nodeOf, worker } from "./fixture";

describe("setCordon", () => {
  it("changes what is not so yet, in the name of the operator", () => {
    const { world } = smallWorld();
    assert.equal(setCordon(world, worker, false), false);
    assert.equal(setCordon(world, worker, true), true);
    assert.equal(setCordon(world, worker, true), false);
    assert.equal(setCordon(world, "stranger", true), false);
    assert.deepEqual(
      world.log.map(({ action, node, by }) => [action, node, by]),
      [["cordon", worker, operator]],
    );
  });

  it("does nothing while the API server is away", () => {
    const { world } = faulty({ kind: "kubernetes-api-away" });
    assert.equal(setCordon(world, worker, true), false);
  });
});

describe("operator-adds-worker", () => {
  it("has a worker join and stay", () => {
    const at = faulty({ kind: "operator-adds-worker", name: "new" });
    at.rest();
    assert.equal(nodeOf(at.world, "new").ready, true);
    assert.equal(at.fired(), 1);
    at.lift();
    assert.ok(at.world.nodes.has("new"));
  });

  it("does not fire where the name is taken", () => {
    assert.equal(faulty({ kind: "operator-adds-worker", name: "demo-worker-1" }).fired(), 0);
  });
});

describe("operator-cordons and operator-uncordons", () => {
  for (const [action, isCordoning] of [
    ["cordon", true],
    ["uncordon", false],
  ] as const)
    it(`${action}s in the operator's name, for good, and only where it changes something`, () => {
      const before = smallWorld();
      setCordon(before.world, worker, !isCordoning);
      const fault = { kind: `operator-${action}s`, node: worker } as const;
      const at = faulty(fault, before);
      assert.equal(at.fired(), 1);
      at.lift();
      at.rest();
      assert.equal(isCordoned(objectOf(at.world, "Node", worker)), isCordoning);
      const last = at.world.log.at(-1);
      assert.deepEqual([last?.action, last?.by], [action, "operator"]);
      assert.equal(faulty(fault, before).fired(), 1);
    });
});

describe("operator-removes-worker", () => {
  it("takes the worker away for good", () => {
    const at = faulty({ kind: "operator-removes-worker", node: worker });
    at.rest();
    assert.equal(at.world.nodes.has(worker), false);
    assert.equal(at.world.kubernetes.get("Node", undefined, worker), undefined);
    assert.equal(at.fired(), 1);
    at.lift();
    at.rest();
    assert.equal(at.world.nodes.has(worker), false);
  });

  it("leaves control-plane nodes alone", () => {
    assert.equal(faulty({ kind: "operator-removes-worker", node: controlPlane }).fired(), 0);
  });
});

describe("operator-replaces-worker", () => {
  it("puts another machine under the same name", () => {
    const before = smallWorld();
    const { uuid, address } = nodeOf(before.world, worker);
    const at = faulty({ kind: "operator-replaces-worker", node: worker }, before);
    at.rest();
    const node = nodeOf(at.world, worker);
    assert.notEqual(node.uuid, uuid);
    assert.notEqual(node.address, address);
    assert.equal(node.ready, true);
    assert.match(JSON.stringify(objectOf(at.world, "Node", worker).status), new RegExp(node.uuid));
    assert.equal(at.fired(), 1);
  });
});

describe("operator-upgrades", () => {
  it("gives the node the version, in the operator's name", () => {
    const at = faulty({ kind: "operator-upgrades", node: worker, talosVersion: "1.13.0" });
    at.rest();
    assert.equal(nodeOf(at.world, worker).running.talosVersion, "1.13.0");
    assert.equal(at.fired(), 1);
    assert.equal(at.world.log.find(({ action }) => action === "upgrade")?.by, "operator");
    at.lift();
    at.rest();
    assert.equal(nodeOf(at.world, worker).running.talosVersion, "1.13.0");
  });
});

describe("second-upgrader", () => {
  it("reboots or upgrades a node in its own name", () => {
    for (const act of ["reboot", "upgrade"] as const) {
      const at = faulty({ kind: "second-upgrader", node: worker, act });
      at.rest();
      assert.equal(at.fired(), 1);
      const node = nodeOf(at.world, worker);
      assert.equal(node.bootCount, 2);
      assert.equal(node.running.talosVersion, act === "reboot" ? "1.12.0" : "1.12.1");
      const acts = at.world.log.filter(({ action }) =>
        [act, "down", "up", "ready"].includes(action),
      );
      assert.equal(acts.length, 4);
      assert.ok(acts.every(({ by }) => by === "second-upgrader"));
    }
  });

  it("leaves a node alone that is down", () => {
    const at = smallWorld();
    nodeOf(at.world, worker).isUp = false;
    assert.equal(faulty({ kind: "second-upgrader", node: worker, act: "reboot" }, at).fired(), 0);
  });
});

describe("upgradeByHand", () => {
  it("carries the node's schematic to the next patch", () => {
    const at = smallWorld({ talosVersion: "1.12.0" });
    const node = nodeOf(at.world, worker);
    const { schematicId } = node.running;
    upgradeByHand(at.world, node, nextPatch(at.world, node));
    at.rest();
    assert.deepEqual(
      [node.running.talosVersion, node.running.schematicId],
      ["1.12.1", schematicId],
    );
  });

  it("has no patch after the newest", () => {
    const at = smallWorld({ talosVersion: "1.12.11" });
    assert.equal(nextPatch(at.world, nodeOf(at.world, worker)), "1.12.11");
  });

  it("swallows what Talos refuses, which stands in the log", () => {
    const at = smallWorld({ talosVersion: "1.12.0" });
    upgradeByHand(at.world, nodeOf(at.world, worker), "1.99.0");
    at.rest();
    assert.deepEqual(
      at.world.log.map(({ action }) => action),
      ["upgrade-refused"],
    );
  });
});
