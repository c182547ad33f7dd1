import assert from "node:assert/strict";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../support/snapshot-builder";

const nameOf = (short: string): string =>
  short.replace("c", "demo-control-plane-").replace(/^w/, "demo-worker-");
const labelled = withNode(buildSnapshot({ talosVersion: "1.13.4" }), "demo-worker-1", {
  labels: { canary: "yes" },
});
const halfDone = withNode(labelled, "demo-worker-2", { talosVersion: "1.13.0" });

describe("the order of a rollback", () => {
  for (const [name, suspect, settings, snapshot, expected] of [
    ["is that of an upgrade without a suspect", "", {}, labelled, "c1 c2 c3 w1 w2"],
    ["starts with a suspect control-plane node", "c3", {}, labelled, "c3 c1 c2 w1 w2"],
    ["starts with a suspect worker", "w2", {}, labelled, "w2 w1 c1 c2 c3"],
    ["stays when the suspect is done", "w2", {}, halfDone, "w1 c1 c2 c3"],
    [
      "keeps the groups of workers",
      "w2",
      { workerGroups: ["canary=yes"] },
      labelled,
      "w1 w2 c1 c2 c3",
    ],
    ["does not apply to an upgrade", "w2", { talosVersion: "1.13.9" }, labelled, "c1 c2 c3 w1 w2"],
  ] as const)
    it(name, () => {
      const request = buildRequest({
        talosVersion: "1.13.0",
        kubernetesVersion: "1.34.1",
        allow: allowing("downgrade"),
        ...settings,
      });
      const { plan } = makePlan(snapshot, request, { suspects: [nameOf(suspect)] });
      const order = plan.changes.flatMap((change) => ("image" in change ? change.node : []));
      assert.deepEqual(order, expected.split(" ").map(nameOf));
    });
});
