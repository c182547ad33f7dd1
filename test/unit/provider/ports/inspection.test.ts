import assert from "node:assert/strict";
import { hasFinished, needsEviction } from "../../../../provider/workloads/pod";

const pod = { isMirror: false, controller: undefined, phase: "Running" };

describe("needsEviction", () => {
  it("is true for running and pending pods, with or without a controller", () => {
    assert.equal(needsEviction(pod), true);
    assert.equal(needsEviction({ ...pod, phase: "Pending" }), true);
    assert.equal(needsEviction({ ...pod, controller: { kind: "ReplicaSet", name: "web" } }), true);
  });

  it("is false for mirror, DaemonSet and finished pods", () => {
    assert.equal(needsEviction({ ...pod, isMirror: true }), false);
    assert.equal(needsEviction({ ...pod, controller: { kind: "DaemonSet", name: "cni" } }), false);
    assert.equal(needsEviction({ ...pod, phase: "Succeeded" }), false);
    assert.equal(needsEviction({ ...pod, phase: "Failed" }), false);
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
