import assert from "node:assert/strict";
import { readStoredState } from "../../../../../provider/lifecycle/engine/stored-state";
import { toLiveState } from "../../../../../provider/observe/summary";
import { buildSnapshot } from "../../../../support/snapshot-builder";

const outputs = { ...toLiveState(buildSnapshot()), schemaVersion: 1, plan: [] as string[] };

describe("stored state", () => {
  it("is read from current and empty outputs, but not from a later version's", () => {
    assert.equal(readStoredState(outputs).nodes?.length, 5);
    assert.equal(readStoredState({}).clusterUid, undefined);
    assert.equal(readStoredState({ lastUpgrade: undefined }).lastUpgrade, null);
    assert.throws(() => readStoredState({ ...outputs, schemaVersion: 2 }), /STATE_TOO_NEW/);
  });

  it("treats malformed values as absent", () => {
    for (const nodes of [[null], [{ name: 1 }], {}, "a"]) {
      assert.equal(readStoredState({ ...outputs, nodes }).nodes, undefined);
    }
    assert.equal(readStoredState({ ...outputs, plan: [1] }).plan, undefined);
    assert.equal(readStoredState({ ...outputs, talosctl: [] }).talosctl, null);
    assert.equal(readStoredState({ ...outputs, lastUpgrade: { from: 1 } }).lastUpgrade, null);
  });

  it("keeps a fallback even if its record is malformed", () => {
    const fallbacks = [{ node: "w-1", kind: 7 }, null, { kind: "old-slot" }];
    assert.deepEqual(readStoredState({ ...outputs, fallbacks }).fallbacks, [
      { node: "w-1", kind: "old-slot", image: "", bootId: "" },
    ]);
  });
});
