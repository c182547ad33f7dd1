import assert from "node:assert/strict";
import { installRook, type RookOptions } from "../../../../../simulator/cluster/add-ons/rook";
import { harmOf } from "../../../../../simulator/cluster/add-ons/stateful-operators";
import { cordon, objectOf, type SmallCluster, smallCluster } from "../fixtures/small-cluster";
import { drain, pass, pdbsIn, restart } from "./operator-fixture";

function cluster(options: RookOptions = {}): SmallCluster {
  const small = smallCluster({ controlPlanes: 1, workers: 3, workloads: [] });
  installRook(small.sim, { recoveryMs: 600_000, ...options });
  return small;
}

function statusOf({ sim }: SmallCluster) {
  const { status } = objectOf(sim, "CephCluster", "rook-ceph", "rook-ceph");
  return (status as { ceph: { health: string; lastChecked: string; details?: object } }).ceph;
}

const osdPdbs = (small: SmallCluster) =>
  pdbsIn(small, "rook-ceph").filter((pdb) => /osd/.test(pdb));

describe("simulated Rook", () => {
  for (const osdsPerNode of [1, 2])
    it(`blocks the other hosts until a host with ${osdsPerNode} OSDs has recovered`, () => {
      const small = cluster({ osdsPerNode });
      assert.deepEqual(osdPdbs(small), ["rook-ceph-osd"]);
      assert.deepEqual(drain(small, small.worker(1)), []);
      // The operator was evicted too.
      pass(small, 10);
      assert.deepEqual(osdPdbs(small), [
        "rook-ceph-osd-host-demo-worker-2",
        "rook-ceph-osd-host-demo-worker-3",
      ]);
      restart(small, small.worker(1));
      pass(small, 60);
      assert.deepEqual(Object.keys(statusOf(small).details ?? {}), ["PG_DEGRADED"]);
      assert.equal(drain(small, small.worker(2)).length, osdsPerNode);
      assert.deepEqual(drain(small, small.worker(2), 600), []);
      restart(small, small.worker(2));
      small.rest();
      assert.equal(statusOf(small).health, "HEALTH_OK");
      assert.deepEqual(osdPdbs(small), ["rook-ceph-osd"]);
      assert.deepEqual(harmOf(small.sim), []);
    });

  it("closes the monitors' PDB while one is out of quorum", () => {
    const small = cluster();
    const pdb = () => objectOf(small.sim, "PodDisruptionBudget", "rook-ceph-mon-pdb", "rook-ceph");
    const allowed = () => (pdb().spec as { maxUnavailable: number }).maxUnavailable;
    drain(small, small.worker(1));
    small.rest();
    assert.equal(allowed(), 0);
    restart(small, small.worker(1));
    small.rest();
    assert.equal(allowed(), 1);
  });

  it("reports a second failure domain that goes down", () => {
    const small = cluster();
    restart(small, small.worker(1));
    assert.deepEqual(harmOf(small.sim), []);
    restart(small, small.worker(2));
    assert.equal(harmOf(small.sim).length, 1);
  });

  it("has no timer while idle, and refreshes its status with the next activity", () => {
    const small = cluster();
    small.rest();
    assert.equal(small.clock.now(), 0);
    pass(small, 3_630);
    cordon(small.sim, small.controlPlane(1).name);
    small.rest();
    assert.deepEqual(statusOf(small), { health: "HEALTH_OK", lastChecked: "2026-01-01T01:00:00Z" });
  });
});
