import assert from "node:assert/strict";
import { mkdirSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withLease } from "../../../../../provider/lifecycle/engine/with-lease";
import { createLifecycle } from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { upgrade } from "../../../../../provider/lifecycle/engine/upgrade";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import type {
  Dependencies,
  ShutdownHandler,
} from "../../../../../provider/lifecycle/connect/dependencies";
import { withStopRequest } from "../../../../../provider/lease/lease";
import { parseRecord, recordText } from "../../../../../provider/state/run-record";
import { recordAnnotation } from "../../../../../provider/ports/leases";
import type { UpgradeRun } from "../../../../../provider/run/job/run-state";
import { createStopping } from "../../../../../provider/run/job/stopping";
import { buildRequest } from "../../../../support/request-builder";
import { startCluster } from "../../../simulator/in-process/start-cluster";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { nextImage } from "../../plan/fallbacks/fallbacks-builder";
import { buildAnnotatedNode, buildRecord, freeLease, noteStep } from "../../state/build-record";
import {
  fakeEnvironment,
  type FakeEnvironment,
  resultOf,
  seizeLease,
} from "../support/fake-dependencies";

const mine = "alice@laptop, stack dev, process 1, run 1";
const key = { namespace: "kube-system", name: "pulumi-talos-upgrade" };

let sim: FakeEnvironment;
function useFixture(): void {
  beforeEach(async () => {
    sim = await fakeEnvironment();
  });
  afterEach(() => {
    sim.remove();
  });
}
const pending = () => ({ ...sim.inputs, talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
const up = (
  inputs: Record<string, unknown> = pending(),
  dependencies: Dependencies = sim.dependencies,
) => upgrade({ inputs, stored: undefined, id: undefined }, dependencies);

/** Another run takes over the Lease. */
async function steal(): Promise<void> {
  const [held] = sim.leases.all.values();
  assert.ok(held !== undefined);
  await sim.leases.replace({ ...held, holder: "thief" });
}

describe("the Lease of a run", () => {
  useFixture();

  const holders = () => [...sim.leases.all.values()].map(({ holder }) => holder);

  it("is held during the run and released afterwards", async () => {
    const { run } = sim;
    sim.run = (given) => {
      assert.deepEqual(holders(), [mine]);
      return run(given);
    };
    await up();
    assert.equal(sim.leases.writes[0], `create ${mine}`);
    assert.deepEqual(holders(), [""]);
  });

  it("is released if the run throws", async () => {
    sim.run = () => Promise.reject(new Error("it broke"));
    await assert.rejects(up(), /it broke/);
    assert.deepEqual(holders(), [""]);
  });

  it("has the requested name and namespace", async () => {
    await up({ ...pending(), lease: { name: "ours", namespace: "upgrades" } });
    assert.deepEqual([...sim.leases.all.keys()], ["upgrades/ours"]);
  });

  it("is not written by an up without pending steps, nor by preview, diff, refresh and destroy", async () => {
    await up(sim.inputs);
    const lifecycle = createLifecycle(sim.dependencies);
    const checked = await lifecycle.check({}, pending());
    assert.deepEqual(checked.failures, []);
    const { outs, id } = await lifecycle.create(sim.inputs);
    await lifecycle.diff(id, outs, pending());
    await lifecycle.read(id, outs);
    await lifecycle.delete(id, outs);
    assert.deepEqual(sim.leases.writes, []);
  });

  it("is verified before a change that follows a suspension of this machine", async () => {
    let suspendedMs = 0;
    const { clock } = sim.dependencies;
    const leaseClock = { ...clock, now: () => clock.now() + suspendedMs };
    const pod = { namespace: "default", name: "web-1", uid: "uid-web-1" };
    sim.run = async (given) => {
      suspendedMs = 3_600_000;
      await steal();
      await given.ports.kubernetes.evict(pod);
      return assert.fail("another run has the Lease");
    };
    const upgraded = up(pending(), { ...sim.dependencies, leaseClock });
    await assert.rejects(upgraded, { code: "LEASE_LOST" });
  });

  it("prevents a second run", async () => {
    await seizeLease(sim, { holder: "bob" });
    await assert.rejects(up(), { code: "LEASE_HELD" });
    assert.equal(sim.calls.ran, 0);
    assert.deepEqual(sim.leases.writes, ["create bob"]);
  });

  it("is released by the shutdown handler, which also stops the run", async () => {
    let handler: ShutdownHandler | undefined;
    const dependencies: Dependencies = {
      ...sim.dependencies,
      beforeEnd: (given) => {
        handler = given;
        return () => (handler = undefined);
      },
    };
    sim.run = async ({ stopping }) => {
      assert.match((await handler?.("SIGTERM")) ?? "", /^The Lease \S+ is released\.$/);
      assert.deepEqual(holders(), [""]);
      assert.equal(stopping.reason()?.reason, "this process was ended by SIGTERM");
      throw new Error("it ended");
    };
    await assert.rejects(up(pending(), dependencies), /it ended/);
    assert.equal(handler, undefined);
    assert.equal(sim.leases.writes.at(-1), "replace ");
  });

  for (const [change, cause, reason] of [
    [{ holder: "thief" }, "lease-lost", /was taken by "thief"/],
    [undefined, "stop-requested", /^bob requested it at 1970-01-01T00:00:00\.005Z/],
  ] as const) {
    it(`stops its run: ${cause}`, async () => {
      const { ports, settle, clock } = startCluster({ workloads: [] });
      const stopping = createStopping({ clock: ports.clock });
      const { leases, journals, files } = ports;
      const dependencies = { clock: ports.clock, newHolder: sim.dependencies.newHolder, files };
      const observe = () => Promise.reject(new Error("unasked"));
      const cluster = { leases, journals, observe };
      const given = {
        request: buildRequest(),
        snapshot: buildSnapshot(),
        patches: [],
        stored: undefined,
      };
      const run = { ...given, cluster, progress: ports.reporter, stopping };
      const held = settle(
        withLease(run, { ...sim.dependencies, ...dependencies }, async () => {
          const found = await leases.read(key);
          assert.ok(found !== undefined);
          const withStop = withStopRequest(found, { by: "bob", at: 5 });
          await leases.replace(change === undefined ? withStop : { ...found, ...change });
          await ports.clock.sleep(60_000);
          throw new Error("it has slept");
        }),
      );
      await assert.rejects(held, /it has slept/);
      assert.equal(stopping.reason()?.cause, cause);
      assert.match(stopping.reason()?.reason ?? "", reason);
      assert.ok(clock.now() < 70_000);
      const left = await settle(leases.read(key));
      assert.equal(left?.holder, cause === "lease-lost" ? "thief" : "");
    });
  }
});

const backup = { path: "/backups/demo.snapshot", size: 10, sha256: "ab", etcdRevision: 7 };

describe("the record of a run", () => {
  useFixture();

  const textOnLease = () =>
    sim.leases.all.get(`${key.namespace}/${key.name}`)?.annotations[recordAnnotation];
  const onLease = () => parseRecord(textOnLease());
  const step = (run: UpgradeRun, name: string, path = backup.path): void => {
    noteStep(run, name, { ...backup, path });
  };
  const failing = async (run: UpgradeRun, path?: string) => {
    step(run, "upgrade-workers", path);
    const error = new UpgradeError("CLUSTER_EMPTY", { values: { reasons: "x" } });
    return { ...(await resultOf(sim, run, sim.snapshot)), kind: "failed" as const, error };
  };
  /** The error of `failing`, as opposed to a failed assertion inside a stubbed run. */
  const isFailure = /Code: CLUSTER_EMPTY/;

  it("starts with the backup, is written before a hook, and is removed on success", async () => {
    const { run } = sim;
    sim.run = async (given) => {
      given.record.note({ kind: "step-started", step: "check-health" });
      step(given, "begin-hooks");
      assert.equal(onLease(), undefined);
      given.record.note({ kind: "hooks-changed", areOpen: true });
      await given.record.flush();
      const recorded = onLease();
      assert.deepEqual([recorded?.step?.name, recorded?.backup], ["begin-hooks", backup.path]);
      assert.deepEqual([recorded?.run.runId, recorded?.areHooksOpen], ["1", true]);
      assert.equal(recorded?.clusterUid, sim.snapshot.clusterUid);
      return run(given);
    };
    await up();
    assert.equal(textOnLease(), undefined);
  });

  it("stays after a failure, and is logged by the next run", async () => {
    sim.run = (given) => failing(given);
    await assert.rejects(up(), isFailure);
    assert.equal(onLease()?.backup, backup.path);
    sim.logs.length = 0;
    sim.run = (given) => resultOf(sim, given, buildSnapshot({}));
    await up();
    const lines = sim.logs.filter((line) => line.includes("did not finish"));
    assert.equal(lines.length, 1);
    assert.match(lines[0] ?? "", /^info: .*upgrade-workers.* \/backups\/demo\.snapshot on laptop/);
    assert.equal(textOnLease(), undefined);
  });

  it("stays that of the previous run until this run has a backup", async () => {
    await sim.leases.create(freeLease(buildRecord({ clusterUid: sim.snapshot.clusterUid })));
    const before = textOnLease();
    sim.run = () => Promise.reject(new Error("it broke"));
    await assert.rejects(up(), /it broke/);
    assert.equal(textOnLease(), before);
  });

  it("lists the backups of all failed runs since the last success", async () => {
    const needed: (readonly string[])[] = [];
    for (const number of [1, 2, 3]) {
      sim.run = async (given) => {
        needed.push(await given.neededBackups());
        return failing(given, `/backups/demo-${number}.snapshot`);
      };
      await assert.rejects(up(), isFailure);
    }
    assert.deepEqual(needed, [[], ["demo-1"], ["demo-2", "demo-1"]]);
  });

  it("remembers an unread record of an earlier release until a run succeeds", async () => {
    const read = sim.journals.read.bind(sim.journals);
    const needed: string[] = [];
    const unlessSilent = [read, () => Promise.reject(new Error("503")), read, read];
    for (const [index, journal] of unlessSilent.entries()) {
      sim.journals.read = journal;
      sim.run = async (given) => {
        const listed = given.neededBackups().then((names) => names.join());
        needed.push(await listed.catch((error: unknown) => String(error)));
        return index === 2 ? resultOf(sim, given, buildSnapshot({})) : failing(given);
      };
      await up().catch(() => undefined);
    }
    const [first, second, third, fourth] = needed;
    assert.deepEqual([first, fourth], ["", ""]);
    for (const reason of [second, third]) assert.match(reason ?? "", /could not be read: 503$/);
  });

  it("is not written after the Lease is lost", async () => {
    sim.run = async (given) => {
      await steal();
      return failing(given);
    };
    await assert.rejects(up(), isFailure);
    assert.equal(textOnLease(), undefined);
  });

  it("makes the next run verify the cluster even if nothing is pending", async () => {
    const { create } = createLifecycle(sim.dependencies);
    await create(sim.inputs);
    assert.equal(sim.calls.ran, 0);
    await sim.leases.create(freeLease(buildRecord({ clusterUid: sim.snapshot.clusterUid })));
    const { run } = sim;
    let isUnverified: boolean | undefined;
    sim.run = (given) => {
      isUnverified = given.unresolved?.isUnverified;
      return failing(given);
    };
    await assert.rejects(create(sim.inputs), isFailure);
    assert.equal(isUnverified, true);
    assert.notEqual(onLease(), undefined, "nobody has verified it yet");
    sim.run = run;
    await create(sim.inputs);
    assert.equal(textOnLease(), undefined);
  });

  it("blocks a node whose fallback annotation is gone, until retry-fallback names it", async () => {
    const fallback = JSON.stringify({ kind: "old-slot", image: nextImage, bootId: "b" });
    const nodes = [buildAnnotatedNode({ node: "demo-worker-1", fallback })];
    const { clusterUid } = sim.snapshot;
    await sim.leases.create(freeLease(buildRecord({ clusterUid, nodes })));
    const { check } = createLifecycle(sim.dependencies);
    const refused = await check({}, pending());
    assert.match(
      refused.failures.map(({ reason }) => reason).join(),
      /retry-fallback:demo-worker-1/,
    );
    await assert.rejects(up(), { code: "PLAN_REFUSED", message: /NODE_FELL_BACK_BEFORE/ });
    assert.equal(sim.calls.ran, 0);
    sim.run = async (given) => {
      const { plan, kind } = await given.plan(sim.snapshot);
      assert.equal(kind, "plan");
      assert.ok(plan.changes.length > 0);
      return failing(given);
    };
    const allowed = { ...pending(), allow: ["retry-fallback:demo-worker-1"] };
    await assert.rejects(up(allowed), isFailure);
    assert.equal(onLease()?.nodes[0]?.fallback, fallback, "carried into the next record");
    assert.ok(!sim.logs.some((line) => line.includes("did not fall back")));
  });

  it("keeps the records of earlier releases while the Lease cannot be written", async () => {
    const text = recordText(buildRecord({ clusterUid: sim.snapshot.clusterUid }));
    sim.journals.all.set(`${key.namespace}/${key.name}-journal`, text);
    const { run } = sim;
    sim.run = async (given) => {
      const result = await run(given);
      sim.leases.replace = () => {
        sim.now += 60_000;
        return Promise.reject(new Error("503"));
      };
      return result;
    };
    await up();
    assert.equal(sim.journals.all.size, 1);
  });

  it("replaces the records of earlier releases, which are removed on success", async () => {
    const { clusterUid } = sim.snapshot;
    const backups = join(sim.directory, "backups");
    mkdirSync(backups);
    const text = recordText(buildRecord({ clusterUid }));
    writeFileSync(join(backups, `journal-${clusterUid}.json`), text);
    sim.journals.all.set(`${key.namespace}/${key.name}-journal`, text);
    const { run } = sim;
    sim.run = (given) => failing(given);
    await assert.rejects(up(), isFailure);
    assert.deepEqual(onLease()?.neededBackups, ["demo"]);
    const journals = () => readdirSync(backups).filter((name) => name.startsWith("journal-"));
    assert.deepEqual([sim.journals.all.size, journals().length], [1, 1]);
    sim.run = run;
    await up();
    assert.deepEqual([sim.journals.all.size, journals()], [0, []]);
  });
});
