import assert from "node:assert/strict";
import { createLifecycle } from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { PartialFailure } from "../../../../../provider/lifecycle/engine/partial-failure";
import type { Properties } from "../../../../../provider/lifecycle/engine/properties";
import type { Gate, VersionHistory } from "../../../../../provider/model/gate";
import type { StackExport } from "../../../../../provider/ports/stacks";
import { buildSnapshot, clusterUid, withNode } from "../../../../support/snapshot-builder";
import { buildResource, buildState } from "../../../../support/stack-builder";
import { buildRecord, freeLease, noteStep } from "../../state/build-record";
import { fakeEnvironment, type FakeEnvironment, resultOf } from "../support/fake-dependencies";
import { sampleError } from "../../../../support/sample-error";

describe("the gate of after, in the lifecycle", () => {
  const backup = { path: "/backups/demo.snapshot", size: 10, sha256: "ab", etcdRevision: 7 };
  const missing = { kind: "unreadable", reason: "no such stack" } as const;
  const bump = { talosVersion: "1.13.0" };
  let sim: FakeEnvironment;
  let canary: StackExport;
  let reads: number;
  let names: string[];

  beforeEach(async () => {
    sim = await fakeEnvironment();
    // The soak of 30 days ends on December 1.
    canary = { kind: "state", text: buildState([buildResource()]) };
    [reads, names] = [0, []];
  });

  afterEach(() => {
    sim.remove();
  });

  const lifecycle = () =>
    createLifecycle({
      ...sim.dependencies,
      exportStack: () => {
        reads += 1;
        return Promise.resolve(canary);
      },
      readUpdates: (stack) => {
        names.push(stack);
        const updates = [{ startedAt: sim.now, endedAt: sim.now, hasSucceeded: true }];
        return Promise.resolve({ kind: "updates", updates });
      },
    });
  const inputs = (change: object) => ({
    ...sim.inputs,
    after: { stacks: ["canary"], soak: "30d" },
    ...change,
  });
  const up = async (change: object, olds: Properties = {}) =>
    (await lifecycle().update("id", olds, inputs(change))).outs;
  const differs = async (change: object, olds: Properties) =>
    (await lifecycle().diff("id", olds, inputs(change))).changes;
  const endSoak = () => (sim.now = Date.parse("2026-12-01T00:00:00Z"));

  /** A run that passes the gate and ends after its first node, or before it. The canary is unreadable afterwards. */
  async function interrupt(how: "killed" | "stopped" | "refused"): Promise<void> {
    const { run } = sim;
    sim.run = async (upgrade) => {
      noteStep(upgrade, "upgrade-workers", backup);
      if (how !== "refused") {
        const begun = { isUpgrade: true, isRepair: false, goal: {}, tolerated: [], nodes: [] };
        upgrade.record.note({
          kind: "hop-changed",
          hop: { kind: "talos", to: bump.talosVersion, ...begun },
        });
        sim.snapshot = withNode(sim.snapshot, "demo-control-plane-1", bump);
      }
      if (how === "killed") throw new Error("killed");
      const result = await resultOf(sim, upgrade, sim.snapshot);
      const error = sampleError("RUN_STOPPED");
      return { ...result, kind: "failed", error, ...(how === "refused" && { changed: [] }) };
    };
    endSoak();
    await assert.rejects(up(bump), how === "killed" ? /killed/ : PartialFailure);
    [sim.run, canary] = [run, missing];
  }

  it("shows the plan and the date, changes nothing, and upgrades once the soak is over", async () => {
    const checked = await lifecycle().check({}, inputs(bump));
    assert.deepEqual(checked.failures, []);
    assert.match(sim.logs.join("\n"), /^warning: .*2026-12-01T00:00:00Z.*\(gate-closed\)$/m);
    const waiting = await up(bump);
    assert.deepEqual(waiting["plan"], checked.inputs["plan"]);
    assert.deepEqual(
      [waiting["talosVersion"], (waiting["gate"] as Gate).state],
      ["1.12.0", "waiting"],
    );
    assert.deepEqual([sim.calls.ran, sim.calls.talosctl, sim.published], [0, 0, []]);
    endSoak();
    assert.equal(await differs(bump, waiting), true);
    const done = await up(bump, waiting);
    assert.deepEqual([done["talosVersion"], done["gate"]], ["1.13.0", undefined]);
    assert.equal(await differs(bump, done), false);
  });

  for (const [title, change, isAnnounced] of [
    ["a new schematic", { schematicId: "a".repeat(64) }, true],
    [
      "a new schematic that waits with a new version",
      { ...bump, schematicId: "a".repeat(64) },
      false,
    ],
    ["a new schematic without after", { schematicId: "a".repeat(64), after: undefined }, false],
  ] as const)
    it(`${isAnnounced ? "warns" : "does not warn"} that ${title} passes the gate`, async () => {
      const checked = await lifecycle().check({}, inputs(change));
      assert.deepEqual(checked.failures, []);
      assert.notDeepEqual(checked.inputs["plan"], []);
      assert.equal(/^warning: .*\(gate-note\)$/m.test(sim.logs.join("\n")), isAnnounced);
    });

  it("keeps its own history while it waits, and forgets the gate when the bump is reverted", async () => {
    const adopted = await up({});
    sim.now += 60_000;
    const waiting = await up(bump, adopted);
    assert.deepEqual(waiting["versionHistory"], adopted["versionHistory"]);
    assert.equal(await differs({}, waiting), true);
    assert.deepEqual(await up({}, waiting), adopted);
  });

  it("fails only the up, not the preview, if a stack is unreadable", async () => {
    canary = missing;
    assert.deepEqual((await lifecycle().check({}, inputs(bump))).failures, []);
    await assert.rejects(up(bump), { code: "GATE_UNREADABLE" });
  });

  for (const [organization, expected] of [
    ["acme", ["acme/project/canary", "other/clusters/eu"]],
    ["organization", ["organization/project/canary", "other/clusters/eu"]],
  ] as const)
    it(`resolves short names in the organization ${organization}, and stores nothing about the run`, async () => {
      const { check, update } = lifecycle();
      const after = { stacks: ["canary", "other/clusters/eu"], soak: "30d" };
      const checked = await check({}, inputs({ ...bump, after, __run: { organization } }));
      await update("id", {}, checked.inputs);
      assert.deepEqual(names, [...expected, ...expected]);
      assert.ok(!("__run" in checked.inputs));
    });

  it("stays closed for the update whose check has let a blocker through", async () => {
    sim.findings = [
      { code: "a", severity: "blocker", node: undefined, message: "A.", remedy: "B." },
    ];
    const { check, update } = lifecycle();
    const checked = await check({}, inputs(bump));
    endSoak();
    await update("id", {}, checked.inputs);
    assert.deepEqual([checked.failures, sim.calls.ran], [[], 0]);
  });

  it("rejects its own stack", async () => {
    const own = buildResource({ clusterUid }, { urn: sim.inputs["__urn"] });
    canary = { kind: "state", text: buildState([own]) };
    await assert.rejects(up(bump), { code: "GATE_UNREADABLE" });
  });

  for (const [what, change, runs] of [
    ["nothing pending", {}, 0],
    [
      "a rollback",
      { talosVersion: "1.11.6", allow: ["downgrade@1.11.6", "etcd-minor-crossing@1.11.6"] },
      1,
    ],
    ["another schematic", { schematicId: "a".repeat(64) }, 1],
  ] as const)
    it(`reads no stack for ${what}`, async () => {
      await up(change);
      assert.deepEqual([reads, sim.calls.ran], [0, runs]);
    });

  for (const how of ["killed", "stopped"] as const)
    it(`finishes an upgrade that was ${how}, without any state`, async () => {
      await interrupt(how);
      assert.equal((await up(bump))["talosVersion"], "1.13.0");
    });

  it("checks the gate again after a run that changed nothing", async () => {
    await interrupt("refused");
    await assert.rejects(up(bump), { code: "GATE_UNREADABLE" });
  });

  it("does not let a second bump pass as begun", async () => {
    const soaked = canary;
    await interrupt("stopped");
    canary = soaked;
    await assert.rejects(up({ talosVersion: "1.13.9" }), { code: "GATE_CLOSED" });
    assert.equal(sim.calls.ran, 1);
  });

  it("finishes the hop that an earlier release began", async () => {
    sim.snapshot = withNode(buildSnapshot(), "demo-control-plane-1", bump);
    await sim.leases.create(freeLease(buildRecord({ clusterUid })));
    assert.equal((await up(bump))["talosVersion"], "1.13.0");
  });

  it("lets a run finish only the hooks of a killed one while it is closed", async () => {
    const record = buildRecord({ clusterUid, step: undefined, areHooksOpen: true });
    await sim.leases.create(freeLease(record));
    let changes: unknown;
    sim.run = async (upgrade) => {
      ({ changes } = (await upgrade.plan(sim.snapshot)).plan);
      return resultOf(sim, upgrade, sim.snapshot);
    };
    const outputs = await up({ ...bump, hooks: { afterRun: [{ command: ["true"] }] } });
    assert.deepEqual(
      [changes, (outputs["gate"] as Gate).state],
      [[{ kind: "finish-hooks" }], "waiting"],
    );
  });

  it("verifies a killed upgrade that a refresh has already stored, so that later stacks can follow", async () => {
    const adopted = await up({});
    await interrupt("killed");
    sim.snapshot = buildSnapshot(bump);
    const { props } = await lifecycle().read("id", {
      ...adopted,
      requested: { ...(adopted["requested"] as object), ...bump },
    });
    const recorded = (props["versionHistory"] as VersionHistory).talos.map(
      ({ version }) => version,
    );
    assert.deepEqual(recorded, ["1.12.0"]);
    assert.equal(await differs(bump, props), true);
    const { talos } = (await up(bump, props))["versionHistory"] as VersionHistory;
    assert.deepEqual(talos.at(-1), { version: "1.13.0", since: "2026-12-01T00:00:00.000Z" });
  });
});
