import assert from "node:assert/strict";
import { readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { clusterIn, type CommandOutcome, succeed } from "./support/engine";
import { mutationsOf, openFixture, runningOn, secretsOf, type Fixture } from "./support/fixture";

const request = { talosVersion: "v1.13.0", kubernetesVersion: "1.35.1" };
const move = "Talos 1.12.0 → 1.13.0, reboot, ~3 min";
const pending = [
  "2 hops, 5 reboots, ~27 min: Kubernetes 1.34.1 → 1.35.1, Talos 1.12.0 → 1.13.0",
  "back up etcd before the first change",
  "upgrade control-plane nodes one at a time, database primaries and the etcd leader last",
  "hop 1 of 2: Kubernetes 1.34.1 → 1.35.1 with 1 kubelet (the requested version), ~11 min",
  "hop 2 of 2: Talos 1.12.0 → 1.13.0 with kubelet 1.35.1 (the requested version), ~16 min",
  `[demo-control-plane-1 10.5.0.2] ${move}`,
  `[demo-control-plane-2 10.5.0.3] ${move}`,
  `[demo-control-plane-3 10.5.0.4] ${move}`,
  `[demo-worker-1 10.5.0.5] ${move}`,
  `[demo-worker-2 10.5.0.6] ${move}`,
];

const clusterWithPdb = {
  controlPlanes: 3,
  workers: 2,
  workloads: [{ namespace: "default", name: "web", replicas: 3, minAvailable: 2 }],
};

describe("engine: the lifecycle of a cluster in a stack", function () {
  let fixture: Fixture;
  const outputs: string[] = [];
  const run = async (...argv: readonly string[]): Promise<CommandOutcome> => {
    const outcome = await fixture.engine.run("dev", ...argv);
    outputs.push(outcome.output);
    return outcome;
  };

  before(async () => {
    const environment = { PULUMI_TALOS_UPGRADE_PACE: "0.05" };
    fixture = await openFixture({ sim: clusterWithPdb, checker: {}, engine: { environment } });
    await fixture.openStack("dev");
  });

  after(() => {
    fixture.close();
  });

  it("adopts a running cluster without changing it", async () => {
    succeed(await run("up", "--yes", "--skip-preview"));
    assert.deepEqual(mutationsOf(fixture), []);
    const exported = await fixture.engine.outputs("dev");
    assert.equal(exported["talosVersion"], "1.12.0");
    assert.equal(exported["kubernetesVersion"], "1.34.1");
    assert.deepEqual(exported["plan"], []);
    assert.equal(exported["lastUpgrade"], null);
  });

  it("plans nothing if the requested versions run, and accepts a v prefix", async () => {
    fixture.configure({ talosVersion: "v1.12.0" });
    succeed(await run("preview", "--expect-no-changes"));
  });

  it("shows every pending step in the preview, as text and as JSON, and changes nothing", async () => {
    fixture.configure(request);
    const text = succeed(await run("preview", "--diff")).output;
    for (const line of pending) assert.ok(text.includes(line.slice(0, 80)), `${line}\n${text}`);
    assert.match(text, /~ talosVersion\s*: "1\.12\.0" => "v1\.13\.0"/);
    const digest = await fixture.engine.preview("dev");
    assert.deepEqual(clusterIn(digest).newState?.inputs?.["plan"], pending);
    assert.equal(clusterIn(digest).op, "update");
    assert.deepEqual(mutationsOf(fixture), []);
  });

  it("upgrades with up, and the cluster itself confirms it", async () => {
    const { output } = succeed(await run("up", "--yes", "--event-log", eventLog()));
    assert.match(output, /demo-control-plane-1: Rebooting, /);
    const diagnostics = output.slice(output.lastIndexOf("Diagnostics:"));
    assert.match(diagnostics, /Talos 1\.13\.0 on 5 nodes/);
    assert.doesNotMatch(diagnostics, /Hop \d|runs Talos/);
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.35.1",
      "demo-control-plane-2 1.13.0 1.35.1",
      "demo-control-plane-3 1.13.0 1.35.1",
      "demo-worker-1 1.13.0 1.35.1",
      "demo-worker-2 1.13.0 1.35.1",
    ]);
    assert.deepEqual(fixture.simulator.sim.violations, []);
  });

  it("exports the live versions and the verified backup", async () => {
    const exported = await fixture.engine.outputs("dev");
    assert.equal(exported["talosVersion"], "1.13.0");
    assert.equal(exported["kubernetesVersion"], "1.35.1");
    assert.deepEqual(exported["plan"], []);
    const { backup, from, to } = exported["lastUpgrade"] as LastUpgrade;
    assert.deepEqual(from, { talosVersion: "1.12.0", kubernetesVersion: "1.34.1" });
    assert.deepEqual(to, { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" });
    // The size is that of the snapshot, and encryption adds a little.
    assert.ok(backup.size > 0 && statSync(backup.path).size > backup.size);
    assert.equal(statSync(backup.path).mode & 0o777, 0o600);
    assert.match(backup.sha256, /^[0-9a-f]{64}$/);
  });

  it("shows the plan of the next upgrade as additions only", async () => {
    fixture.configure({ ...request, talosVersion: "1.13.4" });
    const { output } = await run("preview", "--diff");
    fixture.configure(request);
    assert.match(output, /^ +\+ +\[0\]: "5 reboots/m);
    assert.doesNotMatch(output, /^ +[~-] +\[\d+\]/m);
    assert.match(output, /~ talosVersion\s*: "v1\.13\.0" => "1\.13\.4"/);
  });

  it("stores renewed credentials in one update that changes no node, and then has nothing pending", async () => {
    const before = mutationsOf(fixture).length;
    const talosconfig = await fixture.simulator.sign({});
    assert.notEqual(talosconfig, fixture.simulator.talosconfig);
    await fixture.engine.setSecret("dev", "talosconfig", talosconfig);
    succeed(await run("up", "--yes", "--skip-preview"));
    assert.equal(mutationsOf(fixture).length, before);
    succeed(await run("preview", "--expect-no-changes"));
  });

  it("does not touch the cluster on refresh or destroy, and reports that", async () => {
    const before = mutationsOf(fixture).length;
    succeed(await run("refresh", "--yes", "--skip-preview"));
    const { output } = succeed(await run("destroy", "--yes", "--skip-preview"));
    assert.match(output, /The cluster is not changed/);
    assert.equal(mutationsOf(fixture).length, before);
  });

  it("leaks no secret into the state, output, event log or remaining files", () => {
    const { directory: dir } = fixture.engine;
    const stored = [...textsBelow(join(dir, "state")), readFileSync(eventLog(), "utf8")].join();
    const printed = outputs.join("\n");
    assert.ok(printed.includes("demo-control-plane-1") && stored.includes("demo-control-plane-1"));
    assert.ok(secretsOf(fixture).length > 4);
    for (const secret of secretsOf(fixture)) {
      assert.ok(!stored.includes(secret), "a secret is in the state or the event log");
      assert.ok(!printed.includes(secret), "a secret was printed");
    }
    const left = readdirSync(join(dir, "tmp")).filter((name) => name.includes("talos"));
    assert.deepEqual(left, []);
  });

  const eventLog = () => join(fixture.engine.directory, "events.log");
});

function textsBelow(dir: string): string[] {
  return readdirSync(dir, { recursive: true, encoding: "utf8" })
    .map((name) => join(dir, name))
    .filter((path) => statSync(path).isFile())
    .map((path) => readFileSync(path, "utf8"));
}

interface LastUpgrade {
  readonly from: object;
  readonly to: object;
  readonly backup: { readonly path: string; readonly size: number; readonly sha256: string };
}
