import assert from "node:assert/strict";
import { refuseOtherCluster, storedUidOf, expectedUids } from "../../../../cli/plan/stored-cluster";
import { makePlan } from "../../../../provider/plan/make-plan";
import { readStackState, type StoredCluster } from "../../../../provider/gate/stack-state";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

const source = { name: "prod", path: "/Pulumi.yaml", text: "", isSelected: false };

function storedClusters(uids: readonly string[]): readonly StoredCluster[] {
  const type = "pulumi-nodejs:dynamic/talos:Talos";
  const resources = uids.map((clusterUid) => ({ type, urn: clusterUid, outputs: { clusterUid } }));
  const state = readStackState({
    kind: "state",
    text: JSON.stringify({ deployment: { resources } }),
  });
  assert.ok(state.kind === "clusters");
  return state.clusters;
}

// test/integration/engine/support/every-command.ts runs the commands themselves on a rebuilt cluster.
describe("storedUidOf", () => {
  for (const [title, uids, flag, expected] of [
    ["a stack with one cluster", ["old"], "stack", "old"],
    ["a new stack", [], "stack", undefined],
    ["a stack with several clusters", ["old", "live"], "stack", undefined],
    ["a cluster that --talosconfig selects", ["old"], "talosconfig", undefined],
    ["a cluster that --context selects", ["old"], "context", undefined],
  ] as const)
    it(`is ${expected} for ${title}`, () => {
      const texts = new Map([[flag, "prod"]]);
      assert.equal(storedUidOf({ ...source, clusters: storedClusters(uids) }, { texts }), expected);
    });
});

describe("refuseOtherCluster", () => {
  for (const [title, storedUid, allow, expected] of [
    ["refuses a rebuilt cluster", "old", [], ["CLUSTER_CHANGED"]],
    ["accepts the stored cluster", "live", [], []],
    ["accepts a rebuild that is allowed", "old", ["cluster-changed"], []],
    ["accepts any cluster if none is stored", undefined, [], []],
  ] as const)
    it(title, () => {
      const identity = { storedUid, liveUid: "live", request: { allow: allowing(...allow) } };
      const planned = refuseOtherCluster(makePlan(buildSnapshot(), buildRequest()), identity);
      const codes = planned.kind === "refused" ? planned.refusals.map(({ code }) => code) : [];
      assert.deepEqual(codes, expected);
    });
});

describe("expectedUids", () => {
  const clusters = [{ inputs: {}, outputs: { clusterUid: "old" } }] as unknown as StoredCluster[];
  for (const [entry, expected] of [
    ["cluster-changed", ["old"]],
    ["cluster-changed@1.13.9", []],
    ["cluster-changed@1.13.4", ["old"]],
    ["downgrade", ["old"]],
  ] as const)
    it(`${expected.length === 0 ? "accepts any cluster" : "keeps the stored cluster"} with ${entry}`, () => {
      assert.deepEqual(expectedUids(clusters, [[entry]], ["v1.13.9", undefined]), expected);
    });
});
