import assert from "node:assert/strict";
import type { PodOwners } from "../../../../provider/disruption/pod-owners";
import { findRunningWork } from "../../../../provider/disruption/running-work";
import type { Request } from "../../../../provider/model/request";
import { buildRequest } from "../../../support/request-builder";
import { buildPodFacts } from "../run/pods";
import type { PodFacts } from "../../../../provider/workloads/pod";
import { inCrashLoop } from "../../../support/pods";

describe("findRunningWork", () => {
  const request = buildRequest();
  const ownedBy = (kind: string): Partial<PodFacts> => ({ controller: { kind, name: "a" } });
  const step = buildPodFacts({ ...ownedBy("Step"), runsToCompletion: true });
  const owners: PodOwners = { top: "Pipeline default/b", isIdle: false, eviction: undefined };
  const interrupt = (...names: string[]) => ({ drain: { ...request.drain, interrupt: names } });
  const selector = { matchLabels: step.labels };

  // prettier-ignore
  const cases: readonly (readonly [string, PodFacts, PodOwners | undefined, Partial<Request>, string])[] = [
    ["a pod of any owner", step, owners, {}, "awaited Pipeline default/b"],
    ["a pod whose owner cannot be read", step, undefined, {}, "awaited Step default/a"],
    ["a bare pod", { ...step, controller: undefined }, undefined, {}, "awaited Pod default/web-1"],
    ["a pod that is restarted", buildPodFacts(), undefined, {}, ""],
    ["a finished pod", { ...step, phase: "Succeeded" }, owners, {}, ""],
    ["a terminating pod", { ...step, terminating: true }, owners, {}, ""],
    ["a long-lived pod", { ...step, ...ownedBy("InstanceManager") }, undefined, {}, ""],
    ["a pod that its rule calls idle", { ...step, ...ownedBy("AutoscalingListener") }, undefined, {}, ""],
    ["a pod of an idle owner", step, { ...owners, isIdle: true }, {}, ""],
    ["a crash-looping pod", { ...step, ...inCrashLoop }, owners, {}, "stalled Pipeline default/b"],
    ["brokenPods", step, owners, { brokenPods: selector }, "stalled Pipeline default/b"],
    ["drain.leave", step, owners, { unevictedPods: selector }, "skipped Pipeline default/b"],
    ["drain.interrupt with its top owner", step, owners, interrupt("Pipeline default/b"), "skipped Pipeline default/b"],
    ["drain.interrupt with its controller", step, owners, interrupt("Step default/a"), "skipped Pipeline default/b"],
    ["drain.interrupt with another owner", step, owners, interrupt("Pipeline default/a"), "awaited Pipeline default/b"],
  ];
  for (const [title, pod, known, settings, expected] of cases)
    it(`${title}: ${expected || "none"}`, () => {
      const work = findRunningWork(
        [pod],
        { ...request, ...settings },
        known && new Map([[pod.uid, known]]),
      );
      assert.equal(work.map(({ state, owner }) => `${state} ${owner}`).join(), expected);
    });
});
