import assert from "node:assert/strict";
import {
  hasCondition,
  isNodeReady,
  isSchedulable,
  nodeMismatch,
  withCondition,
} from "../../../../../simulator/cluster/kubernetes/read-objects";
import { objectOf, smallSimulated } from "../fixtures/small-world";

describe("conditions", () => {
  it("move their transition time only with their status", () => {
    const { sim, clock } = smallSimulated();
    const first = withCondition(sim, undefined, { type: "Ready", status: "True" });
    clock.advance(60_000);
    const same = withCondition(sim, first, { type: "Ready", status: "True", reason: "Still" });
    assert.deepEqual(same[0], { ...first[0], reason: "Still" });
    const changed = withCondition(sim, same, { type: "Ready", status: "False" });
    assert.equal(changed[0]?.lastTransitionTime, "2026-01-01T00:01:00Z");
  });

  it("stand beside each other", () => {
    const { sim } = smallSimulated();
    const ready = withCondition(sim, [], { type: "Ready", status: "True" });
    const both = withCondition(sim, ready, { type: "Other", status: "Unknown" });
    assert.deepEqual(
      both.map(({ type, status }) => [type, status]),
      [
        ["Ready", "True"],
        ["Other", "Unknown"],
      ],
    );
  });

  it("make a Node ready and schedulable", () => {
    const { sim, worker } = smallSimulated();
    const node = objectOf(sim, "Node", worker(1).name);
    assert.equal(isNodeReady(sim, worker(1).name), true);
    assert.equal(isNodeReady(sim, "stranger"), false);
    assert.equal(hasCondition(node, "Ready"), true);
    assert.equal(hasCondition(node, "DiskPressure"), false);
    assert.equal(isSchedulable(node), true);
    assert.equal(isSchedulable({ ...node, spec: { unschedulable: true } }), false);
  });
});

const node = (name: string, ...addresses: readonly string[]) => ({
  apiVersion: "v1",
  kind: "Node",
  metadata: { name },
  status: { addresses: addresses.map((address) => ({ type: "InternalIP", address })) },
});

describe("nodeMismatch", () => {
  it("wants one Node for each machine, and one machine for each Node", () => {
    const machines = [{ address: "10.5.0.2" }, { address: "10.5.0.3" }];
    const nodes = [node("a", "10.5.0.2"), node("b", "10.5.0.9", "10.5.0.3")];
    assert.equal(nodeMismatch(machines, nodes), undefined);
    assert.match(nodeMismatch(machines, nodes.slice(1)) ?? "", /can't find .*"10\.5\.0\.2"/);
    const twice = [...nodes, node("renamed", "10.5.0.3")];
    assert.equal(nodeMismatch(machines, twice), 'unexpected nodes with IPs ["10.5.0.3"]');
  });
});
