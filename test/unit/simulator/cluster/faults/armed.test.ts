import assert from "node:assert/strict";
import {
  armedAnywhere,
  armedOf,
  armedOn,
  drawMember,
  drawNode,
  drawWorker,
  nodeFault,
  countFired,
  countFiredOnce,
  oneOf,
  triggerFaultOn,
} from "../../../../../simulator/cluster/faults/armed";
import { seededRandom } from "../../../../../simulator/cluster/seeded-random";
import { smallCluster } from "../fixtures/small-cluster";
import { faulty, worker } from "./fixture";

describe("armed faults", () => {
  it("are found by kind and node while they are armed", () => {
    const { sim, clear } = faulty({ kind: "pull-fails", node: worker });
    assert.equal(armedOf(sim, "pull-fails").size, 1);
    assert.equal(armedOf(sim, "pull-stalls").size, 0);
    assert.equal(armedAnywhere(sim, "pull-fails")?.node, worker);
    assert.equal(armedOn(sim, "pull-fails", "demo-worker-2"), undefined);
    clear();
    assert.equal(armedOf(sim, "pull-fails").size, 0);
    assert.equal(armedAnywhere(sim, "pull-fails"), undefined);
  });

  it("count as fired when they take effect, not when they are armed", () => {
    const { sim, fired } = faulty({ kind: "pull-fails", node: worker });
    triggerFaultOn(sim, "pull-fails", "demo-worker-2");
    assert.equal(fired(), 0);
    triggerFaultOn(sim, "pull-fails", worker);
    triggerFaultOn(sim, "pull-fails", worker);
    assert.equal(fired(), 2);
  });

  it("count once if they are persistent states", () => {
    const { sim, fired } = faulty({ kind: "pull-fails", node: worker });
    const fault = armedAnywhere(sim, "pull-fails");
    assert.ok(fault);
    countFiredOnce(sim, fault);
    countFiredOnce(sim, fault);
    assert.equal(fired(), 1);
    countFired(sim, fault);
    assert.equal(fired(), 2);
  });
});

describe("drawNode", () => {
  it("picks from all nodes, or from those of a role", () => {
    const { sim } = smallCluster();
    const random = seededRandom(1);
    const draw = (role?: "worker") =>
      new Set(Array.from({ length: 100 }, () => drawNode(random, sim, role)));
    assert.equal(draw().size, 5);
    assert.deepEqual([...draw("worker")].sort(), ["demo-worker-1", "demo-worker-2"]);
  });

  it("returns undefined if there is no such node", () => {
    const { sim } = smallCluster({ controlPlanes: 1, workers: 0 });
    assert.equal(drawNode(seededRandom(1), sim, "worker"), undefined);
    assert.equal(drawMember(seededRandom(1), sim), undefined);
    assert.equal(oneOf<string>(seededRandom(1), []), undefined);
  });

  it("picks a member only if there are several", () => {
    assert.match(drawMember(seededRandom(1), smallCluster().sim) ?? "", /control-plane/);
  });
});

describe("nodeFault", () => {
  it("generates a fault of its kind on a node of its role", () => {
    const entry = nodeFault("pull-fails", "A pull fails", { draw: drawWorker });
    const drawn = entry.draw(seededRandom(1), smallCluster().sim);
    assert.equal(drawn?.kind, "pull-fails");
    assert.match(drawn.node, /worker/);
    assert.equal(entry.draw(seededRandom(1), smallCluster({ workers: 0 }).sim), undefined);
  });
});
