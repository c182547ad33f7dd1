import assert from "node:assert/strict";
import {
  newProgress,
  jobCache,
  requireBackup,
  requireControlPlaneNode,
  requireReadableCluster,
} from "../../../../../provider/run/job/run-state";
import { withNode } from "../../../../support/snapshot-builder";
import { simulate } from "../../../../simulation/simulate";

describe("newProgress", () => {
  it("shares nothing with the progress of another run", () => {
    const first = newProgress();
    first.notes.add("moved");
    first.nodes.startUpgrade("cp-1");
    const second = newProgress();
    assert.deepEqual(second.notes.all, []);
    assert.equal(second.nodes.inFlight.size, 0);
    assert.equal(second.backup, undefined);
  });
});

describe("jobCache", () => {
  it("shares state between the copies of a run, and not between runs or declarations", () => {
    const [first, second] = [jobCache((): string[] => []), jobCache((): string[] => [])];
    const run = { progress: newProgress() };
    first(run).push("seen");
    assert.deepEqual(first({ ...run }), ["seen"]);
    assert.deepEqual(first({ progress: newProgress() }), []);
    assert.deepEqual(second(run), []);
  });
});

describe("preconditions", () => {
  it("requireBackup throws until this run has a backup", async () => {
    const run = await simulate().start().begin();
    assert.throws(() => {
      requireBackup(run);
    }, /Code: BACKUP_MISSING$/);
    run.progress.backup = { path: "/srv/a", size: 1, sha256: "00", etcdRevision: 1 };
    requireBackup(run);
  });

  it("requireReadableCluster throws for an unreadable node", async () => {
    const run = await simulate().start().begin();
    requireReadableCluster(run);
    const unreadable = [{ name: "w-9", address: "10.5.0.9", role: undefined, reason: "no route" }];
    run.snapshot = { ...run.snapshot, unreadable };
    assert.throws(() => {
      requireReadableCluster(run);
    }, /w-9[^]*Code: NODE_UNREADABLE$/);
  });
});

describe("requireControlPlaneNode", () => {
  it("skips unhealthy nodes", async () => {
    const run = await simulate().start().begin();
    const rebooting = withNode(run.snapshot, "demo-control-plane-1", { stage: "rebooting" });
    run.snapshot = withNode(rebooting, "demo-control-plane-2", { kubernetesReady: false });
    assert.equal(requireControlPlaneNode(run).name, "demo-control-plane-3");
  });

  it("throws if there are only workers", async () => {
    const run = await simulate().start().begin();
    const nodes = run.snapshot.nodes.filter(({ role }) => role === "worker");
    run.snapshot = { ...run.snapshot, nodes };
    assert.throws(() => requireControlPlaneNode(run), /Code: NO_HEALTHY_CONTROL_PLANE$/);
  });
});
