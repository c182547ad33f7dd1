import assert from "node:assert/strict";
import { membershipStatusOf } from "../../../../../simulator/cluster/etcd/lifecycle";
import { hasQuorum, memberOf } from "../../../../../simulator/cluster/etcd/membership";
import { blocksEtcdCalls } from "../../../../../simulator/cluster/etcd/status";
import { withField } from "../../../../../simulator/cluster/machine-configuration/layout";
import { applyConfiguration } from "../../../../../simulator/cluster/operations/apply-configuration";
import { snapshotEtcd } from "../../../../../simulator/cluster/operations/etcd";
import type { SimulatedCluster, SimulatedNode } from "../../../../../simulator/cluster/types";
import { controlPlanesOf, emptyEveryEtcd, recoverFrom, wipeEphemeral } from "../fixtures/recovery";
import { simulatedError, smallCluster } from "../fixtures/small-cluster";

function clusterOf(talosVersion: string) {
  const at = smallCluster({ talosVersion, kubernetesVersion: "1.36.0" });
  return { ...at, node: at.controlPlane(1), file: snapshotEtcd(at.sim, at.controlPlane(1)) };
}

describe("the lifecycle of etcd since Talos 1.15", () => {
  it("has no status on workers and on earlier releases", () => {
    const [older, newer] = [clusterOf("1.14.9"), clusterOf("1.15.0")];
    assert.equal(membershipStatusOf(older.sim, older.node), undefined);
    assert.equal(membershipStatusOf(newer.sim, newer.worker(1)), undefined);
    assert.equal(membershipStatusOf(newer.sim, newer.node)?.phase, "member");
  });

  it("lists no service without data, and waits in the phase joining", () => {
    const at = clusterOf("1.15.0");
    emptyEveryEtcd(at);
    assert.equal(at.node.services.has("etcd"), false);
    assert.equal(blocksEtcdCalls(at.node), true);
    assert.equal(membershipStatusOf(at.sim, at.node)?.phase, "joining");
    assert.notEqual(membershipStatusOf(at.sim, at.node)?.error, "");
  });

  it("goes through every phase when it joins a recovered member", () => {
    const at = clusterOf("1.15.0");
    const phases = new Set<string | undefined>();
    const other = at.controlPlane(2);
    emptyEveryEtcd(at);
    wipeEphemeral(at.sim, other);
    at.sim.listeners.add(() => phases.add(membershipStatusOf(at.sim, other)?.phase));
    at.rest();
    recoverFrom(at.sim, at.node, { file: at.file });
    at.rest();
    assert.deepEqual([...phases], ["preparing", "joining", "learner", "member"]);
    for (const node of at.sim.nodes.values()) assert.equal(node.ready, true, node.name);
  });

  it("rejects a bootstrap while the node has data", () => {
    const { sim, node, file } = clusterOf("1.15.0");
    assert.throws(() => recoverFrom(sim, node, { file }), simulatedError("already-exists"));
  });

  it("reports a rejected snapshot in its status, and accepts another without a reset", () => {
    const at = clusterOf("1.15.0");
    emptyEveryEtcd(at);
    recoverFrom(at.sim, at.node, { file: at.file.subarray(0, -32) });
    at.rest();
    assert.equal(at.node.services.has("etcd"), false);
    const status = membershipStatusOf(at.sim, at.node);
    assert.equal(status?.phase, "joining");
    assert.match(status.error, /^failed to recover etcd from the snapshot: .*missing hash/);
    recoverFrom(at.sim, at.node, { file: at.file });
    at.rest();
    assert.equal(membershipStatusOf(at.sim, at.node)?.error, "");
    assert.equal(at.sim.etcd.members.length, 3);
  });

  function setArgument(sim: SimulatedCluster, node: SimulatedNode, mode: "auto" | "staged"): void {
    const path = ["cluster", "etcd", "extraArgs"];
    const yaml = withField(node.machineConfig, path, { "election-timeout": "5000" });
    applyConfiguration(sim, node, { yaml, mode, dryRun: false });
  }

  for (const [talosVersion, mode, restarts] of [
    ["1.15.0", "auto", true],
    ["1.15.0", "staged", false],
    ["1.14.9", "auto", false],
  ] as const)
    it(`${restarts ? "restarts" : "keeps"} every member after a change in mode ${mode} on ${talosVersion}`, () => {
      const at = clusterOf(talosVersion);
      let hasLostQuorum = false;
      at.sim.listeners.add(() => (hasLostQuorum ||= !hasQuorum(at.sim.etcd)));
      for (const node of controlPlanesOf(at.sim)) setArgument(at.sim, node, mode);
      at.rest();
      assert.equal(hasLostQuorum, restarts);
      assert.equal(memberOf(at.sim, at.node.name)?.isStarted, true);
    });
});
