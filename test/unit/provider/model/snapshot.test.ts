import assert from "node:assert/strict";
import {
  applyLagOf,
  kubernetesVersionsOf,
  talosVersionsOf,
} from "../../../../provider/model/snapshot";
import { buildComponents, buildSnapshot, withNode } from "../../../support/snapshot-builder";

describe("running versions", () => {
  it("name the Talos of every node", () => {
    const snapshot = withNode(buildSnapshot(), "demo-worker-2", { talosVersion: "1.13.0" });
    assert.deepEqual(talosVersionsOf(snapshot), ["1.12.0", "1.12.0", "1.12.0", "1.12.0", "1.13.0"]);
  });

  it("count control-plane components, kube-proxy and kubelets alike", () => {
    const base = buildSnapshot({ controlPlaneNodes: 1, workers: 0 });
    const [node] = base.nodes;
    assert.ok(node);
    const snapshot = {
      ...base,
      nodes: [{ ...node, components: buildComponents("1.35.0"), kubeletVersion: "1.33.0" }],
    };
    assert.deepEqual([...new Set(kubernetesVersionsOf(snapshot))].sort(), [
      "1.33.0",
      "1.34.1",
      "1.35.0",
    ]);
  });
});

const [view] = buildSnapshot().etcd;
assert.ok(view !== undefined);
const member = { ...view, raftIndex: 90, raftAppliedIndex: 80 };

describe("applyLagOf", () => {
  it("counts from the newest entry that any member knows, itself included", () => {
    assert.equal(applyLagOf(member, [member]), 10);
    assert.equal(applyLagOf(member, [member, { ...view, raftIndex: 100 }]), 20);
    assert.equal(applyLagOf(member, [member, { ...view, raftIndex: 70 }]), 10);
    assert.equal(applyLagOf({ ...member, raftAppliedIndex: 95 }, [member]), 0);
  });
});
