import assert from "node:assert/strict";
import type { Request } from "../../../../../../provider/model/request";
import type { BegunHop } from "../../../../../../provider/model/unresolved";
import { makePlan } from "../../../../../../provider/plan/make-plan";
import { hopPolicy, isBrokenVersion } from "../../../../../../provider/run/job/hop/hop-policy";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { buildRequest, allowing } from "../../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../../support/snapshot-builder";
import { jobStateAfter } from "../../job-state";
import { buildHop } from "../owners/hops";

const [first, second] = ["demo-worker-1", "demo-worker-2"];
const healthy = buildSnapshot({ talosVersion: "1.13.4", kubernetesVersion: "1.35.1" });
const before = withNode(healthy, second, { kubernetesReady: false });

const failed = buildHop({ failure: {} });
const begun: BegunHop = { ...failed, to: "1.13.9", isRepair: true, replaces: "1.13.4" };
const earlierFailures = { nodes: [first], regressions: [] };

function runWith(settings: Partial<Request>, hop: BegunHop | undefined): RunState {
  const request = buildRequest({
    talosVersion: "1.13.9",
    kubernetesVersion: "1.35.1",
    ...settings,
  });
  return {
    request,
    before,
    planned: makePlan(before, request),
    ...jobStateAfter(hop),
  } as RunState;
}

describe("hopPolicy", () => {
  // prettier-ignore
  for (const [title, settings, hop, excusedNodes] of [
    ["an upgrade", {}, undefined, undefined],
    ["an upgrade after a stop", {}, { ...failed, failure: undefined }, undefined],
    ["a declared repair", { allow: allowing("repair-from:1.13.4") }, undefined, [second]],
    ["a fixed release", {}, failed, [second]],
    ["a way back", { talosVersion: "1.13.0", allow: allowing("downgrade") }, failed, [second]],
    ["the retry of a repair", {}, { ...begun, earlierFailures }, [first]],
    ["the retry of an earlier release's repair", {}, begun, [second]],
    ["the way back from a repair", { talosVersion: "1.13.0", allow: allowing("downgrade") }, { ...begun, earlierFailures }, [second]],
    ["the end of a repair", { talosVersion: "1.13.4" }, { ...begun, to: "1.13.4", earlierFailures }, undefined],
  ] as const)
    it(`excuses ${excusedNodes?.join() ?? "nothing"} in ${title}`, () => {
      const { excused, requiresHealthyStart } = hopPolicy(runWith(settings, hop));
      assert.deepEqual([excused?.nodes, requiresHealthyStart], [excusedNodes, !excusedNodes]);
    });
});

describe("isBrokenVersion", () => {
  const kubernetes = {
    from: "1.35.0",
    to: "1.35.1",
    replaces: "1.35.0",
    controlPlane: [],
    rollouts: [],
  };
  const run = runWith({ allow: allowing("repair-from:1.13.2") }, { ...begun, kubernetes });
  for (const [version, expected] of [
    ["1.13.2", true],
    ["1.13.4", true],
    ["1.35.0", true],
    ["1.13.0", false],
  ] as const)
    it(`is ${expected} for ${version}`, () => {
      assert.equal(isBrokenVersion(run, version), expected);
    });
});
