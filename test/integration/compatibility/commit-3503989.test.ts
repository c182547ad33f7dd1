import assert from "node:assert/strict";
import { isActive, isPodReady } from "../../../simulator/cluster/kubernetes/read-objects";
import { readImages } from "../../simulation/bad-changes/promises/images";
import { cordonedNodes } from "../../simulation/node-objects";
import { type ScenarioName, versions } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

async function restoreHop(scenario: ScenarioName) {
  const run = await restoreRun("3503989", scenario);
  const { sim } = run;
  const componentsNotOn = (wanted: string): string[] =>
    [...readImages(sim)]
      .filter(([, { name }]) => name.startsWith("kube") && name !== "kube-flannel")
      .filter(([, { version }]) => version !== wanted)
      .map(([key]) => key);
  const assertAsLeft = (): void =>
    assert.deepEqual(componentsNotOn(versions.kubernetesVersion), run.stored.upgraded);
  const assertHealthyOn = (version: string): void => {
    assert.deepEqual([componentsNotOn(version), cordonedNodes(sim)], [[], []]);
    assert.ok(sim.kubernetes.list("Pod").filter(isActive).every(isPodReady));
  };
  // Otherwise the fixture would describe another cluster.
  assertAsLeft();
  return { ...run, assertAsLeft, assertHealthyOn };
}

/** Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed. */
describe("a Kubernetes hop that was begun by the package of commit 3503989", () => {
  for (const [scenario, version] of [
    ["half-a-minor", "1.36.3"],
    ["half-a-control-plane", "1.35.5"],
    ["first-kubelet", "1.35.5"],
  ] as const)
    it(`${scenario}: is finished by the next job`, async () => {
      const { nextJob, assertHealthyOn } = await restoreHop(scenario);
      assert.deepEqual([await nextJob(), await nextJob()], ["done", "same"]);
      assertHealthyOn(version);
    });

  for (const scenario of ["failed-scheduler", "failed-proxy", "failed-kubelet"] as const) {
    it(`${scenario}: spreads no further, and is replaced by a fixed release`, async () => {
      const { nextJob, assertAsLeft, assertHealthyOn } = await restoreHop(scenario);
      assert.doesNotMatch(String(await nextJob()), /^(?:done|same|RUN_BROKE)$/);
      assertAsLeft();
      assert.equal(await nextJob({ kubernetesVersion: "1.35.6" }), "done");
      assertHealthyOn("1.35.6");
    });

    it(`${scenario}: is undone by requesting the previous version`, async () => {
      const { nextJob, assertHealthyOn } = await restoreHop(scenario);
      assert.deepEqual([await nextJob(versions), await nextJob(versions)], ["done", "same"]);
      assertHealthyOn(versions.kubernetesVersion);
    });
  }
});
