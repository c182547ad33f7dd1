import assert from "node:assert/strict";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

describe("a plan for both versions, with a staged configuration", () => {
  const running = buildSnapshot({ talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
  const staged = { fields: ["machine.env"], digest: "0123abcd", images: {}, settings: [] };
  const snapshot = withNode(running, "demo-worker-1", { staged });
  for (const [title, repairFrom, isKubernetesBroken, first] of [
    ["an upgrade", [], false, "talos"],
    ["a repair of Talos", ["1.13.0"], false, "talos"],
    ["a repair of Kubernetes", ["1.35.1"], false, "kubernetes"],
    ["the retry of a failed Kubernetes hop", [], true, "kubernetes"],
  ] as const)
    it(`starts with ${first} in ${title}`, () => {
      const request = buildRequest({
        talosVersion: "1.13.4",
        kubernetesVersion: "1.35.5",
        allow: allowing(...repairFrom.map((version) => `repair-from:${version}`)),
      });
      assert.equal(makePlan(snapshot, request, { isKubernetesBroken }).plan.hops[0]?.kind, first);
    });
});
