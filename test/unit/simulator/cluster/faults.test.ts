import assert from "node:assert/strict";
import { armFault, faultCatalogue, hasNodeFault } from "../../../../simulator/cluster/faults";
import { seededRandom } from "../../../../simulator/cluster/seeded-random";
import { sample } from "../../../support/sample";
import { smallCluster } from "./fixtures/small-cluster";

describe("armFault", () => {
  it("affects only its own node, until it is cleared", () => {
    const { sim, worker } = smallCluster();
    const clear = armFault(sim, { kind: "installer-fails", node: worker(1).name });
    assert.equal(hasNodeFault(sim, "installer-fails", worker(1).name), true);
    assert.equal(hasNodeFault(sim, "installer-fails", worker(2).name), false);
    clear();
    assert.equal(hasNodeFault(sim, "installer-fails", worker(1).name), false);
  });
});

describe("faultCatalogue", () => {
  it("lists each kind once", () => {
    const kinds = faultCatalogue.map(({ kind }) => kind);
    assert.deepEqual([...new Set(kinds)], kinds);
  });

  it("generates faults that can be armed and cleared in any cluster", () => {
    for (const size of [
      { controlPlanes: 1, workers: 0 },
      { controlPlanes: 3, workers: 2 },
    ])
      for (const entry of faultCatalogue)
        for (const seed of sample(1, [1, 2, 3, 4, 5])) {
          const at = smallCluster({ ...size, seed });
          const fault = entry.draw(seededRandom(seed), at.sim);
          if (fault === undefined) continue;
          assert.equal(fault.kind, entry.kind);
          const clear = armFault(at.sim, fault);
          at.rest();
          clear();
          at.rest();
          assert.ok(
            [...at.sim.nodes.values()].every(({ ready }) => ready),
            JSON.stringify(fault),
          );
          assert.equal(at.sim.faults.size, 0);
        }
  });

  it("generates every kind except image-missing in a default cluster", () => {
    const { sim } = smallCluster();
    const undrawn = faultCatalogue.filter(({ draw }) =>
      Array.from({ length: 20 }, (_none, seed) => draw(seededRandom(seed), sim)).every(
        (fault) => fault === undefined,
      ),
    );
    assert.deepEqual(
      undrawn.map(({ kind }) => kind),
      ["image-missing"],
    );
  });
});
