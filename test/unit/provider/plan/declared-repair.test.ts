import assert from "node:assert/strict";
import { render } from "../../../../provider/errors/render";
import type { BegunHop, Unresolved } from "../../../../provider/model/unresolved";
import { withRepairAdvice } from "../../../../provider/plan/declared-repair";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest, allowing } from "../../../support/request-builder";
import { buildSnapshot } from "../../../support/snapshot-builder";

const snapshot = buildSnapshot({ talosVersion: "1.13.4", kubernetesVersion: "1.35.1" });

function begun(to: string): BegunHop {
  return {
    kind: "talos",
    to,
    isUpgrade: true,
    isRepair: false,
    goal: {},
    tolerated: [],
    nodes: [],
  };
}

describe("withRepairAdvice", () => {
  // prettier-ignore
  for (const [title, facts, expected] of [
    ["an upgrade of Talos", {}, ["1.13.4"]],
    ["an upgrade of both", { kubernetesVersion: "1.35.4" }, ["1.13.4", "1.35.1"]],
    ["a repair", { allow: allowing("repair-from:1.13.4") }, []],
    ["a hop that an earlier run has begun", { hop: begun("1.13.9") }, []],
    ["that hop, if the failure is older", { hop: begun("1.13.9"), isOlderFailure: true }, ["1.13.4"]],
    ["a hop that follows an unfinished one", { hop: begun("1.13.4") }, ["1.13.4"]],
  ] as const)
    it(`offers ${JSON.stringify(expected)} for ${title}`, () => {
      const { hop, isOlderFailure, ...settings } = { hop: undefined, isOlderFailure: false, ...facts };
      const request = buildRequest({ talosVersion: "1.13.9", kubernetesVersion: "1.35.1", ...settings });
      const { plan } = makePlan(snapshot, request);
      const unresolved = { hopAtStart: hop } as Unresolved;
      const advice = withRepairAdvice("", { plan, request, snapshot, unresolved }, { isOlderFailure });
      const offered = [...render(advice).matchAll(/repair-from:([\d.]+)/g)].map(([, version]) => version);
      assert.deepEqual([...new Set(offered)].toSorted(), expected);
    });
});
