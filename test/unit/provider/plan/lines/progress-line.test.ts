import assert from "node:assert/strict";
import type { Hop } from "../../../../../provider/model/plan";
import type { ReportedNode } from "../../../../../provider/model/state";
import { progressLine } from "../../../../../provider/plan/lines/progress-line";
import { buildSnapshot } from "../../../../support/snapshot-builder";

const snapshot = buildSnapshot({ workers: 2 });
const kubernetes = { kind: "kubernetes", to: "1.99.0", changes: [{}] } as unknown as Hop;

/** One letter for each pending node. */
const talos = (nodes: string): Hop =>
  ({ kind: "talos", changes: Array.from(nodes, (node) => ({ node })) }) as unknown as Hop;

function start(hops: readonly Hop[], more: { found?: ReportedNode[]; addedMs?: number } = {}) {
  const estimate = (hop: Hop): number => (hop === kubernetes ? 9 : hop.changes.length) * 60_000;
  const line = progressLine({ plan: { hops }, snapshot, found: [], estimate, addedMs: 0, ...more });
  return {
    first: line.onPlan({ hops }).text,
    planned: (...left: readonly Hop[]) => line.onPlan({ hops: left }).text,
    upgraded: (node: string, component: "kubelet" | "control plane", version = "1.99.0") =>
      line.onUpgraded({ kind: "node-upgraded", node, component, version })?.text,
  };
}

describe("progressLine", () => {
  it("moves with each control plane and kubelet of a Kubernetes hop, and back with a revert", () => {
    const { first, planned, upgraded } = start([kubernetes, talos("abc")]);
    assert.equal(first, "0/12 done, ~12 min");
    assert.equal(upgraded("demo-control-plane-1", "control plane"), "1/12 done, ~11 min");
    assert.equal(upgraded("demo-worker-1", "kubelet"), "2/12 done, ~10 min");
    assert.equal(upgraded("demo-worker-1", "kubelet", "1.0.0"), "1/12 done, ~11 min");
    assert.equal(planned(talos("abc")), "9/12 done, ~3 min");
    assert.equal(planned(), "12/12 done");
  });

  it("spreads the time for pulls over the reboots", () => {
    const { first, planned } = start([talos("abcd")], { addedMs: 480_000 });
    assert.deepEqual([first, planned(talos("d"))], ["0/4 done, ~12 min", "3/4 done, ~3 min"]);
  });

  it("spreads the time for a Kubernetes hop's watches and pulls over its kubelets", () => {
    const { first, upgraded } = start([kubernetes], { addedMs: 300_000 });
    assert.deepEqual(
      [first, upgraded("demo-worker-1", "kubelet")],
      ["0/9 done, ~14 min", "1/9 done, ~12 min"],
    );
  });

  it("continues the count of an earlier run", () => {
    const found = snapshot.nodes.slice(0, 2).map(({ name, kubeletVersion }) => {
      const before = { talosVersion: "1.0.0", schematic: "", kubeletVersion };
      return { name, before } as ReportedNode;
    });
    assert.equal(start([talos("c")], { found }).first, "2/3 done, ~1 min");
  });

  it("counts nodes that join during the run, and none that was rolled back", () => {
    const { planned } = start([talos("ab")]);
    assert.equal(planned(talos("b")), "1/2 done, ~1 min");
    assert.equal(planned(talos("bcd")), "1/4 done, ~3 min");
    assert.equal(planned(talos("abcd")), "0/4 done, ~4 min");
  });
});
