import assert from "node:assert/strict";
import { recordChange } from "../../../../../../provider/run/job/hop/begun-hop";
import { deadlineMsOf } from "../../../../../../provider/run/analysis/signals/pod-faults";
import { pendingKubelets } from "../../../../../../provider/run/job/progress";
import { simulate } from "../../../../../simulation/simulate";
import { buildPodFacts } from "../../pods";

describe("the deadline of a pod that is no longer ready under a new kubelet", () => {
  for (const [title, facts, rollbackOnFailure, seconds] of [
    ["an application", {}, true, 45],
    ["an application with a slow probe", { probeFailureMs: 90_000 }, true, 105],
    ["an application, without rollbackOnFailure", {}, false, 120],
    ["a static pod", { isMirror: true }, true, 120],
    ["a static pod with a slow probe", { isMirror: true, probeFailureMs: 180_000 }, true, 195],
  ] as const)
    it(`is ${seconds} s for ${title}`, async () => {
      const request = { rollbackOnFailure };
      const run = await simulate({ request }).start().begin();
      const [change = assert.fail()] = pendingKubelets(run);
      recordChange(run, change);
      const pod = buildPodFacts({ node: change.node, ready: false, ...facts });
      assert.equal(deadlineMsOf(run, { pod, symptom: "no-longer-ready" }), seconds * 1_000);
    });
});
