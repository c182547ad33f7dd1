import assert from "node:assert/strict";
import {
  installLonghorn,
  type LonghornOptions,
  setDrainPolicy,
} from "../../../../../simulator/cluster/add-ons/longhorn";
import {
  type DrainPolicy,
  replicasOf,
  volumesOf,
} from "../../../../../simulator/cluster/add-ons/longhorn-volumes";
import { harmOf } from "../../../../../simulator/cluster/add-ons/stateful-operators";
import { rowsOf } from "../../../../support/rows-of";
import { cordon, type SmallCluster, smallCluster } from "../fixtures/small-cluster";
import { drain, pdbsIn, restart } from "./operator-fixture";

function cluster(workers: number, options: LonghornOptions): SmallCluster {
  const small = smallCluster({ controlPlanes: 1, workers, workloads: [] });
  installLonghorn(small.sim, options);
  return small;
}

const states = ({ sim }: SmallCluster) =>
  volumesOf(sim).map(({ status }) => `${status.state} ${status.robustness}`);

describe("simulated Longhorn", () => {
  it("protects the last healthy replica until the rebuild has finished", () => {
    const small = cluster(2, { rebuildMs: 600_000 });
    assert.deepEqual(states(small), ["attached healthy", "attached healthy"]);
    assert.deepEqual(drain(small, small.worker(1)), []);
    restart(small, small.worker(1));
    assert.deepEqual(states(small), ["attached degraded", "attached degraded"]);
    assert.deepEqual(drain(small, small.worker(2)), ["instance-manager-demo-worker-2"]);
    assert.deepEqual(drain(small, small.worker(2), 700), []);
    restart(small, small.worker(2));
    small.rest();
    assert.deepEqual(states(small), ["attached healthy", "attached healthy"]);
    assert.deepEqual(harmOf(small.sim), []);
  });

  it("reports the loss of the last healthy replica", () => {
    const small = cluster(2, { volumes: 1, rebuildMs: 600_000 });
    restart(small, small.worker(2));
    assert.deepEqual(harmOf(small.sim), []);
    restart(small, small.worker(1));
    assert.equal(harmOf(small.sim).length, 1);
  });

  it("keeps the PDB while an engine runs on the node, under any policy", () => {
    const small = cluster(2, { volumes: 1, drainPolicy: "always-allow" });
    for (const number of [1, 2]) cordon(small.sim, small.worker(number).name);
    small.rest();
    assert.deepEqual(pdbsIn(small, "longhorn-system"), [
      "csi-attacher",
      "csi-provisioner",
      "instance-manager-demo-worker-1",
    ]);
  });

  // Policy, workers, replicas, where the volume is used, and the outcome of the first worker's drain.
  for (const [policy, workers, replicas, use, outcome] of rowsOf(`
    block-if-contains-last-replica              | 2 | 1 | nowhere   | blocked
    allow-if-replica-is-stopped                 | 2 | 1 | nowhere   | drained
    allow-if-replica-is-stopped                 | 2 | 1 | here      | drained
    allow-if-replica-is-stopped                 | 2 | 1 | elsewhere | blocked
    always-allow                                | 2 | 1 | elsewhere | drained
    block-for-eviction                          | 3 | 3 | here      | blocked
    block-for-eviction                          | 3 | 2 | here      | moved
    block-for-eviction-if-contains-last-replica | 3 | 2 | here      | drained
    block-for-eviction-if-contains-last-replica | 2 | 1 | nowhere   | moved
  `)) {
    it(`${policy}, ${replicas} replicas on ${workers} nodes, used ${use}: ${outcome}`, () => {
      const volumes = use === "nowhere" ? 0 : 1;
      const options = { replicas: Number(replicas), volumes, detachedVolumes: 1 - volumes };
      const small = cluster(Number(workers), options);
      const node = small.worker(1);
      if (use === "elsewhere") {
        drain(small, node);
        cordon(small.sim, node.name, false);
        small.rest();
      }
      setDrainPolicy(small.sim, policy as DrainPolicy);
      const isBlocked = drain(small, node, 200).length > 0;
      const isHere = replicasOf(small.sim).some(({ spec }) => spec.nodeID === node.name);
      assert.equal(isBlocked ? "blocked" : isHere ? "drained" : "moved", outcome);
    });
  }

  it("blocks the drain of a single node until stopped replicas are allowed", () => {
    const small = cluster(0, {});
    const node = small.controlPlane(1);
    const own = (pods: readonly string[]) => pods.filter((name) => !name.startsWith("coredns"));
    assert.deepEqual(own(drain(small, node)), ["instance-manager-demo-control-plane-1"]);
    setDrainPolicy(small.sim, "allow-if-replica-is-stopped");
    assert.deepEqual(own(drain(small, node)), []);
    restart(small, node);
    assert.deepEqual(states(small), ["attached healthy"]);
    assert.deepEqual(harmOf(small.sim), []);
  });
});
