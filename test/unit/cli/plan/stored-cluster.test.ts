import assert from "node:assert/strict";
import { refuseOtherCluster, storedUidOf } from "../../../../cli/plan/stored-cluster";
import { makePlan } from "../../../../provider/plan/make-plan";
import { readStackState } from "../../../../provider/gate/stack-state";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

const source = { name: "prod", path: "/Pulumi.yaml", text: "", isSelected: false };

describe("a command's plan for a stack", () => {
  for (const [title, uids, flag, allow, isRefused] of [
    ["a rebuilt cluster", ["old"], "stack", [], true],
    ["the stored cluster", ["live"], "stack", [], false],
    ["an accepted rebuild", ["old"], "stack", ["cluster-changed"], false],
    ["a new stack", [], "stack", [], false],
    ["several clusters", ["old", "live"], "stack", [], false],
    ["a cluster that a flag selects", ["old"], "talosconfig", [], false],
  ] as const)
    it(`${isRefused ? "refuses" : "accepts"} ${title}`, () => {
      const type = "pulumi-nodejs:dynamic/talos:Talos";
      const resources = uids.map((clusterUid) => ({
        type,
        urn: clusterUid,
        outputs: { clusterUid },
      }));
      const text = JSON.stringify({ deployment: { resources } });
      const state = readStackState({ kind: "state", text });
      assert.ok(state.kind === "clusters");
      const request = buildRequest();
      const texts = new Map([[flag, "prod"]]);
      const storedUid = storedUidOf({ ...source, clusters: state.clusters }, { texts });
      const planned = refuseOtherCluster(makePlan(buildSnapshot(), request), {
        storedUid,
        liveUid: "live",
        allow,
      });
      const codes = planned.kind === "refused" ? planned.refusals.map(({ code }) => code) : [];
      assert.deepEqual(codes, isRefused ? ["CLUSTER_CHANGED"] : []);
    });
});
