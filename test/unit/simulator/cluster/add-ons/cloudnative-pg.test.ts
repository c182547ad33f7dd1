import assert from "node:assert/strict";
import {
  type CloudNativePgOptions,
  installCloudNativePg,
  patchPostgresCluster,
} from "../../../../../simulator/cluster/add-ons/cloudnative-pg";
import { installLonghorn } from "../../../../../simulator/cluster/add-ons/longhorn";
import { volumesOf } from "../../../../../simulator/cluster/add-ons/longhorn-volumes";
import { harmOf } from "../../../../../simulator/cluster/add-ons/stateful-operators";
import { objectOf, type SmallCluster, smallCluster } from "../fixtures/small-cluster";
import { drain, pdbsIn, restart } from "./operator-fixture";

function cluster(workers: number, options: CloudNativePgOptions = {}): SmallCluster {
  const small = smallCluster({ controlPlanes: 1, workers, workloads: [] });
  if (options.storage === "longhorn") installLonghorn(small.sim, { volumes: 0 });
  installCloudNativePg(small.sim, options);
  return small;
}

const statusOf = ({ sim }: SmallCluster) =>
  objectOf(sim, "Cluster", "postgres", "database").status as Record<string, unknown>;

describe("simulated CloudNativePG", () => {
  for (const storage of ["local", "network", "longhorn"] as const)
    it(`switches over before each drain, with ${storage} storage`, () => {
      const small = cluster(3, { storage });
      assert.deepEqual(pdbsIn(small, "database"), ["postgres", "postgres-primary"]);
      assert.equal(volumesOf(small.sim).length, storage === "longhorn" ? 3 : 0);
      for (const number of [1, 2, 3]) {
        assert.deepEqual(drain(small, small.worker(number), 120), []);
        if (number === 1) assert.equal(statusOf(small)["targetPrimary"], "postgres-2");
        restart(small, small.worker(number));
        small.rest();
      }
      assert.equal(statusOf(small)["phase"], "Cluster in healthy state");
      assert.deepEqual(harmOf(small.sim), []);
    });

  it("fails over and reports harm when the primary is deleted", () => {
    const small = cluster(3);
    small.sim.kubernetes.delete("Pod", "database", "postgres-1");
    small.rest();
    assert.notEqual(statusOf(small)["currentPrimary"], "postgres-1");
    assert.equal(harmOf(small.sim).length, 1);
  });

  it("releases the old primary before the promotion, as the real operator 1.30.2 does", () => {
    const small = cluster(3);
    assert.deepEqual(drain(small, small.worker(1)), []);
    assert.equal(statusOf(small)["currentPrimary"], "postgres-1");
  });

  it("never releases the second of two local instances on one node if the old primary keeps its PDB", () => {
    const small = cluster(2, { instances: 3, releasesPrimaryEarly: false });
    assert.deepEqual(drain(small, small.worker(1), 300), ["postgres-1"]);
  });

  it("overwrites an edited PDB", () => {
    const small = cluster(2);
    const pdb = () => objectOf(small.sim, "PodDisruptionBudget", "postgres-primary", "database");
    const { spec } = pdb();
    small.sim.kubernetes.update({ ...pdb(), spec: { ...(spec as object), minAvailable: 0 } });
    small.rest();
    assert.deepEqual(pdb().spec, spec);
  });

  for (const [patch, remaining] of [
    [{ enablePDB: false }, []],
    [{ nodeMaintenanceWindow: { inProgress: true } }, []],
    [{ nodeMaintenanceWindow: { inProgress: true, reusePVC: false } }, ["postgres-1"]],
  ] as const)
    it(`leaves ${remaining.length} of a single instance after ${JSON.stringify(patch)}`, () => {
      const small = cluster(2, { instances: 1, storage: "network" });
      assert.deepEqual(drain(small, small.worker(1)), ["postgres-1"]);
      patchPostgresCluster(small.sim, patch);
      assert.deepEqual(drain(small, small.worker(1)), remaining);
      assert.deepEqual(harmOf(small.sim), []);
    });
});
