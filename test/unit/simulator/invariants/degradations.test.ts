import assert from "node:assert/strict";
import {
  allIlls,
  etcdIlls,
  followIlls,
  followSickness,
  illsOfParts,
} from "../../../../simulator/invariants/degradations";
import { armFault } from "../../../../simulator/cluster/faults";
import { recordFact } from "../../../../simulator/cluster/record";
import type { NodeFaultKind } from "../../../../simulator/cluster/fault";
import { memberOf } from "../../../../simulator/cluster/etcd/membership";
import { progressOf } from "../../../../simulator/cluster/etcd/status";
import { keepUnready } from "../../../simulation/runner/actions";
import { smallWorld } from "../cluster/fixtures/small-world";

describe("the ills of a cluster", () => {
  it("are none in one that is well", () => {
    assert.deepEqual(allIlls(smallWorld().world), []);
  });

  it("are what is no machine: its own problems, kube-proxy and CoreDNS", () => {
    const at = smallWorld();
    at.controlPlane(2).diagnostics.push({ message: "no clock", details: [] });
    const lifts = ["kube-proxy-", "coredns-"].map((prefix) => keepUnready(at.world, prefix));
    at.clock.advance(1_000);
    const ills = illsOfParts(at.world);
    assert.ok(ills.includes("demo-control-plane-2 reports no clock"));
    assert.ok(ills.includes("kube-proxy on demo-worker-1"));
    assert.ok(ills.includes("coredns"));
    for (const lift of lifts) lift();
    at.clock.advance(1_000);
    assert.deepEqual(illsOfParts(at.world), ["demo-control-plane-2 reports no clock"]);
  });

  it("are machines and etcd members as well, where all of them are asked for", () => {
    const at = smallWorld();
    armFault(at.world, { kind: "etcd-alarm", node: "demo-control-plane-1" });
    armFault(at.world, { kind: "kubelet-not-ready", node: "demo-worker-1" });
    at.clock.advance(300_000);
    const ills = allIlls(at.world);
    assert.ok(ills.includes("demo-control-plane-1 raises NOSPACE"));
    assert.ok(ills.includes("demo-worker-1 is not well"));
    assert.deepEqual(illsOfParts(at.world), []);
  });

  it("last from when they were first seen; what is there at the beginning has always been", () => {
    const at = smallWorld();
    at.worker(1).diagnostics.push({ message: "old", details: [] });
    const ills = followIlls(at.world);
    at.world.listeners.add(ills.hear);
    assert.equal(ills.lasting(3_600_000).length, 1);
    at.worker(2).diagnostics.push({ message: "new", details: [] });
    recordFact(at.world, { action: "ready", node: "demo-worker-2", detail: "" });
    at.clock.advance(59_000);
    assert.equal(ills.lasting(60_000).length, 1);
    at.clock.advance(1_000);
    assert.equal(ills.lasting(60_000).length, 2);
    at.worker(2).diagnostics = [];
    assert.equal(ills.lasting(0).length, 1);
  });
});

const node = "demo-control-plane-2";
const seen: readonly (readonly [NodeFaultKind, string])[] = [
  ["etcd-alarm", "raises NOSPACE"],
  ["etcd-corrupt", "raises CORRUPT"],
  ["etcd-learner", "is a learner"],
  ["etcd-lists-differ", "has another member list"],
];

describe("the ills of etcd", () => {
  for (const [kind, words] of seen) {
    it(`are seen while ${kind} is armed`, () => {
      const { world } = smallWorld();
      assert.deepEqual(etcdIlls(world), []);
      const lift = armFault(world, { kind, node });
      assert.deepEqual(etcdIlls(world), [`${node} ${words}`]);
      lift();
      assert.deepEqual(etcdIlls(world), []);
    });
  }

  it("are a member that has not applied a single entry, and not one that applies what comes all the time", () => {
    const { world } = smallWorld({ etcdWritesBetweenLooks: 500 });
    const member = memberOf(world, node);
    assert.ok(member !== undefined);
    progressOf(world, member);
    assert.deepEqual(etcdIlls(world), []);
    const lift = armFault(world, { kind: "etcd-lagging", node, entries: 1 });
    assert.deepEqual(etcdIlls(world), [`${node} lags behind`]);
    lift();
    assert.deepEqual(etcdIlls(world), []);
  });
});

describe("followSickness", () => {
  it("tells how long a node has not been well", () => {
    const at = smallWorld();
    const sickness = followSickness(at.world);
    at.world.listeners.add(sickness.hear);
    const node = at.worker(1);
    assert.equal(sickness.sickFor(node), undefined);
    const lift = armFault(at.world, { kind: "kubelet-not-ready", node: node.name });
    at.rest();
    at.clock.advance(90_000);
    assert.equal(sickness.sickFor(node), 90_000);
    assert.equal(followSickness(at.world).sickFor(node), Number.POSITIVE_INFINITY);
    lift();
    at.rest();
    assert.equal(sickness.sickFor(node), undefined);
  });
});
