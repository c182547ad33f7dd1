import assert from "node:assert/strict";
import { describeJudgement, type Judgement } from "./support/evaluate";
import { killAtStep } from "./support/interrupt";
import { describeScenario, type Scenario } from "./support/scene";
import { requireProcesses } from "./support/traces";
import { atMost } from "../wire/wait-until";

const lifecycle: Scenario = { api: "lifecycle", controlPlanes: 1, workers: 1, upgradeType: "os" };
const legacy: Scenario = { ...lifecycle, api: "legacy" };
const kubernetes: Scenario = { ...lifecycle, upgradeType: "k8s" };
const quorum: Scenario = { ...lifecycle, controlPlanes: 3, workers: 0 };

/** A selection. `npm run test:interrupt` kills at every step, and in memory at every event. */
const kills: readonly (readonly [Scenario, string])[] = [
  [lifecycle, "etcd-snapshot"],
  [lifecycle, "lifecycle-upgrade demo-worker-1"],
  [legacy, "upgrade demo-control-plane-1"],
  [quorum, "evict demo-control-plane-1"],
  [kubernetes, "apply-configuration demo-control-plane-1 kube-scheduler"],
];

/** Scenes run in parallel, because they mostly wait. */
const oneOfFew = atMost(5);

describe("engine: the provider is killed", function () {
  let judgements: readonly Promise<Judgement>[];

  before(function () {
    requireProcesses(this);
    judgements = kills.map(([scenario, step]) => oneOfFew(() => killAtStep(scenario, step)));
    // Each test awaits its own judgement.
    void Promise.allSettled(judgements);
  });

  for (const [index, [scenario, step]] of kills.entries()) {
    it(`at ${step} (${describeScenario(scenario)}), and the next up goes on`, async () => {
      const judgement = await judgements[index];
      assert.ok(judgement !== undefined);
      assert.deepEqual(judgement.complaints, [], describeJudgement(step, judgement));
    });
  }
});
