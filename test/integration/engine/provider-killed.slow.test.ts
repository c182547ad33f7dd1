import assert from "node:assert/strict";
import { describeEvaluation, type Evaluation } from "./support/evaluate";
import { killAtStep } from "./support/interrupt";
import { describeScenario, type Scenario } from "./support/pending-upgrade";
import { requireProcesses } from "./support/traces";
import { atMost } from "../wire/wait-until";

const lifecycle: Scenario = { api: "lifecycle", controlPlanes: 1, workers: 1, upgradeType: "os" };
const legacy: Scenario = { ...lifecycle, api: "legacy" };
const kubernetes: Scenario = { ...lifecycle, upgradeType: "k8s" };
const quorum: Scenario = { ...lifecycle, controlPlanes: 3, workers: 0 };

/** A sample. `npm run test:interrupt` kills at every step, and in memory at every event. */
const kills: readonly (readonly [Scenario, string])[] = [
  [lifecycle, "etcd-snapshot"],
  [lifecycle, "lifecycle-upgrade demo-worker-1"],
  [legacy, "upgrade demo-control-plane-1"],
  [quorum, "evict demo-control-plane-1"],
  [kubernetes, "apply-configuration demo-control-plane-1 kube-controller-manager"],
];

/** Scenarios run in parallel, because they mostly wait. */
const limit = atMost(5);

describe("engine: the provider is killed", function () {
  let evaluations: readonly Promise<Evaluation>[];

  before(function () {
    requireProcesses(this);
    evaluations = kills.map(([scenario, step]) => limit(() => killAtStep(scenario, step)));
    // Each test awaits its own result.
    void Promise.allSettled(evaluations);
  });

  for (const [index, [scenario, step]] of kills.entries()) {
    it(`at ${step} (${describeScenario(scenario)}), and the next up resumes`, async () => {
      const evaluation = await evaluations[index];
      assert.ok(evaluation !== undefined);
      assert.deepEqual(evaluation.problems, [], describeEvaluation(step, evaluation));
    });
  }
});
