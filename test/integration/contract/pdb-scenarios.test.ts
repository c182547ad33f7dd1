import assert from "node:assert/strict";
import { objectOf, smallCluster } from "../../unit/simulator/cluster/fixtures/small-cluster";
import { type Manifest, pdbScenarios, pdbStatusOf } from "./pdb-scenarios";

function inDefault(manifest: Manifest) {
  return { ...manifest, metadata: { ...manifest.metadata, namespace: "default" } };
}

describe("the simulator's PodDisruptionBudget status", () => {
  for (const { title, objects, updates, podDisruptionBudget, expected } of pdbScenarios)
    it(`is that of Kubernetes for ${title}`, () => {
      const { sim, rest } = smallCluster({ workers: 1, workloads: [] });
      for (const object of objects) sim.kubernetes.create(inDefault(object));
      rest();
      for (const object of updates) sim.kubernetes.update(inDefault(object));
      const { kind, metadata } = sim.kubernetes.create(inDefault(podDisruptionBudget));
      rest();
      const { status } = objectOf(sim, kind, metadata.name, "default");
      assert.deepEqual(pdbStatusOf(status), expected);
    });
});
