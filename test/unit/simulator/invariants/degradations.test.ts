import assert from "node:assert/strict";
import {
  allDegradations,
  etcdDegradations,
  trackDegradations,
  trackNodeHealth,
  componentDegradations,
} from "../../../../simulator/invariants/degradations";
import { armFault } from "../../../../simulator/cluster/faults";
import { recordEvent } from "../../../../simulator/cluster/record";
import type { NodeFaultKind } from "../../../../simulator/cluster/fault";
import { memberOf } from "../../../../simulator/cluster/etcd/membership";
import { progressOf } from "../../../../simulator/cluster/etcd/status";
import { keepUnready } from "../../../simulation/runner/actions";
import { smallCluster } from "../cluster/fixtures/small-cluster";

describe("cluster degradations", () => {
  it("are empty for a healthy cluster", () => {
    assert.deepEqual(allDegradations(smallCluster().sim), []);
  });

  it("include diagnostics, kube-proxy and CoreDNS", () => {
    const at = smallCluster();
    at.controlPlane(2).diagnostics.push({ message: "no clock", details: [] });
    const clears = ["kube-proxy-", "coredns-"].map((prefix) => keepUnready(at.sim, prefix));
    at.clock.advance(1_000);
    const degradations = componentDegradations(at.sim);
    assert.ok(degradations.includes("demo-control-plane-2 reports no clock"));
    assert.ok(degradations.includes("kube-proxy on demo-worker-1"));
    assert.ok(degradations.includes("coredns"));
    for (const clear of clears) clear();
    at.clock.advance(1_000);
    assert.deepEqual(componentDegradations(at.sim), ["demo-control-plane-2 reports no clock"]);
  });

  it("include machines and etcd members in allDegradations", () => {
    const at = smallCluster();
    armFault(at.sim, { kind: "etcd-alarm", node: "demo-control-plane-1" });
    armFault(at.sim, { kind: "kubelet-not-ready", node: "demo-worker-1" });
    at.clock.advance(300_000);
    const degradations = allDegradations(at.sim);
    assert.ok(degradations.includes("demo-control-plane-1 raises NOSPACE"));
    assert.ok(degradations.includes("demo-worker-1 is not healthy"));
    assert.deepEqual(componentDegradations(at.sim), []);
  });

  it("last from when they were first observed, and initial ones count as permanent", () => {
    const at = smallCluster();
    at.worker(1).diagnostics.push({ message: "old", details: [] });
    const degradations = trackDegradations(at.sim);
    at.sim.listeners.add(degradations.observe);
    assert.equal(degradations.lasting(3_600_000).length, 1);
    at.worker(2).diagnostics.push({ message: "new", details: [] });
    recordEvent(at.sim, { action: "ready", node: "demo-worker-2", detail: "" });
    at.clock.advance(59_000);
    assert.equal(degradations.lasting(60_000).length, 1);
    at.clock.advance(1_000);
    assert.equal(degradations.lasting(60_000).length, 2);
    at.worker(2).diagnostics = [];
    assert.equal(degradations.lasting(0).length, 1);
  });
});

const node = "demo-control-plane-2";
const seen: readonly (readonly [NodeFaultKind, string])[] = [
  ["etcd-alarm", "raises NOSPACE"],
  ["etcd-corrupt", "raises CORRUPT"],
  ["etcd-learner", "is a learner"],
  ["etcd-lists-differ", "has another member list"],
];

describe("etcd degradations", () => {
  for (const [kind, words] of seen) {
    it(`are reported while ${kind} is armed`, () => {
      const { sim } = smallCluster();
      assert.deepEqual(etcdDegradations(sim), []);
      const clear = armFault(sim, { kind, node });
      assert.deepEqual(etcdDegradations(sim), [`${node} ${words}`]);
      clear();
      assert.deepEqual(etcdDegradations(sim), []);
    });
  }

  it("include a member that is stuck by one entry, but not one that keeps applying", () => {
    const { sim } = smallCluster({ etcdWritesBetweenPolls: 500 });
    const member = memberOf(sim, node);
    assert.ok(member !== undefined);
    progressOf(sim, member);
    assert.deepEqual(etcdDegradations(sim), []);
    const clear = armFault(sim, { kind: "etcd-lagging", node, entries: 1 });
    assert.deepEqual(etcdDegradations(sim), [`${node} lags behind`]);
    clear();
    assert.deepEqual(etcdDegradations(sim), []);
  });
});

describe("trackNodeHealth", () => {
  it("reports how long a node has been unhealthy", () => {
    const at = smallCluster();
    const sickness = trackNodeHealth(at.sim);
    at.sim.listeners.add(sickness.observe);
    const node = at.worker(1);
    assert.equal(sickness.unhealthyFor(node), undefined);
    const clear = armFault(at.sim, { kind: "kubelet-not-ready", node: node.name });
    at.rest();
    at.clock.advance(90_000);
    assert.equal(sickness.unhealthyFor(node), 90_000);
    assert.equal(trackNodeHealth(at.sim).unhealthyFor(node), Number.POSITIVE_INFINITY);
    clear();
    at.rest();
    assert.equal(sickness.unhealthyFor(node), undefined);
  });
});
