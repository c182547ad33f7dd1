import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { assertRuns } from "../../simulation/assertions";
import { versions, worker } from "./interrupted-runs";
import { restoreRun } from "./restore-run";

const upgrade = { talosVersion: "1.13.4", rollbackOnFailure: true };
const ofWorkers = { ...upgrade, nodes: [worker, "demo-worker-2"] };
const entry = "lose-workload:default/shop@1.13.4";

/** Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed. */
describe("a run of the package of commit 59c4bc2", () => {
  it("stopped: is finished by the next job, which reboots no node again", async () => {
    const { sim, nextJob, changes } = await restoreRun("59c4bc2", "stopped");
    assert.equal(await nextJob(upgrade), "done");
    assert.equal(changes().filter((action) => action === "down").length, 4);
    assertRuns(sim, { ...versions, talosVersion: upgrade.talosVersion });
  });

  it("stopped: has its node rolled back if that has failed since", async () => {
    const { sim, nextJob, changes } = await restoreRun("59c4bc2", "stopped");
    injectDefect(sim, { kind: "pod-network-down", talosVersion: "1.13.4" });
    assert.equal(await nextJob(upgrade), "ROLLED_BACK");
    assert.ok(!changes().includes("installed"));
    assertRuns(sim, versions);
  });

  it("stopped-with-entry: goes on with its entry of allow", async () => {
    const { nextJob } = await restoreRun("59c4bc2", "stopped-with-entry");
    assert.equal(await nextJob({ ...ofWorkers, allow: [entry] }), "done");
  });

  it("held-for-workload: is released only by the entry for this version", async () => {
    const { nextJob } = await restoreRun("59c4bc2", "held-for-workload");
    const expired = "lose-workload:default/shop@1.13.0";
    assert.equal(await nextJob({ ...ofWorkers, allow: [expired] }), "NODE_FELL_BACK_BEFORE");
    assert.equal(await nextJob({ ...ofWorkers, allow: [entry] }), "done");
  });
});
