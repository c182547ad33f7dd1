import assert from "node:assert/strict";
import {
  armedAnywhere,
  armedOf,
  armedOn,
  drawMember,
  drawNode,
  drawWorker,
  nodeFault,
  noteFired,
  noteFiredOnce,
  oneOf,
  strikes,
} from "../../../../../simulator/cluster/faults/armed";
import { seededRandom } from "../../../../../simulator/cluster/seeded-random";
import { smallWorld } from "../fixtures/small-world";
import { faulty, worker } from "./fixture";

describe("armed faults", () => {
  it("are found by kind and node while they are armed", () => {
    const { world, lift } = faulty({ kind: "pull-fails", node: worker });
    assert.equal(armedOf(world, "pull-fails").size, 1);
    assert.equal(armedOf(world, "pull-stalls").size, 0);
    assert.equal(armedAnywhere(world, "pull-fails")?.node, worker);
    assert.equal(armedOn(world, "pull-fails", "demo-worker-2"), undefined);
    lift();
    assert.equal(armedOf(world, "pull-fails").size, 0);
    assert.equal(armedAnywhere(world, "pull-fails"), undefined);
  });

  it("count when they strike, not when they are armed or missed", () => {
    const { world, fired } = faulty({ kind: "pull-fails", node: worker });
    strikes(world, "pull-fails", "demo-worker-2");
    assert.equal(fired(), 0);
    strikes(world, "pull-fails", worker);
    strikes(world, "pull-fails", worker);
    assert.equal(fired(), 2);
  });

  it("count once where they are states", () => {
    const { world, fired } = faulty({ kind: "pull-fails", node: worker });
    const fault = armedAnywhere(world, "pull-fails");
    assert.ok(fault);
    noteFiredOnce(world, fault);
    noteFiredOnce(world, fault);
    assert.equal(fired(), 1);
    noteFired(world, fault);
    assert.equal(fired(), 2);
  });
});

describe("drawNode", () => {
  it("draws among all, or among those of a role", () => {
    const { world } = smallWorld();
    const random = seededRandom(1);
    const draw = (role?: "worker") =>
      new Set(Array.from({ length: 100 }, () => drawNode(random, world, role)));
    assert.equal(draw().size, 5);
    assert.deepEqual([...draw("worker")].sort(), ["demo-worker-1", "demo-worker-2"]);
  });

  it("draws nothing where there is none", () => {
    const { world } = smallWorld({ controlPlanes: 1, workers: 0 });
    assert.equal(drawNode(seededRandom(1), world, "worker"), undefined);
    assert.equal(drawMember(seededRandom(1), world), undefined);
    assert.equal(oneOf<string>(seededRandom(1), []), undefined);
  });

  it("draws a member of several", () => {
    assert.match(drawMember(seededRandom(1), smallWorld().world) ?? "", /control-plane/);
  });
});

describe("nodeFault", () => {
  it("draws a fault of its kind on a node of its role", () => {
    const entry = nodeFault("pull-fails", "A pull fails", { draw: drawWorker });
    const drawn = entry.draw(seededRandom(1), smallWorld().world);
    assert.equal(drawn?.kind, "pull-fails");
    assert.match(drawn.node, /worker/);
    assert.equal(entry.draw(seededRandom(1), smallWorld({ workers: 0 }).world), undefined);
  });
});
