import assert from "node:assert/strict";
import type { ClusterCopy } from "../../../../cli/rehearse/cluster-copy";
import { planRuns } from "../../../../cli/rehearse/scenarios";
import { buildCopy } from "./build-copy";

const copy = buildCopy();

function faultsOf(changes: Partial<ClusterCopy>, count?: number): readonly string[] {
  return planRuns({ ...copy, ...changes }, count).map(({ faults }) =>
    faults.map(({ kind, node }) => `${kind} ${node}`).join(),
  );
}

describe("planRuns", () => {
  it("plans a fault-free run, then each failure once on the earliest node", () => {
    const nodes = copy.nodes.map((node) => ({ ...node, leadsEtcd: node.name === "cp-a" }));
    assert.deepEqual(faultsOf({ nodes }), [
      "",
      "node-stays-down cp-b",
      "node-stays-down w-a",
      "boot-fallback cp-b",
      "pull-fails cp-b",
      "eviction-refused w-a",
    ]);
  });

  it("does not take the Kubernetes endpoint for the earliest node", () => {
    const nodes = copy.nodes.map((node) => ({
      ...node,
      isEndpoint: node.name === "cp-a",
      leadsEtcd: node.name === "cp-b",
    }));
    assert.equal(faultsOf({ nodes })[1], "node-stays-down cp-c");
  });

  it("refuses evictions on a worker that has pods", () => {
    const workloads = copy.workloads.map((each) => ({ ...each, pods: [{ node: "w-b" }] }));
    assert.equal(faultsOf({ workloads }).at(-1), "eviction-refused w-b");
  });

  it("breaks a worker's new kubelet, and with more runs those of the other nodes", () => {
    const plan = ["Kubernetes: 1.35.1 → 1.35.2"];
    assert.deepEqual(faultsOf({ plan }), ["", "kubelet-not-ready w-a"]);
    assert.equal(faultsOf({ plan }, 50).filter((each) => each !== "").length, copy.nodes.length);
  });

  it("injects the failures of a reboot only into nodes that are rebooted", () => {
    const faults = faultsOf({ plan: ["w-b: 1.12.4 → 1.13.0"] }, 50).filter((each) => each !== "");
    assert.deepEqual([faults.length, faults.every((each) => each.endsWith(" w-b"))], [4, true]);
  });

  it("plans exactly the requested number of runs, without repeating one", () => {
    for (const count of [1, 2, 7, 200]) {
      const runs = planRuns(copy, count);
      assert.deepEqual(runs[0]?.faults, []);
      assert.equal(new Set(runs.map((run) => JSON.stringify(run))).size, count);
    }
    assert.equal(faultsOf({}, 200).filter((each) => each !== "").length, 4 * copy.nodes.length);
  });
});
