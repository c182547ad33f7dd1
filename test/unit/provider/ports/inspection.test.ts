import assert from "node:assert/strict";
import { hasFinished, mustLeave } from "../../../../provider/ports/inspection";

const pod = { isMirror: false, controller: undefined, phase: "Running" };

describe("needsEviction", () => {
  it("is true for running and pending pods, with or without a controller", () => {
    assert.equal(mustLeave(pod), true);
    assert.equal(mustLeave({ ...pod, phase: "Pending" }), true);
    assert.equal(mustLeave({ ...pod, controller: { kind: "ReplicaSet", name: "web" } }), true);
  });

  it("is false for mirror, DaemonSet and finished pods", () => {
    assert.equal(mustLeave({ ...pod, isMirror: true }), false);
    assert.equal(mustLeave({ ...pod, controller: { kind: "DaemonSet", name: "cni" } }), false);
    assert.equal(mustLeave({ ...pod, phase: "Succeeded" }), false);
    assert.equal(mustLeave({ ...pod, phase: "Failed" }), false);
  });
});

describe("hasFinished", () => {
  it("is true for Succeeded and Failed", () => {
    assert.deepEqual(
      ["Succeeded", "Failed", "Running"].map((phase) => hasFinished({ phase })),
      [true, true, false],
    );
  });
});
