import assert from "node:assert/strict";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type { RunState, Step } from "../../../../../provider/run/job/run-state";
import { steps } from "../../../../../provider/run/upgrade/steps";
import { exportsOf } from "../../../../support/exports-of";
import { simulate } from "../../../../simulation/simulate";

describe("steps", () => {
  const all: readonly Step[] = [...steps.first, ...steps.eachHop, ...steps.last];

  it("are in the documented order", () => {
    const names = (list: readonly Step[]) => list.map(({ name }) => name);
    assert.deepEqual(names(steps.first), [
      "check-health",
      "ask-own-checks",
      "check-drains",
      "pull-unchecked-images",
      "record-versions",
      "back-up-etcd",
      "prepare-reboots",
      "begin-hooks",
      "restore-cordons",
      "remove-taints",
      "restore-autoscaler-annotations",
      "apply-manifests",
      "await-belongings",
      "lift-fallbacks",
    ]);
    assert.deepEqual(names(steps.eachHop), [
      "upgrade-kubernetes",
      "verify-control-plane",
      "upgrade-kubelets",
      "verify-kubernetes",
      "prepare-installer-images",
      "pull-installer-images",
      "upgrade-control-plane-nodes",
      "upgrade-workers",
      "verify-talos",
      "update-profile-after-hop",
    ]);
    assert.deepEqual(names(steps.last), ["verify-cluster", "update-profile", "check-talosctl"]);
  });

  it("include every step in the directory exactly once", () => {
    const exported = exportsOf("provider/run/upgrade/steps");
    const written = exported.filter((value) => value instanceof Object && "isDue" in value);
    assert.deepEqual(new Set<unknown>(all), new Set(written));
    assert.equal(all.length, written.length);
  });

  it("change the cluster only after the backup", () => {
    const backup = all.findIndex(({ name }) => name === "back-up-etcd");
    const early = all.filter(({ changesCluster }, index) => changesCluster && index < backup);
    assert.deepEqual(early, []);
  });

  it("require a readable cluster before the backup, and this run's backup after it", async () => {
    const run = await simulate().start().begin();
    const unreachable = {
      name: "demo-worker-9",
      address: "",
      role: undefined,
      reason: "no response",
    };
    const broken = { ...run, snapshot: { ...run.snapshot, unreadable: [unreachable] } };
    const codeOf = (step: Step, of: RunState): string => {
      try {
        step.precondition?.(of);
        return "";
      } catch (error) {
        return error instanceof UpgradeError ? error.code : String(error);
      }
    };
    const wanted = (step: Step) => [step.name, codeOf(step, broken), codeOf(step, run)];
    assert.deepEqual(steps.first.map(wanted), [
      ["check-health", "NODE_UNREADABLE", ""],
      ["ask-own-checks", "", ""],
      ["check-drains", "", ""],
      ["pull-unchecked-images", "", ""],
      ["record-versions", "", ""],
      ["back-up-etcd", "NODE_UNREADABLE", ""],
      ["prepare-reboots", "BACKUP_MISSING", "BACKUP_MISSING"],
      ["begin-hooks", "BACKUP_MISSING", "BACKUP_MISSING"],
      ["restore-cordons", "BACKUP_MISSING", "BACKUP_MISSING"],
      ["remove-taints", "BACKUP_MISSING", "BACKUP_MISSING"],
      ["restore-autoscaler-annotations", "BACKUP_MISSING", "BACKUP_MISSING"],
      ["apply-manifests", "", ""],
      ["await-belongings", "", ""],
      ["lift-fallbacks", "BACKUP_MISSING", "BACKUP_MISSING"],
    ]);
    for (const step of steps.eachHop) assert.equal(codeOf(step, run), "BACKUP_MISSING", step.name);
    run.progress.backup = { path: "/srv/a.snapshot", size: 1, sha256: "00", etcdRevision: 1 };
    for (const step of [...steps.first.slice(5), ...steps.eachHop])
      assert.equal(codeOf(step, run), "", step.name);
  });
});
