import assert from "node:assert/strict";
import { imageVersion } from "../../../simulator/cluster/compatibility";
import { patchImages } from "../../../simulator/in-process/talosctl/patch";
import { assertRuns } from "../../simulation/assertions";
import { cordonedNodes } from "../../simulation/node-objects";
import { both, type ScenarioName, versions } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

const upgraded = { talosVersion: both.talosVersion, kubernetesVersion: both.kubernetesVersion };
const fixed = { ...both, talosVersion: "1.13.14" };

/** That release changed a node's kubelet after its Talos, so today's package has changed one more at the same point. */
async function restoreUpgrade(scenario: ScenarioName) {
  const run = await restoreRun("ddfc335", scenario);
  const { sim, stored } = run;
  const nodes = [...sim.nodes.values()];
  const expected = (stored.upgraded ?? []).filter((each) => each.startsWith("kubelet "));
  const ahead = () =>
    nodes.filter(({ kubelet }) => imageVersion(kubelet.image) === both.kubernetesVersion);
  const kubelet = { image: `ghcr.io/siderolabs/kubelet:v${versions.kubernetesVersion}` };
  await run.wait(300_000);
  for (const node of ahead().filter(({ name }) => !expected.includes(`kubelet ${name}`)))
    patchImages(sim, node, JSON.stringify({ machine: { kubelet } }));
  await run.wait(300_000);
  // Otherwise the fixture would describe another cluster.
  assert.deepEqual(
    ahead().map(({ name }) => `kubelet ${name}`),
    expected,
  );
  for (const [node, ids] of Object.entries(stored.bootIds))
    assert.equal(run.bootIds[node]?.length, ids.length, node);
  const boots = () =>
    nodes.map(
      ({ name }) => sim.log.filter(({ action, node }) => action === "down" && node === name).length,
    );
  return { ...run, boots };
}

/** Written by 0.11.0 in the scenarios of interrupted-runs.ts. Only the talosconfig was changed. */
describe("an upgrade of both versions that was begun by the package of commit ddfc335", () => {
  for (const [scenario, title] of [
    ["both-stopped", "was stopped"],
    ["both-killed", "was killed between a node's Talos and its kubelet"],
  ] as const)
    it(`is finished with one reboot of each node if it ${title}`, async () => {
      const { sim, nextJob, boots } = await restoreUpgrade(scenario);
      assert.deepEqual([await nextJob(), await nextJob()], ["done", "same"]);
      assert.deepEqual([boots(), cordonedNodes(sim)], [[1, 1, 1, 1, 1], []]);
      assertRuns(sim, upgraded);
    });

  it("stays held, and goes on with a fixed release", async () => {
    const { sim, nextJob, changes } = await restoreUpgrade("both-held");
    assert.deepEqual([await nextJob(), changes()], ["NODE_FELL_BACK_BEFORE", []]);
    assert.equal(await nextJob(fixed), "done");
    assertRuns(sim, { ...upgraded, talosVersion: fixed.talosVersion });
  });

  it("has its rollback finished without a second one, and goes on with a fixed release", async () => {
    const { sim, nextJob, changes } = await restoreUpgrade("both-open-rollback");
    assert.deepEqual([await nextJob(), await nextJob()], ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual([changes().filter((each) => each !== "down"), cordonedNodes(sim)], [[], []]);
    assert.equal(await nextJob(fixed), "done");
    assertRuns(sim, { ...upgraded, talosVersion: fixed.talosVersion });
  });
});
