import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { Struct } from "google-protobuf/google/protobuf/struct_pb";
import { UpgradeError } from "../../../../../provider/errors/upgrade-error";
import { unknownValue } from "../../../../../provider/inputs/unknown-values";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { buildSnapshot, clusterUid, withNode } from "../../../../support/snapshot-builder";
import { buildRecord, freeLease } from "../../lease/build-record";
import { fakeSimulated, type FakeSimulated, seizeLease, unreachable } from "../support/fake-joints";
import { talosconfigText } from "../support/talosconfig-text";

type Values = Readonly<Record<string, unknown>>;

let sim: FakeSimulated;
let lifecycle: Lifecycle;
beforeEach(async () => {
  sim = await fakeSimulated();
  lifecycle = createLifecycle(sim.dependencies);
});
afterEach(() => {
  sim.remove();
});

describe("the lifecycle", () => {
  it("creates, updates under the same id, and forgets without touching anything", async () => {
    const { id, outs } = await lifecycle.create(sim.inputs);
    assert.equal(id, clusterUid);
    const news = { ...sim.inputs, talosVersion: "1.13.0" };
    const { outs: updated } = await lifecycle.update(id, outs, news);
    assert.equal(updated["talosVersion"], "1.13.0");
    const { opened } = sim.calls;
    await lifecycle.delete(id, updated);
    assert.equal(sim.calls.opened, opened);
    assert.match(sim.told.at(-1) ?? "", /Nothing on the cluster is touched/);
  });

  it("gives the engine nothing that its wire cannot carry", async () => {
    const carry = (value: unknown) => {
      const sent = Struct.fromJavaScript(value as never).toJavaScript();
      assert.deepEqual(sent, JSON.parse(JSON.stringify(value)));
    };
    const requests = fc.record(
      {
        talosVersion: fc.constantFrom("1.12.0", "1.13.0", "v1.13.0", "1.13", "1.11.0"),
        kubernetesVersion: fc.constantFrom("1.34.1", "1.35.1", "latest"),
        upgradeType: fc.constantFrom("k8s", "os", "both", "all"),
        nodes: fc.constantFrom(["demo-worker-1"], ["10.5.1.2"], [], null),
        allow: fc.constantFrom([], ["prune-manifests"], ["nothing"]),
      },
      { requiredKeys: [] },
    );
    await fc.assert(
      fc.asyncProperty(requests, async (request) => {
        const checked = await lifecycle.check({}, { ...sim.inputs, ...request });
        carry(checked.inputs);
        if (checked.failures.length > 0) return;
        const { id, outs } = await lifecycle.create(checked.inputs);
        carry(outs);
        carry((await lifecycle.read(id, outs)).props);
        carry(await lifecycle.diff(id, outs, checked.inputs));
      }),
      { numRuns: 40 },
    );
  });
});

describe("check", () => {
  const talosVersion = "1.13.0";
  const check = (settings: object = {}, olds: Record<string, unknown> = {}) =>
    lifecycle.check(olds, { ...sim.inputs, ...settings });

  it("adds the pending plan and the cluster's identity to the inputs", async () => {
    const { inputs, failures } = await check({ talosVersion });
    assert.deepEqual(failures, []);
    assert.equal((inputs.plan as string[]).length, 9);
    const { plan } = inputs;
    assert.deepEqual(inputs, { ...sim.inputs, talosVersion, plan, clusterUid });
  });

  it("gives an empty plan where the request is what runs, and says nothing", async () => {
    const { inputs, failures } = await check({ plan: ["that of last time"], clusterUid });
    assert.deepEqual([failures, inputs.plan, sim.told], [[], [], []]);
  });

  it("says in words what is pending, and loudly where a new resource would upgrade the cluster", async () => {
    await check({ talosVersion }, { clusterUid });
    await check({ talosVersion });
    const summary = "5 reboots, ~10 min: Talos 1.12.0 → 1.13.0. Every step: pulumi preview --diff";
    const backup = `info: Before it changes anything, pulumi up backs up etcd to ${join(sim.folder, "backups")}, without backup.encryption.`;
    assert.deepEqual(sim.told, [
      `info: Plan: ${summary}`,
      backup,
      `warning: The first pulumi up UPGRADES A CLUSTER THAT ALREADY RUNS: ${summary}. To only adopt the cluster, set the versions from before the upgrade: talosVersion: 1.12.0 and kubernetesVersion: 1.34.1.`,
      backup,
    ]);
  });

  it("has Pulumi show the plan of a second upgrade as an addition", async () => {
    const shown: unknown[] = [];
    const withDetailedDiff = (changed: ReadonlyMap<string, string>) => {
      shown.push(Object.fromEntries(changed));
      return { changes: true };
    };
    const lifecycle = createLifecycle({ ...sim.dependencies, withDetailedDiff });
    const olds = { ...sim.inputs, clusterUid, plan: ["5 hops"] };
    const { inputs } = await lifecycle.check(olds, { ...sim.inputs, talosVersion });
    await lifecycle.diff(clusterUid, olds, inputs);
    // A refresh compares other values, without a check.
    await lifecycle.diff(clusterUid, olds, inputs);
    assert.deepEqual(shown, [{ talosVersion: "UPDATE", plan: "ADD" }]);
  });

  for (const [code, severity] of [
    ["windows-closed", "note"],
    ["image-missing", "blocker"],
  ] as const) {
    it(`is not loud where pulumi up would upgrade nothing: ${code}`, async () => {
      sim.findings = [{ code, severity, node: undefined, message: "Not now.", remedy: "Wait." }];
      await check({ talosVersion });
      assert.doesNotMatch(sim.told.join("\n"), /UPGRADES/);
    });
  }

  it("gives nodes the schematic that a profile names only where that is asked for", async () => {
    const profile = join(sim.folder, "profile.yaml");
    const versions = "version: 1.12.0, kubernetes_version: 1.34.1";
    const schematic = "ab".repeat(32);
    writeFileSync(profile, `talos: { ${versions}, factory: { schematic_id: ${schematic} } }\n`);
    const planOf = async (settings: object) => (await check(settings)).inputs["plan"] as string[];
    assert.deepEqual(await planOf({ profile }), []);
    assert.match((await planOf({ profile, profileSchematic: true })).join("\n"), /abababab/);
  });

  it("refuses what a rehearsal forbids, tells what it warns of, and keeps both out of the plan", async () => {
    const about = { node: "cp-1", message: "It hurts.", remedy: "Repair it." };
    sim.findings = [{ code: "small-boot-partition", severity: "warning", ...about }];
    const warned = await check({ talosVersion }, { clusterUid });
    assert.deepEqual(warned.failures, []);
    const warnings = sim.told.filter((line) => line.startsWith("warning"));
    assert.deepEqual(warnings, ["warning: [cp-1] It hurts. Repair it. (small-boot-partition)"]);
    assert.ok(!JSON.stringify(warned.inputs).includes("It hurts"));
    sim.findings = [{ code: "image-missing", severity: "blocker", ...about }];
    lifecycle = createLifecycle(sim.dependencies);
    const { failures } = await check({ talosVersion });
    const reason = "[cp-1] It hurts. Repair it. (image-missing)";
    assert.deepEqual(failures, [{ property: "", reason }]);
  });

  it("warns where the hooks of an interrupted run stay undone, since the plan is refused", async () => {
    const hooks = { afterRun: [{ command: ["clear"] }] };
    const { failures } = await check({ talosVersion: "1.11.6", hooks });
    assert.match(failures[0]?.reason ?? "", /downgrade/);
    assert.ok(!sim.told.join().includes("afterRun"));
    await sim.leases.create(freeLease(buildRecord({ clusterUid, areHooksOpen: true })));
    await check({ talosVersion: "1.11.5", hooks });
    assert.match(sim.told.join("\n"), /did not run your afterRun hooks/);
  });

  it("reports all mistakes at once by argument, without asking the cluster", async () => {
    const { failures } = await check({ talosVersion: "1.13", workers: { parallel: 0 } });
    const named = failures.map(({ reason }) => reason.split(" ", 1)[0]);
    assert.deepEqual(named, ["talosVersion", "workers.parallel"]);
    assert.equal(sim.calls.opened, 0);
  });

  it("says which unknown input leaves the plan open", async () => {
    await check({ talosVersion: unknownValue });
    const told = /^info: What is pending is not known yet, because talosVersion will/;
    assert.match(sim.told.join(), told);
  });

  it("keeps old values when the cluster is away: warns, plans nothing, forgets no identity", async () => {
    sim.openingError = unreachable();
    const { inputs, failures } = await check({ talosVersion }, { clusterUid: "known" });
    assert.deepEqual([failures, inputs.plan, inputs.clusterUid], [[], [], "known"]);
    assert.match(sim.told.join(), /warning: THE CLUSTER CANNOT BE REACHED.*nothing answers/);
  });

  const file = () => join(sim.folder, "file");
  for (const [title, settings, reason] of [
    [
      "a downgrade",
      () => ({ talosVersion: "1.11.0" }),
      /Write talosVersion: "1\.12\.\d".*TALOS_DOWNGRADE/,
    ],
    [
      "a talosconfig that cannot be used",
      () => ({ talosconfig: "context: demo" }),
      /TALOSCONFIG_UNUSABLE/,
    ],
    ["a profile that cannot be used", () => ({ profile: file() }), /PROFILE_UNUSABLE/],
    [
      "a backup folder that cannot be used",
      () => ({ backup: { directory: join(file(), "backups") } }),
      /BACKUP_FOLDER_UNWRITABLE/,
    ],
  ] as const) {
    it(`refuses ${title}`, async () => {
      writeFileSync(file(), "cluster: demo\n");
      assert.match((await check(settings())).failures[0]?.reason ?? "", reason);
    });
  }

  it("refuses an absent cluster with onUnreachable: fail", async () => {
    sim.openingError = unreachable();
    const { failures } = await check({ onUnreachable: "fail" });
    assert.match(failures[0]?.reason ?? "", /CLUSTER_UNREACHABLE/);
  });

  it("refuses another cluster than the known one, unless that hazard is allowed", async () => {
    const { failures } = await check({}, { clusterUid: "another" });
    assert.match(failures[0]?.reason ?? "", /CLUSTER_CHANGED/);
    const allowed = await check({ allow: ["cluster-changed"] }, { clusterUid: "another" });
    assert.deepEqual([allowed.failures, allowed.inputs.clusterUid], [[], clusterUid]);
  });

  it("asks for the programs of a restore only where that is to prove the backup", async () => {
    const assertReady = () => Promise.reject(new UpgradeError("ETCD_PROGRAMS_MISSING"));
    const restorations = { ...sim.dependencies.restorations, assertReady };
    lifecycle = createLifecycle({ ...sim.dependencies, restorations });
    const provenBy = (proof: string) =>
      check({ backup: { ...(sim.inputs["backup"] as object), proof } });
    const { failures } = await provenBy("restore");
    assert.match(failures[0]?.reason ?? "", /^etcd or etcdutl is missing/);
    assert.deepEqual((await provenBy("read")).failures, []);
  });

  it("does not hide a bug", async () => {
    sim.openingError = new TypeError("a slip");
    await assert.rejects(check(), /a slip/);
  });
});

describe("diff", () => {
  let olds: Values;
  beforeEach(async () => {
    olds = (await lifecycle.create(sim.inputs)).outs;
  });

  const diff = (settings: object = {}) =>
    lifecycle.diff("id", olds, { ...sim.inputs, ...settings });
  const away = () => (sim.openingError = unreachable());
  const drifted = withNode(buildSnapshot(), "demo-worker-1", { talosVersion: "1.11.3" });

  // What is live, what is requested, and whether there is a difference.
  const cases: readonly (readonly [string, () => unknown, Values, boolean])[] = [
    ["the request is what runs", () => undefined, {}, false],
    ["another version is requested", () => undefined, { talosVersion: "1.13.0" }, true],
    ["the live cluster has drifted", () => (sim.snapshot = drifted), {}, true],
    ["the cluster is away", away, {}, false],
    ["the cluster is away, and another version requested", away, { talosVersion: "1.13.0" }, true],
    [
      "there is another cluster, which must be recorded",
      () => (sim.snapshot = { ...buildSnapshot(), clusterUid: "another" }),
      { allow: ["cluster-changed"] },
      true,
    ],
    [
      "only the shell and the URN are other ones",
      () => undefined,
      { __provider: "other", __urn: "other" },
      false,
    ],
  ];
  for (const [title, prepare, settings, changes] of cases) {
    it(`is ${changes} where ${title}`, async () => {
      prepare();
      assert.deepEqual(await diff(settings), { changes });
    });
  }

  it("is false where only the credentials are other ones", async () => {
    assert.deepEqual(await diff({ talosconfig: await talosconfigText() }), { changes: false });
  });

  it("is true where a run that could not answer has reached the request, until state tells so", async () => {
    sim.snapshot = buildSnapshot({ talosVersion: "1.13.0" });
    const news = { ...sim.inputs, talosVersion: "1.13.0" };
    assert.deepEqual(await diff(news), { changes: true });
    const { outs } = await lifecycle.update("id", olds, news);
    assert.equal(outs["talosVersion"], "1.13.0");
    assert.deepEqual(await lifecycle.diff("id", outs, news), { changes: false });
  });

  it("is true while another run has a node down: what is pending is not known yet", async () => {
    const { nodes } = sim.snapshot;
    const unreadable = nodes.slice(-1).map((node) => ({ ...node, reason: "it boots" }));
    sim.snapshot = { ...sim.snapshot, nodes: nodes.slice(0, -1), unreadable };
    await seizeLease(sim, { holder: "bob" });
    const { failures } = await lifecycle.check(olds, sim.inputs);
    assert.deepEqual(failures, []);
    assert.match(sim.told.join("\n"), /warning: .*"bob" has held its lease/);
    assert.deepEqual(await diff(), { changes: true });
  });

  it("is false for a node that is kept where it is, once state tells so", async () => {
    const locked = { talosVersion: "1.11.3", lock: "its disk is replaced" };
    sim.snapshot = withNode(buildSnapshot(), "demo-worker-1", locked);
    const { outs } = await lifecycle.update("id", olds, sim.inputs);
    assert.deepEqual(await lifecycle.diff("id", outs, sim.inputs), { changes: false });
  });

  it("refuses state of a later version", async () => {
    olds = { ...olds, schemaVersion: 2 };
    await assert.rejects(diff(), /STATE_TOO_NEW/);
  });
});

describe("read", () => {
  let outputs: Values;
  beforeEach(async () => {
    outputs = (await lifecycle.create(sim.inputs)).outs;
  });

  const read = async () => {
    const { id, props } = await lifecycle.read("the id", outputs);
    assert.equal(id, "the id");
    assert.equal(sim.calls.ran, 0);
    return props;
  };

  it("gives live values and what is pending against the last request", async () => {
    sim.snapshot = buildSnapshot({ talosVersion: "1.11.5" });
    const props = await read();
    assert.equal(props["talosVersion"], "1.11.5");
    assert.deepEqual(props["requested"], { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" });
    assert.equal((props["plan"] as string[]).length, 9);
  });

  it("changes nothing in outputs that are true, nor in those without a request", async () => {
    assert.deepEqual(await read(), outputs);
    outputs = { talosVersion: "1.12.0", clusterUid: "x" };
    assert.deepEqual(await read(), outputs);
  });

  it("keeps the old values of a cluster that is away or another one, and says so", async () => {
    sim.openingError = unreachable();
    assert.deepEqual(await read(), outputs);
    sim.openingError = undefined;
    sim.snapshot = { ...buildSnapshot({ talosVersion: "1.13.0" }), clusterUid: "another" };
    assert.deepEqual(await read(), outputs);
    assert.equal(sim.told.filter((line) => line.includes("the old ones are kept")).length, 2);
  });
});
