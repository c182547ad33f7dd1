import assert from "node:assert/strict";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { upgradeNode } from "../../../../../../provider/run/upgrade/node/upgrade-node";
import { sampleError } from "../../../../../support/sample-error";
import { afterUpgrade, codeOf } from "../../recovery/rollback/after-upgrade";

const kubelet = { from: "1.35.1", to: "1.35.5" };

describe("a turn with both parts, when another worker meets a regression", () => {
  for (const [moment, patches] of [
    ["after its drain", 0],
    ["during its kubelet's restart", 1],
  ] as const)
    it(`begins no further part ${moment}`, async () => {
      const { run: upgraded, sim, settle, count } = await afterUpgrade();
      const meetRegression = (): void => {
        upgraded.regressions.error = sampleError("CHANGED_NODE_REBOOTED");
      };
      const verifyDrain: RunState["analysis"]["verifyDrain"] = () => {
        if (patches === 0) meetRegression();
        return Promise.resolve(true);
      };
      sim.listeners.add(() => {
        if (count("apply-configuration") > 0) meetRegression();
      });
      const run: RunState = { ...upgraded, analysis: { ...upgraded.analysis, verifyDrain } };
      const change = run.planned.plan.changes.find((each) => each.kind === "upgrade-worker");
      assert.ok(change?.kind === "upgrade-worker");
      const code = await settle(codeOf(upgradeNode(run, { ...change, kubelet })));
      assert.deepEqual(
        [code, count("apply-configuration"), count("lifecycle-upgrade"), count("uncordon")],
        ["CHANGED_NODE_REBOOTED", patches, 0, 1],
      );
    });
});
