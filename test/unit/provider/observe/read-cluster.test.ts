import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { startClusterReads } from "../../../../provider/observe/read-cluster";
import { clusterPorts, unreachable } from "../../../support/cluster-ports";
import { buildSnapshot } from "../../../support/snapshot-builder";

describe("cluster-wide reads", () => {
  it("start together and resolve independently", async () => {
    const cluster = buildSnapshot();
    const reads = startClusterReads(clusterPorts(cluster));
    const names = cluster.nodes.map(({ name }) => name);
    assert.deepEqual((await reads.members).map(({ name }) => name).sort(), names);
    assert.deepEqual((await reads.kubernetesNodes).map(({ name }) => name).sort(), names);
    assert.equal(await reads.clusterUid, cluster.clusterUid);
    assert.ok((await reads.systemPods).length > 0);
  });

  it("fail only where they are awaited, and name the unreachable API", async () => {
    const { talos, kubernetes } = clusterPorts(buildSnapshot());
    const offline = { ...talos, members: () => Promise.reject(unreachable("refused")) };
    const reads = startClusterReads({ talos: offline, kubernetes });
    // An unhandled rejection would fail this test.
    await setImmediate();
    await assert.rejects(reads.members, (error) => {
      assert.ok(error instanceof UpgradeError);
      assert.equal(error.code, "CLUSTER_UNREACHABLE");
      assert.deepEqual(error.values, { api: "Talos API", reason: "refused" });
      return true;
    });
    assert.ok((await reads.kubernetesNodes).length > 0);
  });

  it("rethrow unexpected errors", async () => {
    const { talos, kubernetes } = clusterPorts(buildSnapshot());
    const broken = { ...kubernetes, nodes: () => Promise.reject(new TypeError("ours")) };
    const reads = startClusterReads({ talos, kubernetes: broken });
    await assert.rejects(reads.kubernetesNodes, TypeError);
  });
});
