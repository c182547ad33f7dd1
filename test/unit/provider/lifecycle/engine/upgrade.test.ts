import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { unknownValue } from "../../../../../provider/inputs/unknown-values";
import { PartialFailure } from "../../../../../provider/lifecycle/engine/partial-failure";
import { readStoredState } from "../../../../../provider/lifecycle/engine/stored-state";
import { upgrade } from "../../../../../provider/lifecycle/engine/upgrade";
import type { UpgradeReport } from "../../../../../provider/model/state";
import { createStopping } from "../../../../../provider/run/job/stopping";
import { buildRequest } from "../../../../support/request-builder";
import { buildSnapshot, clusterUid, withNode } from "../../../../support/snapshot-builder";
import { buildRecord, freeLease, noteStep } from "../../state/build-record";
import {
  fakeEnvironment,
  type FakeEnvironment,
  passingClock,
  resultOf,
  seizeLease,
  unreachable,
} from "../support/fake-dependencies";
import { clearDeadLease } from "../../../../../provider/lifecycle/engine/plan-when-idle";
import { sampleError } from "../../../../support/sample-error";

const backup = { path: "/backups/demo.snapshot", size: 10, sha256: "ab", etcdRevision: 7 };
const request = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

let sim: FakeEnvironment;
function useFixture(): void {
  beforeEach(async () => {
    sim = await fakeEnvironment();
  });
  afterEach(() => {
    sim.remove();
  });
}

describe("upgrade", () => {
  useFixture();

  afterEach(() => {
    assert.equal(sim.calls.opened - (sim.openingError ? 1 : 0), sim.calls.closed);
  });

  const start = (settings: object = {}, olds?: object) =>
    upgrade(
      {
        inputs: { ...sim.inputs, ...settings },
        stored: olds && readStoredState(olds as Record<string, unknown>),
        id: undefined,
      },
      sim.dependencies,
    );

  it("adopts a cluster that already matches the request, without a run or talosctl", async () => {
    const { id, outputs } = await start();
    assert.equal(id, clusterUid);
    assert.equal(outputs.talosVersion, "1.12.0");
    assert.deepEqual(outputs.plan, []);
    assert.equal(outputs.lastUpgrade, null);
    assert.deepEqual([sim.calls.ran, sim.calls.talosctl], [0, 0]);
  });

  it("runs the upgrade and returns the live state with the run's record", async () => {
    const { outputs } = await start(request);
    assert.equal(sim.calls.ran, 1);
    assert.deepEqual(sim.published, ["none"]);
    assert.equal(outputs.talosVersion, "1.13.0");
    assert.equal(outputs.schemaVersion, 1);
    assert.deepEqual(outputs.requested, request);
    assert.deepEqual(outputs.lastUpgrade, {
      from: { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" },
      to: request,
      started: "2026-11-23T10:00:00.000Z",
      finished: "2026-11-23T10:01:00.000Z",
      backup,
      backups: [{ ...backup, beforeUpgrade: true }],
      durations: {},
    });
  });

  it("writes the report to the backup directory and outputs, and continues that of a killed run", async () => {
    mkdirSync(join(sim.directory, "backups"));
    const { run } = sim;
    const report = (outputs: Record<string, unknown>) => outputs["report"] as UpgradeReport;
    sim.run = async (upgradeRun) => {
      const { reporter } = upgradeRun.ports;
      noteStep(upgradeRun, "upgrade-workers", backup);
      reporter.emit({ kind: "phase-started", of: "node", name: "demo-worker-1", does: "reboots" });
      reporter.warn("shop/web pauses");
      sim.now += 60_000;
      // Let pending writes finish: a killed process writes nothing afterwards.
      await new Promise((resolve) => setTimeout(resolve, 200));
      throw new Error("killed");
    };
    await assert.rejects(start(request), /killed/);
    const partial = join(
      sim.directory,
      "backups",
      `.upgrade-20261123T100000Z-${clusterUid}.json.0123456789ab.part`,
    );
    writeFileSync(partial, "");
    sim.run = run;
    const { outputs } = await start(request);
    const { runs, nodes, tracks, warnings, to } = report(outputs);
    assert.deepEqual(runs, [
      { began: "2026-11-23T10:00:00Z", by: "alice@laptop, stack dev", toolVersion: "0.0.0" },
      {
        began: "2026-11-23T10:01:00Z",
        ended: "2026-11-23T10:01:00Z",
        by: "alice@laptop, stack dev",
        toolVersion: "0.0.0",
      },
    ]);
    assert.deepEqual(to, request);
    assert.deepEqual(tracks[0]?.stretches, [{ does: "reboots", from: "2026-11-23T10:00:00Z" }]);
    assert.deepEqual(warnings.slice(0, 1), ["shop/web pauses"]);
    const worker = nodes.find(({ name }) => name === "demo-worker-1");
    assert.deepEqual(
      [worker?.before.talosVersion, worker?.after?.talosVersion],
      ["1.12.0", "1.13.0"],
    );
    assert.equal(existsSync(partial), false);
    const file = join(sim.directory, "backups", `upgrade-20261123T100000Z-${clusterUid}.json`);
    assert.deepEqual(JSON.parse(readFileSync(file, "utf8")), report(outputs));
    // A run with nothing to do keeps the report.
    assert.deepEqual(report((await start(request, outputs)).outputs), report(outputs));
  });

  const oneNode = (facts: object, base = buildSnapshot()) => withNode(base, "demo-worker-1", facts);
  const newKubernetes = buildSnapshot({ kubernetesVersion: "1.35.1" });
  for (const [wanted, reached, count] of [
    [{ kubernetesVersion: "1.35.1" }, oneNode({ kubeletVersion: "1.35.1" }), "1/9"],
    [{ talosVersion: "1.13.0" }, oneNode({ talosVersion: "1.13.0" }), "1/5"],
    [request, oneNode({ talosVersion: "1.13.0" }, newKubernetes), "10/14"],
  ] as const)
    it(`counts only the previous run's changes as done: ${count}`, async () => {
      mkdirSync(join(sim.directory, "backups"));
      const { run } = sim;
      sim.run = async (upgradeRun) => {
        noteStep(upgradeRun, "upgrade-kubernetes", backup);
        const error = sampleError("DISK_FULL", { values: { directory: "/backups" } });
        return { ...(await resultOf(sim, upgradeRun, reached)), kind: "failed", error };
      };
      await assert.rejects(start(wanted), PartialFailure);
      const overviews: string[] = [];
      const { openProgress } = sim.dependencies;
      Object.assign(sim.dependencies, {
        openProgress: () => ({
          ...openProgress(undefined),
          overview: (text: string) => void overviews.push(text),
        }),
      });
      sim.run = async (upgradeRun) => {
        await upgradeRun.plan(sim.snapshot);
        return run(upgradeRun);
      };
      await start(wanted);
      assert.match(overviews.join(), new RegExp(`^${count} done`));
    });

  it("refuses to upgrade with an ephemeral backup directory, but still adopts a cluster", async () => {
    const inMemory = "1 0 0:1 / / rw - tmpfs tmpfs rw\n";
    Object.assign(sim.dependencies, { readMounts: () => Promise.resolve(inMemory) });
    await assert.rejects(start(request), /backup\.directory[^]*Code: INPUTS_WRONG/);
    assert.deepEqual([sim.calls.ran, sim.published], [0, []]);
    assert.deepEqual((await start()).outputs.plan, []);
  });

  describe("while no maintenance window is open", () => {
    // The clock of these tests stands still on a Monday.
    const maintenanceWindows = [{ days: ["sat"], start: "22:00", end: "05:00" }];

    it("starts nothing and names the next window", async () => {
      await assert.rejects(start({ ...request, maintenanceWindows }), (error: unknown) => {
        assert.ok(error instanceof UpgradeError);
        assert.equal(error.code, "RUN_STOPPED");
        assert.match(error.message, /until sat 22:00 \(UTC\).*before it changed anything/);
        return true;
      });
      assert.deepEqual([sim.calls.ran, sim.published], [0, []]);
    });

    it("still runs the hooks of a killed run, but uploads no schematic", async () => {
      await sim.leases.create(freeLease(buildRecord({ clusterUid, areHooksOpen: true })));
      const hooks = { afterRun: [{ command: ["clear"] }] };
      await start({ ...request, maintenanceWindows, hooks });
      assert.deepEqual([sim.calls.ran, sim.published], [1, []]);
    });

    it("still adopts a cluster on which nothing is pending", async () => {
      const { outputs } = await start({ maintenanceWindows });
      assert.deepEqual(outputs.plan, []);
    });
  });

  for (const [finishInWindow, end, ran] of [
    [true, "10:01", 0],
    [false, "10:01", 1],
    [true, "12:00", 1],
  ] as const)
    it(`${ran ? "starts" : "does not start"} at 10:00 in a window until ${end}, with finishInWindow ${finishInWindow}`, async () => {
      const maintenanceWindows = [{ days: ["mon"], start: "08:00", end }];
      const upgraded = start({ ...request, maintenanceWindows, finishInWindow });
      await (ran ? upgraded : assert.rejects(upgraded, { code: "RUN_STOPPED" }));
      assert.equal(sim.calls.ran, ran);
    });

  it("fails to list needed backups if an earlier record is unreadable", async () => {
    const { journals, run: plain } = sim;
    let reads = 0;
    // The read before the Lease is acquired does not count.
    journals.read = () =>
      reads++ === 0 ? Promise.resolve(undefined) : Promise.reject(new Error("503"));
    sim.run = async (run) => {
      await assert.rejects(run.neededBackups(), /the ConfigMap .* could not be read: 503$/);
      return plain(run);
    };
    await start(request);
    assert.equal(reads, 2);
  });

  it("uploads no schematic if there is no talosctl", async () => {
    const missing = sampleError("TALOSCTL_MISSING");
    const dependencies = { ...sim.dependencies, withTalosctl: () => Promise.reject(missing) };
    const requested = { inputs: { ...sim.inputs, ...request }, stored: undefined, id: undefined };
    await assert.rejects(upgrade(requested, dependencies), missing);
    assert.deepEqual([sim.published, sim.calls.ran], [[], 0]);
  });

  it("returns the partial state if the run fails", async () => {
    const reached = withNode(buildSnapshot(), "demo-control-plane-1", { talosVersion: "1.13.0" });
    sim.run = async (run) => ({
      ...(await resultOf(sim, run, reached)),
      kind: "failed",
      error: sampleError("DISK_FULL", { values: { directory: "/backups" } }),
    });
    await assert.rejects(start(request), (error: unknown) => {
      assert.ok(error instanceof PartialFailure);
      assert.equal(error.id, clusterUid);
      assert.equal(error.properties["__provider"], "the shell");
      assert.equal(error.properties["talosVersion"], "1.12.0");
      assert.ok((error.properties["plan"] as string[]).length > 0);
      assert.match(error.reasons[0] ?? "", /Code: DISK_FULL/);
      assert.doesNotThrow(() => JSON.stringify(error.properties));
      return true;
    });
  });

  it("keeps the last run's record if nothing is pending", async () => {
    const { outputs: first } = await start(request);
    const { outputs: second } = await start(request, first);
    assert.deepEqual(second.lastUpgrade, first.lastUpgrade);
    assert.deepEqual(second.talosctl, first.talosctl);
  });

  it("discards the records of a cluster that this one replaced", async () => {
    const { outputs: first } = await start(request);
    const former = { ...first, clusterUid: "another" };
    const { outputs } = await start({ ...request, allow: ["cluster-changed@1.13.0"] }, former);
    assert.equal(outputs.clusterUid, clusterUid);
    assert.deepEqual([outputs.lastUpgrade, outputs.talosctl], [null, null]);
  });

  it("writes versions to the profile", async () => {
    const profile = join(sim.directory, "profile.yaml");
    writeFileSync(profile, "talos:\n  version: 1.12.0 # ours\n  kubernetes_version: 1.34.1\n");
    const plain = sim.run;
    sim.run = async (run) => {
      await run.updateProfile(profile, { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
      return plain(run);
    };
    const { outputs } = await start({ ...request, profile });
    const updated = "talos:\n  version: 1.13.0 # ours\n  kubernetes_version: 1.35.1\n";
    assert.equal(readFileSync(profile, "utf8"), updated);
    assert.deepEqual(outputs.plan, []);
  });

  for (const [title, prepare, settings, code] of [
    [
      "an unreachable cluster",
      () => (sim.openingError = unreachable()),
      request,
      /CLUSTER_UNREACHABLE/,
    ],
    ["a refused plan", () => undefined, { talosVersion: "1.11.0" }, /PLAN_REFUSED/],
    ["an invalid input", () => undefined, { talosVersion: "1.13" }, /INPUTS_WRONG/],
    ["an unknown input", () => undefined, { talosVersion: unknownValue }, /INPUTS_UNKNOWN/],
  ] as const) {
    it(`fails on ${title} without changing the cluster or the state`, async () => {
      prepare();
      await assert.rejects(start(settings), (error: unknown) => {
        assert.ok(error instanceof UpgradeError);
        assert.match(error.message, code);
        assert.match(error.message, /Changed so far: nothing\./);
        return true;
      });
      assert.equal(sim.calls.ran, 0);
    });
  }

  it("refuses a cluster other than the one in the state", async () => {
    await assert.rejects(start(request, { clusterUid: "another" }), /CLUSTER_CHANGED/);
    assert.equal(sim.calls.ran, 0);
  });
});

const minute = 60_000;

describe("a dead run's Lease when nothing is pending", () => {
  useFixture();

  /** Returns how long the Lease was watched, and whether no other run is active. */
  async function clear({
    meanwhile = () => Promise.resolve(),
    stopping = createStopping({ clock: { now: () => sim.now } }),
  }: {
    /** Called at each sleep, with the elapsed time. */
    readonly meanwhile?: (passedMs: number) => Promise<unknown>;
    readonly stopping?: ReturnType<typeof createStopping>;
  } = {}) {
    const begun = sim.now;
    const clock = passingClock(sim, meanwhile);
    const request = buildRequest();
    const cluster = await sim.dependencies.openCluster(request);
    const progress = sim.dependencies.openProgress(undefined);
    const isAlone = await clearDeadLease(
      { request, cluster, progress, stopping },
      { clock, leaseClock: clock },
    );
    return { passed: sim.now - begun, isAlone };
  }

  const live = () => {
    const [lease] = sim.leases.all.values();
    assert.ok(lease !== undefined);
    return lease;
  };

  it("causes no wait if there is none", async () => {
    assert.deepEqual(await clear(), { passed: 0, isAlone: true });
    assert.deepEqual(sim.leases.writes, []);
  });

  it("is released once it has expired and the cluster is stable", async () => {
    await seizeLease(sim, { durationMs: minute });
    const { passed, isAlone } = await clear();
    assert.deepEqual([isAlone, live().holder], [true, ""]);
    assert.ok(passed >= 2 * minute, String(passed));
    const expected = /warning: The Lease .* abandoned/i;
    assert.match(sim.logs.join("\n"), expected);
  });

  // What others write to the Lease meanwhile, whether no other run is active, and the final holder.
  for (const [title, write, isAlone, holder] of [
    [
      "is released even if others annotate it",
      (passed: number) =>
        [20_000, 70_000].includes(passed)
          ? { annotations: { "a.test/note": String(passed) } }
          : undefined,
      true,
      /^$/,
    ],
    [
      "stays with a holder that renews it",
      (passed: number) => (passed % 20_000 === 0 ? { renewedAt: sim.now } : undefined),
      false,
      /^bob/,
    ],
    [
      "stays with a run that takes it over at the last moment",
      (passed: number) =>
        passed > minute && live().holder !== "carol" ? { holder: "carol" } : undefined,
      false,
      /^carol$/,
    ],
  ] as const) {
    it(title, async () => {
      await seizeLease(sim, { durationMs: minute });
      const meanwhile = async (passed: number) => {
        const facts = write(passed);
        if (facts !== undefined) await sim.leases.replace({ ...live(), ...facts });
      };
      assert.equal((await clear({ meanwhile })).isAlone, isAlone);
      assert.match(live().holder, holder);
    });
  }

  it("stays, without an error, if the run is stopped", async () => {
    await seizeLease(sim, { durationMs: minute });
    const stopping = createStopping({ clock: { now: () => sim.now } });
    stopping.requestStop({ cause: "cancelled", reason: "test asks" });
    assert.deepEqual(await clear({ stopping }), { passed: 0, isAlone: false });
    assert.match(live().holder, /^bob/);
    assert.match(sim.logs.join("\n"), /info: Cannot clean up/);
  });
});
