import assert from "node:assert/strict";
import { failingHealthCheck } from "../../../../../provider/run/steps/check-health";
import { armFault } from "../../../../../simulator/cluster/faults";
import { startCluster, type StartedSimulated } from "../start-world";

async function healthOf({ ports, settle }: StartedSimulated) {
  return settle(ports.talosctl.health("10.5.0.2", { deadlineMs: 60_000 }));
}

describe("simulated talosctl health", () => {
  it("passes on a healthy cluster, all on stderr", async () => {
    const result = await healthOf(startCluster());
    assert.equal(result.exitCode, 0);
    assert.equal(result.stdout, "");
    assert.match(result.stderr, /report schedulable: OK\n$/);
  });

  it("fails at the last check while any node is cordoned", async () => {
    const started = startCluster();
    const { kubernetes } = started.ports;
    const patch = { unschedulable: true, annotations: {} };
    await started.settle(kubernetes.patchNode("demo-worker-1", patch));
    const result = await healthOf(started);
    assert.equal(result.exitCode, 1);
    assert.deepEqual(failingHealthCheck(result.stderr), {
      name: "all k8s nodes to report schedulable",
      answer: "some nodes are not schedulable: [demo-worker-1]",
    });
  });

  it("asks the machine that has the address of one that was replaced", async () => {
    const started = startCluster();
    const { sim } = started;
    const replaced = sim.nodes.get("demo-worker-2");
    replaced?.diagnostics.push({ message: "address is in use twice", details: [] });
    sim.clock.after(10_000, () =>
      armFault(sim, { kind: "operator-replaces-worker", node: "demo-worker-2" }),
    );
    const options = { deadlineMs: 1_200_000 };
    const { stderr } = await started.settle(started.ports.talosctl.health("10.5.0.2", options));
    assert.match(stderr, /report schedulable: OK\n$/);
  });

  it("stops at the first check that does not pass", async () => {
    const started = startCluster();
    armFault(started.sim, { kind: "kubelet-not-ready", node: "demo-worker-2" });
    const { name } = failingHealthCheck((await healthOf(started)).stderr) ?? {};
    assert.equal(name, "all k8s nodes to report ready");
  });

  it("fails on diagnostics", async () => {
    const started = startCluster();
    const node = started.sim.nodes.get("demo-worker-2");
    node?.diagnostics.push({ message: "address is in use twice", details: [] });
    assert.equal(failingHealthCheck((await healthOf(started)).stderr)?.name, "no diagnostics");
  });
});
