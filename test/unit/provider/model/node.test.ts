import assert from "node:assert/strict";
import {
  cordonAnnotation,
  isSameMachine,
  lockAnnotation,
  takesPods,
  talosCordonAnnotation,
} from "../../../../provider/model/node";

describe("isSameMachine", () => {
  it("compares system UUIDs, and assumes a match if one is missing", () => {
    assert.equal(isSameMachine({ systemUuid: "a" }, { systemUuid: "a" }), true);
    assert.equal(isSameMachine({ systemUuid: "a" }, { systemUuid: "b" }), false);
    assert.equal(isSameMachine({ systemUuid: "" }, { systemUuid: "b" }), true);
  });

  it("accepts another UUID only with the same node ID", () => {
    const board = { systemUuid: "a", nodeId: "1" };
    assert.equal(isSameMachine(board, { systemUuid: "b", nodeId: "1" }), true);
    assert.equal(isSameMachine(board, { systemUuid: "b", nodeId: "2" }), false);
    assert.equal(isSameMachine(board, { systemUuid: "b" }), false);
  });
});

describe("the lock annotation", () => {
  // Users set it manually, so it must never change.
  it("is the annotation that the documentation names", () => {
    assert.equal(lockAnnotation, "talos-upgrade.pulumi.com/locked");
  });
});

describe("the cordon annotations", () => {
  // Kubernetes: an optional DNS subdomain, a slash, and a name of at most 63 characters.
  it("are valid and distinct keys", () => {
    const key = /^[a-z0-9.-]{1,253}\/[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$/;
    assert.match(cordonAnnotation, key);
    assert.match(talosCordonAnnotation, key);
    assert.notEqual(cordonAnnotation, talosCordonAnnotation);
  });
});

describe("takesPods", () => {
  it("is true for a schedulable node and for one that only we cordoned", () => {
    assert.ok(takesPods({ unschedulable: false, cordonState: undefined }));
    assert.ok(takesPods({ unschedulable: true, cordonState: "false" }));
    assert.ok(!takesPods({ unschedulable: true, cordonState: "true" }));
    assert.ok(!takesPods({ unschedulable: true, cordonState: undefined }));
  });
});
