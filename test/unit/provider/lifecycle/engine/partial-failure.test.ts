import assert from "node:assert/strict";
import {
  failureAfter,
  PartialFailure,
} from "../../../../../provider/lifecycle/engine/partial-failure";

describe("PartialFailure", () => {
  it("carries the partial state as plain JSON", () => {
    const cause = new Error("The disk is full.");
    const outputs = { nodes: [], talosconfig: undefined };
    const failure = new PartialFailure({ id: "uid", outputs, provider: "text", cause });
    assert.equal(failure.id, "uid");
    assert.equal(failure.message, "The disk is full.");
    assert.deepEqual(failure.reasons, ["The disk is full."]);
    assert.deepEqual(failure.properties, { nodes: [], __provider: "text" });
  });
});

describe("failureAfter", () => {
  const cause = new Error("The disk is full.");
  const node = (index: number) => ({
    name: `worker-${String(index)}`,
    address: "10.0.0.1",
    role: "worker",
    talosVersion: "1.12.0",
    kubeletVersion: "1.34.1",
    schematic: "a".repeat(64),
    extensions: ["iscsi-tools"],
  });
  const outputsOf = (count: number) => ({
    nodes: Array.from({ length: count }, (_, index) => node(index)),
    systemUuids: Array.from({ length: count }, () => "00000000-0000-4000-8000-000000000001"),
    plan: ["back up etcd"],
  });
  const after = (outputs: Readonly<Record<string, unknown>>) =>
    failureAfter({ id: "uid", outputs, provider: "text", cause });

  it("carries every node of a cluster of 50", () => {
    const failure = after(outputsOf(50));
    assert.ok(failure instanceof PartialFailure);
    assert.deepEqual(failure.properties, { ...outputsOf(50), __provider: "text" });
  });

  it("carries all but some nodes of a cluster of 500", () => {
    const failure = after(outputsOf(500));
    assert.ok(failure instanceof PartialFailure);
    const { nodes, plan } = failure.properties;
    const count = (nodes as readonly unknown[]).length;
    assert.ok(count > 100 && count < 500, String(count));
    assert.deepEqual(plan, ["back up etcd"]);
  });

  it("returns the cause if the arguments alone are too large", () => {
    assert.equal(after({ ...outputsOf(1), kubeconfig: "k".repeat(50_000) }), cause);
  });
});
