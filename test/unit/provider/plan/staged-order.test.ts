import assert from "node:assert/strict";
import type { BegunHop } from "../../../../provider/model/unresolved";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

describe("a plan for both versions, with a staged configuration", () => {
  const running = buildSnapshot({ talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
  const staged = { fields: ["machine.env"], digest: "0123abcd", images: {}, settings: [] };
  const snapshot = withNode(running, "demo-worker-1", { staged });
  const halfDone = withNode(snapshot, "demo-worker-2", { kubeletVersion: "1.35.5" });
  const withNewNode = withNode(halfDone, "demo-worker-2", { talosVersion: "1.13.4" });
  const begun: BegunHop = {
    kind: "kubernetes",
    to: "1.35.5",
    goal: { kubernetes: "1.35.5" },
    isUpgrade: true,
    isRepair: false,
    tolerated: [],
    nodes: [],
  };
  for (const [title, cluster, rebootIfStaged, lastHop, expected] of [
    ["by default", snapshot, undefined, undefined, "kubernetes talos"],
    ["with rebootIfStaged", snapshot, true, undefined, "talos kubernetes"],
    ["once a kubelet has changed", halfDone, true, begun, "kubernetes talos"],
    ["even if the record of that is lost", halfDone, true, undefined, "kubernetes talos"],
    ["even if a node has got the new Talos", withNewNode, undefined, begun, "kubernetes talos"],
  ] as const)
    it(`has the order ${expected} ${title}`, () => {
      const versions = { talosVersion: "1.13.4", kubernetesVersion: "1.35.5" } as const;
      const request = buildRequest({ ...versions, rebootIfStaged });
      const { hops } = makePlan(cluster, request, { lastHop }).plan;
      assert.equal(hops.map(({ kind }) => kind).join(" "), expected);
    });
});
