import assert from "node:assert/strict";
import { baseOfEvidence, isBackupFile } from "../../../provider/backup/file-names";
import { detachedPods } from "../../../simulator/invariants/replacements";
import { cordonedNodes, nodeAnnotations } from "../../simulation/node-objects";
import { versions, worker } from "./interrupted-runs";
import { restoreRun, type Stored } from "./restore-run";
import { fileOf } from "./stored-stack";

/**
 * Written by that package in the scenarios of interrupted-runs.ts. Only the talosconfig and the directory were changed.
 * The expected results are that package's own.
 */
describe("data stored by the package of commit be6a3cf", () => {
  it("finishes a pending installation with one reboot, and keeps the previous system", async () => {
    const { nextJob, changes, slots } = await restoreRun("be6a3cf", "installation");
    assert.deepEqual([await nextJob(), await nextJob()], ["done", "same"]);
    assert.deepEqual(changes(), ["installed", "down"]);
    assert.deepEqual(slots(), ["1.13.4", "1.13.0"]);
  });

  it("finishes an open rollback without repeating it, and refuses that version after one more try", async () => {
    const { sim, nextJob, changes, slots } = await restoreRun("be6a3cf", "open-rollback");
    assert.equal(await nextJob(), "ROLLED_BACK");
    assert.deepEqual(changes(), ["down"]);
    assert.deepEqual([await nextJob(), await nextJob()], ["ROLLED_BACK", "NODE_FELL_BACK_BEFORE"]);
    assert.deepEqual([slots()[0], cordonedNodes(sim)], ["1.13.0", []]);
  });

  it("keeps refusing a version that was rolled back, and sends that failure once", async () => {
    const { nextJob, changes, messages } = await restoreRun("be6a3cf", "rolled-back");
    const refused = "NODE_FELL_BACK_BEFORE";
    assert.deepEqual([await nextJob(), await nextJob()], [refused, refused]);
    assert.deepEqual([changes(), messages.length], [[], 1]);
  });

  it("clears a detached pod, the load balancer label and the cordon of a killed drain", async () => {
    const { sim, stored, nextJob, changes } = await restoreRun("be6a3cf", "drain");
    const label = "node.kubernetes.io/exclude-from-external-load-balancers";
    const labelOf = () => sim.kubernetes.get("Node", undefined, worker)?.metadata.labels?.[label];
    assert.deepEqual([stored.pods.length, labelOf()], [1, "pulumi-talos-upgrade"]);
    assert.deepEqual([await nextJob(versions), await nextJob(versions)], ["done", "same"]);
    assert.deepEqual([detachedPods(sim), cordonedNodes(sim), changes()], [[], [], []]);
    assert.deepEqual([labelOf(), nodeAnnotations(sim, worker)], [undefined, {}]);
  });

  it("counts a node's stored logs as part of their backup", () => {
    const [name = ""] = (JSON.parse(fileOf("commit-be6a3cf/rolled-back")) as Stored).evidence;
    assert.ok(isBackupFile(name));
    assert.equal(baseOfEvidence(name), "demo-7405-20260101T000002Z");
  });
});
