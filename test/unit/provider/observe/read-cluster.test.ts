import assert from "node:assert/strict";
import { setImmediate } from "node:timers/promises";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { askWholeCluster } from "../../../../provider/observe/read-cluster";
import { clusterPorts, unreachable } from "../../../support/cluster-ports";
import { buildSnapshot } from "../../../support/snapshot-builder";

describe("cluster-wide reads", () => {
  it("start together and resolve independently", async () => {
    const cluster = buildSnapshot();
    const whole = askWholeCluster(clusterPorts(cluster));
    const names = cluster.nodes.map(({ name }) => name);
    assert.deepEqual((await whole.members).map(({ name }) => name).sort(), names);
    assert.deepEqual((await whole.kubernetesNodes).map(({ name }) => name).sort(), names);
    assert.equal(await whole.clusterUid, cluster.clusterUid);
    assert.ok((await whole.systemPods).length > 0);
  });

  it("fail only where they are awaited, and name the unreachable API", async () => {
    const { talos, kubernetes } = clusterPorts(buildSnapshot());
    const deaf = { ...talos, members: () => Promise.reject(unreachable("refused")) };
    const whole = askWholeCluster({ talos: deaf, kubernetes });
    // An unhandled rejection would fail this test.
    await setImmediate();
    await assert.rejects(whole.members, (error) => {
      assert.ok(error instanceof UpgradeError);
      assert.equal(error.code, "CLUSTER_UNREACHABLE");
      assert.deepEqual(error.values, { api: "Talos API", reason: "refused" });
      return true;
    });
    assert.ok((await whole.kubernetesNodes).length > 0);
  });

  it("rethrow unexpected errors", async () => {
    const { talos, kubernetes } = clusterPorts(buildSnapshot());
    const broken = { ...kubernetes, nodes: () => Promise.reject(new TypeError("ours")) };
    const whole = askWholeCluster({ talos, kubernetes: broken });
    await assert.rejects(whole.kubernetesNodes, TypeError);
  });
});
