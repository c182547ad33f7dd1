import assert from "node:assert/strict";
import { render } from "../../../../../provider/errors/render";
import type { Request } from "../../../../../provider/model/request";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { assertLike } from "../../../../support/assert-like";
import { buildRequest, allowing } from "../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../support/snapshot-builder";

const versions = { talosVersion: "1.11.2", kubernetesVersion: "1.33.2" };
const cluster = buildSnapshot(versions);

function plan(workers: readonly string[], request: Partial<Request> = {}) {
  let snapshot = cluster;
  for (const [index, talosVersion] of workers.entries())
    snapshot = withNode(snapshot, `demo-worker-${index + 1}`, { talosVersion });
  return makePlan(snapshot, buildRequest({ ...versions, ...request }));
}

describe("downgrade-from in allow", () => {
  // prettier-ignore
  const rows: readonly (readonly [string, workers: string[], from: string[], isAllowed: boolean, Partial<Request>?])[] = [
    ["the named version", ["1.11.5"], ["1.11.5"], true],
    ["a newer patch", ["1.11.6"], ["1.11.5"], false],
    ["an older patch", ["1.11.4"], ["1.11.5"], false],
    ["another patch of the named minor", ["1.12.1"], ["1.12.4"], false],
    ["another patch of the requested minor", ["1.11.4"], ["1.12.4"], false],
    ["a second node on another version", ["1.11.5", "1.11.6"], ["1.11.5"], false],
    ["two named versions", ["1.11.5", "1.11.6"], ["1.11.5", "1.11.6"], true],
    ["an unselected node on another version", ["1.11.5", "1.11.6"], ["1.11.5"], true, { nodes: ["demo-worker-1"] }],
    ["two minors", ["1.13.4"], ["1.13.4"], true],
    ["two minors, half done", ["1.13.4", "1.12.4"], ["1.13.4"], true],
    ["Kubernetes as well", ["1.11.5"], ["1.11.5"], false, { kubernetesVersion: "1.33.1" }],
    ["Kubernetes alone", [], ["1.33.2"], false, { kubernetesVersion: "1.33.1" }],
    ["any version next to the plain hazard", ["1.11.6"], ["1.11.5"], true, { allow: allowing("downgrade") }],
  ];
  for (const [title, workers, downgradeFrom, isAllowed, request] of rows)
    it(`${isAllowed ? "permits" : "refuses"} ${title}`, () => {
      const named = allowing(...downgradeFrom.map((version) => `downgrade-from:${version}`));
      const planned = plan(workers, { ...request, allow: [...(request?.allow ?? []), ...named] });
      assert.equal(planned.kind, isAllowed ? "plan" : "refused");
      if (planned.kind === "plan") assert.deepEqual(planned.plan.hazards, ["downgrade"]);
      else assert.equal(planned.refusals[0]?.hazard, "downgrade");
    });
});

describe("the refusal for a worker that is ahead", () => {
  it("names it, and offers an override, then an upgrade, then a downgrade of Talos", () => {
    const planned = plan(["1.11.5"]);
    assert.ok(planned.kind === "refused");
    assertLike(
      planned.refusals[0]?.message,
      "… demo-worker-1 … 'overrides[0].talosVersion' 1.11.5 … set talosVersion 1.11.5 … downgrade-from:1.11.5 …",
    );
  });

  for (const [name, isWorker] of [
    ["demo-worker-1", true],
    ["demo-control-plane-1", false],
  ] as const)
    it(`${isWorker ? "offers" : "does not offer"} to change only the kubelet of ${name}`, () => {
      const snapshot = withNode(cluster, name, { kubeletVersion: "1.34.0", address: "10.9.9.9" });
      const planned = makePlan(snapshot, buildRequest(versions));
      assert.ok(planned.kind === "refused");
      const text = render(planned.refusals[0]?.message ?? "");
      assertLike(text, `… ${name} … set kubernetesVersion 1.34.0 …`);
      assert.equal(
        /upgradeType os.* -n 10\.9\.9\.9.* kubernetesVersion 1\.34/.test(text),
        isWorker,
      );
    });
});
