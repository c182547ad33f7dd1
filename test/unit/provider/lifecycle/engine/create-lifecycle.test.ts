import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import fc from "fast-check";
import { Struct } from "google-protobuf/google/protobuf/struct_pb";
import { unknownValue } from "../../../../../provider/inputs/unknown-values";
import {
  createLifecycle,
  type Lifecycle,
} from "../../../../../provider/lifecycle/engine/create-lifecycle";
import { assertLike } from "../../../../support/assert-like";
import { buildSnapshot, clusterUid, withNode } from "../../../../support/snapshot-builder";
import { buildRecord, freeLease, noteStep } from "../../state/build-record";
import {
  fakeEnvironment,
  type FakeEnvironment,
  seizeLease,
  unreachable,
} from "../support/fake-dependencies";
import { talosconfigText } from "../support/talosconfig-text";
import { sampleError } from "../../../../support/sample-error";

type Values = Readonly<Record<string, unknown>>;

let sim: FakeEnvironment;
let lifecycle: Lifecycle;
function useFixture(): void {
  beforeEach(async () => {
    sim = await fakeEnvironment();
    lifecycle = createLifecycle(sim.dependencies);
  });
  afterEach(() => {
    sim.remove();
  });
}

describe("the lifecycle", () => {
  useFixture();

  it("creates, updates with the same ID, and deletes without a cluster", async () => {
    const { id, outs } = await lifecycle.create(sim.inputs);
    assert.equal(id, clusterUid);
    const news = { ...sim.inputs, talosVersion: "1.13.0" };
    const { outs: updated } = await lifecycle.update(id, outs, news);
    assert.equal(updated["talosVersion"], "1.13.0");
    sim.openingError = unreachable();
    await lifecycle.delete(id, updated);
    assert.match(sim.logs.slice(-2).join(), /not changed.*status/);
  });

  it("names its stack in printed commands, and keeps what the stack inherits", async () => {
    writeFileSync(
      join(sim.directory, "Pulumi.yaml"),
      "name: project\nconfig: { allow: downgrade }",
    );
    const context = { ...sim.dependencies.inputContext(), projectDirectory: sim.directory };
    const { check } = createLifecycle({ ...sim.dependencies, inputContext: () => context });
    const news = { ...sim.inputs, __run: { organization: "acme" } };
    const { failures } = await check({ clusterUid: "another" }, news);
    assertLike(
      failures[0]?.reason,
      `…\n  pulumi config set allow '["cluster-changed@1.12.0","downgrade"]' --stack acme/dev\n…`,
    );
  });

  it("refuses an upgrade while a setting is outside config:, and otherwise warns", async () => {
    const context = { ...sim.dependencies.inputContext(), projectDirectory: sim.directory };
    const { check } = createLifecycle({ ...sim.dependencies, inputContext: () => context });
    const failuresOf = async (stackFile: string, talosVersion: string) => {
      writeFileSync(join(sim.directory, "Pulumi.dev.yaml"), stackFile);
      const { failures } = await check({ clusterUid }, { ...sim.inputs, talosVersion });
      return failures.map(({ reason }) => reason);
    };
    const pasted = 'healthChecks: [{ command: ["false"] }]';
    assert.deepEqual(await failuresOf(pasted, "1.12.0"), []);
    assert.match(sim.logs.join("\n"), /^warning: .*healthChecks/m);
    assert.match((await failuresOf(pasted, "1.13.0")).join(), /healthChecks[^]*SETTING_NOT_READ/);
    assert.deepEqual(await failuresOf(`config: { ${pasted} }`, "1.13.0"), []);
  });

  it("stores neither secret settings, nor a secret argument in another output", async () => {
    const secret = "vault-7f3a91";
    const directory = join(sim.directory, secret);
    mkdirSync(directory);
    const given = {
      ...sim.inputs,
      talosVersion: "1.13.0",
      backup: { directory },
      __secrets: [{ name: "directory", value: directory }],
      __secretSettings: [{ name: "db:password", value: "of-another-resource" }],
    };
    const { inputs } = await lifecycle.check({}, given);
    assert.doesNotMatch(JSON.stringify(inputs), /of-another-resource/);
    const succeed = sim.run;
    sim.run = async (run) => {
      run.ports.reporter.warn("The server said: of-another-resource");
      const backup = { path: join(directory, "etcd.db"), size: 1, sha256: "0", etcdRevision: 1 };
      noteStep(run, "backup", backup);
      return { ...(await succeed(run)), backup };
    };
    const { outs } = await lifecycle.create(inputs);
    const { backup: _argument, __secrets, ...computed } = outs;
    const files = readdirSync(directory).map((name) => readFileSync(join(directory, name), "utf8"));
    const stored = JSON.stringify([computed, files]);
    assert.match(stored, /etcd\.db/);
    assert.doesNotMatch(stored, /vault-7f3a91|of-another-resource/);
  });

  it("returns only values that protobuf can serialize", async () => {
    const assertSerializable = (value: unknown) => {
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
    let created = 0;
    await fc.assert(
      fc.asyncProperty(requests, async (request) => {
        const checked = await lifecycle.check({}, { ...sim.inputs, ...request });
        assertSerializable(checked.inputs);
        if (checked.failures.length > 0) return;
        created++;
        const { id, outs } = await lifecycle.create(checked.inputs);
        assertSerializable(outs);
        assertSerializable((await lifecycle.read(id, outs)).props);
        assertSerializable(await lifecycle.diff(id, outs, checked.inputs));
      }),
      { numRuns: 40 },
    );
    assert.ok(created > 0, "every request was refused");
  });
});

describe("check", () => {
  useFixture();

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

  it("returns an empty plan and logs nothing if the cluster matches the request", async () => {
    const { inputs, failures } = await check({ plan: ["that of last time"], clusterUid });
    assert.deepEqual([failures, inputs.plan, sim.logs], [[], [], []]);
  });

  it("logs the plan, as a warning if creating the resource would upgrade the cluster", async () => {
    await check({ talosVersion }, { clusterUid });
    await check({ talosVersion });
    const summary = "5 reboots, ~15 min: Talos 1.12.0 → 1.13.0";
    const backup = `info: … backup in ${join(sim.directory, "backups")}. … (backup-planned)`;
    assertLike(sim.logs, [
      `info: Plan: ${summary}.`,
      backup,
      `warning: … UPGRADES A RUNNING CLUSTER: ${summary}. … adopt … talosVersion: 1.12.0 and kubernetesVersion: 1.34.1.`,
      backup,
    ]);
  });

  it("shows the plan of a second upgrade as an addition", async () => {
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
    it(`does not warn if pulumi up would upgrade nothing: ${code}`, async () => {
      sim.findings = [{ code, severity, node: undefined, message: "Not now.", remedy: "Wait." }];
      await check({ talosVersion });
      assert.doesNotMatch(sim.logs.join("\n"), /UPGRADES/);
    });
  }

  it("uses the profile's schematic only with profileSchematic", async () => {
    const profile = join(sim.directory, "profile.yaml");
    const versions = "version: 1.12.0, kubernetes_version: 1.34.1";
    const schematic = "ab".repeat(32);
    writeFileSync(profile, `talos: { ${versions}, factory: { schematic_id: ${schematic} } }\n`);
    const planOf = async (settings: object) => (await check(settings)).inputs["plan"] as string[];
    assert.deepEqual(await planOf({ profile }), []);
    assert.match((await planOf({ profile, profileSchematic: true })).join("\n"), /abababab/);
  });

  it("fails on preflight blockers, logs warnings, and keeps both out of the plan", async () => {
    const about = { node: "cp-1", message: "It hurts.", remedy: "Repair it." };
    sim.findings = [{ code: "small-boot-partition", severity: "warning", ...about }];
    const warned = await check({ talosVersion }, { clusterUid });
    assert.deepEqual(warned.failures, []);
    const warnings = sim.logs.filter((line) => line.startsWith("warning"));
    assert.deepEqual(warnings, ["warning: [cp-1] It hurts. Repair it. (small-boot-partition)"]);
    assert.ok(!JSON.stringify(warned.inputs).includes("It hurts"));
    sim.findings = [{ code: "image-missing", severity: "blocker", ...about }];
    lifecycle = createLifecycle(sim.dependencies);
    const { failures } = await check({ talosVersion });
    const reason = "[cp-1] It hurts. Repair it. (image-missing)";
    assert.deepEqual(failures, [{ property: "", reason }]);
  });

  it("warns if a refused plan prevents the hooks of an interrupted run", async () => {
    const hooks = { afterRun: [{ command: ["clear"] }] };
    const { failures } = await check({ talosVersion: "1.11.6", hooks });
    assert.match(failures[0]?.reason ?? "", /downgrade/);
    assert.ok(!sim.logs.join().includes("afterRun"));
    await sim.leases.create(freeLease(buildRecord({ clusterUid, areHooksOpen: true })));
    await check({ talosVersion: "1.11.5", hooks });
    assert.match(sim.logs.join("\n"), /not run .*afterRun/);
  });

  it("reports all validation errors by argument, without contacting the cluster", async () => {
    const { failures } = await check({ talosVersion: "1.13", workers: { parallel: 0 } });
    const named = failures.map(({ reason }) => reason.split(" ", 1)[0]);
    assert.deepEqual(named, ["talosVersion", "workers.parallel"]);
    assert.equal(sim.calls.opened, 0);
  });

  it("names the unknown input that prevents a plan", async () => {
    await check({ talosVersion: unknownValue });
    const expected = /^info: .*not known.* talosVersion /;
    assert.match(sim.logs.join(), expected);
  });

  it("only warns of an unreachable cluster with onUnreachable: warn, and keeps its UID", async () => {
    sim.openingError = unreachable();
    const settings = { talosVersion, onUnreachable: "warn" };
    const { inputs, failures } = await check(settings, { clusterUid: "known" });
    assert.deepEqual([failures, inputs.plan, inputs.clusterUid], [[], [], "known"]);
    assert.match(sim.logs.join(), /warning: .*CANNOT BE REACHED.*nothing answers/);
  });

  const created = { __credentialSources: { talosconfig: { kind: "client-configuration" } } };
  for (const [title, settings, olds, failures] of [
    ["a new stack", {}, {}, 1],
    ["a recorded cluster", {}, { clusterUid: "known" }, 1],
    ["a cluster that the program may still bootstrap", created, {}, 0],
    ["the same with onUnreachable: fail", { ...created, onUnreachable: "fail" }, {}, 1],
    ["a recorded cluster that the program has created", created, { clusterUid: "known" }, 1],
  ] as const)
    it(`${failures === 0 ? "passes" : "fails"} the preview of an unreachable cluster for ${title}`, async () => {
      sim.openingError = unreachable();
      const result = await check({ talosVersion, __run: { isPreview: true }, ...settings }, olds);
      assert.equal(result.failures.length, failures);
    });

  const file = () => join(sim.directory, "file");
  for (const [title, settings, reason] of [
    [
      "a downgrade",
      () => ({ talosVersion: "1.11.0" }),
      /talosVersion: "1\.12\.\d".*TALOS_DOWNGRADE/s,
    ],
    [
      "a talosconfig that cannot be used",
      () => ({ talosconfig: "context: demo" }),
      /TALOSCONFIG_UNUSABLE/,
    ],
    ["a profile that cannot be used", () => ({ profile: file() }), /PROFILE_UNUSABLE/],
    [
      "a backup directory that cannot be used",
      () => ({ backup: { directory: join(file(), "backups") } }),
      /BACKUP_FOLDER_UNWRITABLE/,
    ],
  ] as const) {
    it(`refuses ${title}`, async () => {
      writeFileSync(file(), "cluster: demo\n");
      assert.match((await check(settings())).failures[0]?.reason ?? "", reason);
    });
  }

  it("fails for an unreachable cluster with onUnreachable: fail", async () => {
    sim.openingError = unreachable();
    const { failures } = await check({ onUnreachable: "fail" });
    assert.match(failures[0]?.reason ?? "", /CLUSTER_UNREACHABLE/);
  });

  it("refuses a different cluster unless cluster-changed is allowed", async () => {
    const { failures } = await check({}, { clusterUid: "another" });
    assert.match(failures[0]?.reason ?? "", /CLUSTER_CHANGED/);
    const allowed = await check({ allow: ["cluster-changed@1.12.0"] }, { clusterUid: "another" });
    assert.deepEqual([allowed.failures, allowed.inputs.clusterUid], [[], clusterUid]);
  });

  it("requires etcd and etcdutl only for the restore verification level", async () => {
    const assertReady = () => Promise.reject(sampleError("ETCD_PROGRAMS_MISSING"));
    const restorations = { ...sim.dependencies.restorations, assertReady };
    lifecycle = createLifecycle({ ...sim.dependencies, restorations });
    const checkWithLevel = (proof: string) =>
      check({ backup: { ...(sim.inputs["backup"] as object), proof } });
    const { failures } = await checkWithLevel("restore");
    assert.match(failures[0]?.reason ?? "", /^etcd or etcdutl is missing/);
    assert.deepEqual((await checkWithLevel("read")).failures, []);
  });

  it("does not hide a bug", async () => {
    sim.openingError = new TypeError("a slip");
    await assert.rejects(check(), /a slip/);
  });
});

describe("diff", () => {
  useFixture();

  let olds: Values;
  beforeEach(async () => {
    olds = (await lifecycle.create(sim.inputs)).outs;
  });

  const diff = (settings: object = {}) =>
    lifecycle.diff("id", olds, { ...sim.inputs, ...settings });
  const makeUnreachable = () => (sim.openingError = unreachable());
  const drifted = withNode(buildSnapshot(), "demo-worker-1", { talosVersion: "1.11.3" });

  // The live cluster, the request, and whether they differ.
  const cases: readonly (readonly [string, () => unknown, Values, boolean])[] = [
    ["the cluster matches the request", () => undefined, {}, false],
    ["another version is requested", () => undefined, { talosVersion: "1.13.0" }, true],
    ["the live cluster has drifted", () => (sim.snapshot = drifted), {}, true],
    ["the cluster is unreachable", makeUnreachable, {}, false],
    [
      "the cluster is unreachable and another version is requested",
      makeUnreachable,
      { talosVersion: "1.13.0" },
      true,
    ],
    [
      "there is another cluster, which must be recorded",
      () => (sim.snapshot = { ...buildSnapshot(), clusterUid: "another" }),
      { allow: ["cluster-changed@1.12.0"] },
      true,
    ],
    [
      "only the serialized provider and the URN differ",
      () => undefined,
      { __provider: "other", __urn: "other" },
      false,
    ],
  ];
  for (const [title, prepare, settings, changes] of cases) {
    it(`is ${changes} if ${title}`, async () => {
      prepare();
      assert.deepEqual(await diff(settings), { changes });
    });
  }

  it("is false if only the credentials differ", async () => {
    assert.deepEqual(await diff({ talosconfig: await talosconfigText() }), { changes: false });
  });

  it("is true if a killed run reached the request, until the state records it", async () => {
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
    assert.match(sim.logs.join("\n"), /warning: .*"bob" has owned its Lease/);
    assert.deepEqual(await diff(), { changes: true });
  });

  it("is false for a locked node once the state records it", async () => {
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
  useFixture();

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

  it("returns live values and the plan for the last request", async () => {
    sim.snapshot = buildSnapshot({ talosVersion: "1.11.5" });
    const props = await read();
    assert.equal(props["talosVersion"], "1.11.5");
    assert.deepEqual(props["requested"], { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" });
    assert.equal((props["plan"] as string[]).length, 9);
  });

  it("leaves current outputs and outputs without a request unchanged", async () => {
    assert.deepEqual(await read(), outputs);
    outputs = { talosVersion: "1.12.0", clusterUid: "x" };
    assert.deepEqual(await read(), outputs);
  });

  it("keeps the old values and warns if the cluster is unreachable or different", async () => {
    sim.openingError = unreachable();
    assert.deepEqual(await read(), outputs);
    sim.openingError = undefined;
    sim.snapshot = { ...buildSnapshot({ talosVersion: "1.13.0" }), clusterUid: "another" };
    assert.deepEqual(await read(), outputs);
    assert.equal(sim.logs.filter((line) => line.includes("the old ones are kept")).length, 2);
  });
});
