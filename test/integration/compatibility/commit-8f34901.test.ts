import assert from "node:assert/strict";
import { assertRuns } from "../../simulation/assertions";
import { isProxyPaused, versions } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

/** Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed. */
describe("a run of the package of commit 8f34901", () => {
  for (const [scenario, setting, fixed] of [
    ["rolled-back", "talosVersion", "1.13.9"],
    ["held-kubernetes", "kubernetesVersion", "1.35.6"],
  ] as const)
    it(`${scenario}: still holds its version, with the way back first, until a fixed one is requested`, async () => {
      const { sim, up, nextJob } = await restoreRun("8f34901", scenario);
      const { code, text } = await up();
      assert.equal(code, "NODE_FELL_BACK_BEFORE");
      assert.equal(/config set (\S+ \S+)/.exec(text)?.[1], `${setting} ${versions[setting]}`);
      assert.equal(await nextJob({ [setting]: fixed }), "done");
      assertRuns(sim, { ...versions, [setting]: fixed });
    });

  it("open-regression: is judged before another node changes, and can then be reverted", async () => {
    const { sim, nextJob, changes } = await restoreRun("8f34901", "open-regression");
    assert.equal(await nextJob(), "CHANGE_BREAKS_PODS");
    assert.deepEqual(changes(), []);
    assert.equal(await nextJob(versions), "done");
    assertRuns(sim, versions);
  });

  it("paused-proxy: is resumed and finished by the next job", async () => {
    const { sim, nextJob } = await restoreRun("8f34901", "paused-proxy");
    assert.ok(isProxyPaused(sim));
    assert.deepEqual([await nextJob(), await nextJob()], ["done", "same"]);
    assert.ok(!isProxyPaused(sim));
    assertRuns(sim, { ...versions, kubernetesVersion: "1.35.5" });
  });
});
