import assert from "node:assert/strict";
import { resolve } from "node:path";
import { execa } from "execa";
import { kubernetesLeases } from "../../../provider/adapters/kubernetes/kubernetes-leases";
import { withoutHolder } from "../../../provider/lease/lease";
import type { Leases } from "../../../provider/ports/leases";
import { systemClock } from "../../../provider/adapters/system/clock";
import { armFault } from "../../../simulator/cluster/faults";
import { fail, storedCluster } from "./support/engine";
import { mutationsOf, openFixture, runningOn, type Fixture, whenLogged } from "./support/fixture";

const program = resolve(__dirname, "../../../cli/pulumi-talos-upgrade.js");
const key = { namespace: "kube-system", name: "pulumi-talos-upgrade" };

describe("engine: the cluster's Lease", () => {
  let fixture: Fixture;
  let leases: Leases;
  const request = {
    talosVersion: "1.13.0",
    kubernetesVersion: "1.34.1",
    lease: { durationSeconds: 15 },
  };

  before(async () => {
    fixture = await openFixture({ sim: { workers: 2 } });
    await fixture.openStack("dev");
    fixture.configure(request);
    leases = kubernetesLeases(fixture.simulator.kubeconfig, { clock: systemClock });
  });

  after(() => {
    fixture.close();
  });

  it("blocks a second run, which prints the holder and the commands to use", async () => {
    const now = systemClock.now();
    const held = await leases.create({
      ...key,
      holder: "alice@laptop, stack prod, process 1, run 1",
      durationMs: 3_600_000,
      acquiredAt: now,
      renewedAt: now,
      transitions: 0,
      annotations: {},
    });
    const output = await fixture.fails("up");
    assert.match(output, /owned by alice@laptop, stack prod, process 1/);
    assert.match(output, /pulumi-talos-upgrade stop[^]*pulumi-talos-upgrade unlock/);
    assert.match(output, /Code: LEASE_HELD/);
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.12.0 1.34.1",
      "demo-worker-1 1.12.0 1.34.1",
      "demo-worker-2 1.12.0 1.34.1",
    ]);
    await leases.replace(withoutHolder(held));
  });

  it("delivers a stop request to its holder", async () => {
    const letBoot = armFault(fixture.simulator.sim, {
      kind: "node-stays-down",
      node: "demo-worker-1",
    });
    const run = fixture.start("up");
    const stopping = run.waitForOutput(/Stopping: /);
    await whenLogged(fixture, ({ node, action }) => node === "demo-worker-1" && action === "down");
    await execa("node", [program, "stop", "--talosconfig", fixture.simulator.talosconfigPath]);
    await stopping;
    letBoot();
    const output = fail(await run.ended);
    assert.match(output, /Stopping: \S+ requested it at \S+, through the cluster's Lease/);
    assert.match(output, /Code: RUN_STOPPED/);
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.34.1",
      "demo-worker-1 1.13.0 1.34.1",
      "demo-worker-2 1.12.0 1.34.1",
    ]);
    assert.equal((await leases.read(key))?.holder, "");
  });

  it("is released by the resuming run", async () => {
    await fixture.succeeds("up");
    assert.equal((await leases.read(key))?.holder, "");
    await fixture.succeeds("preview --expect-no-changes");
  });
});

/** Uses the upgrade API of Talos 1.13: on 1.12 a node whose installer fails reboots into its old system. */
const start = { talosVersion: "1.13.0", kubernetesVersion: "1.35.0" };
const request = { talosVersion: "1.13.9", kubernetesVersion: "1.36.0" };

/** In the order of an upgrade; the last two are workers. */
const halfWay = [
  "demo-control-plane-1 1.13.9 1.36.0",
  "demo-worker-1 1.13.0 1.36.0",
  "demo-worker-2 1.13.0 1.35.0",
];

describe("engine: a run that fails in the middle", () => {
  let fixture: Fixture;
  let clearFault: () => void;

  before(async () => {
    fixture = await openFixture({ sim: { workers: 2, ...start } });
    await fixture.openStack("dev");
    fixture.configure(request);
    clearFault = armFault(fixture.simulator.sim, {
      kind: "installer-fails",
      node: "demo-worker-1",
    });
  });

  after(() => {
    fixture.close();
  });

  it("stops and reports the error", async () => {
    assert.match(await fixture.fails("up"), /Code: NODE_NOT_UPGRADED/);
    assert.deepEqual(runningOn(fixture), halfWay);
  });

  it("stores the actual versions and the error message in the state", () => {
    const { outputs, initErrors = [] } = storedCluster(fixture.engine, "dev");
    assert.deepEqual(
      outputs.nodes.map(({ name, talosVersion }) => `${name} ${talosVersion}`),
      halfWay.map((line) => line.replace(/ \S+$/, "")),
    );
    // The last kubelet changes together with its Talos.
    assert.equal(outputs.kubernetesVersion, "1.35.0");
    assert.deepEqual(movesIn(outputs.plan), ["demo-worker-1", "demo-worker-2"]);
    assert.equal(initErrors.length, 1);
    const lines = (initErrors[0] ?? "").split(/\n(?=Why|Changed so far|Cluster now|Do next|Code)/);
    assert.equal(lines.length, 6, initErrors[0]);
    const [title = "", why = "", changed = "", now = "", next = "", code = ""] = lines;
    assert.match(now, /3 of 3 nodes Ready/);
    assert.match(next, /read-backup .*demo-worker-1/);
    assert.equal(title, "A node did not upgrade.");
    assert.match(why, /^Why: demo-worker-1 has not rebooted into Talos 1\.13\.9 /);
    assert.match(
      changed,
      /^Changed so far: .*; Talos 1\.13\.0 → 1\.13\.9 on demo-control-plane-1;/,
    );
    assert.match(changed, /; kubelet 1\.35\.0 → 1\.36\.0 on 2 nodes[;.]/);
    assert.match(next, /^ +pulumi up --stack dev$/m);
    assert.equal(code, "Code: NODE_NOT_UPGRADED");
  });

  it("shows the remaining work in the preview, also after a refresh", async () => {
    const before = mutationsOf(fixture).length;
    const plan = await fixture.plan();
    assert.ok(plan.includes("back up etcd before the first change"), plan.join("\n"));
    assert.ok(!plan.some((line) => line.includes("Kubernetes 1.35.0 →")), plan.join("\n"));
    assert.deepEqual(movesIn(plan), ["demo-worker-1", "demo-worker-2"]);
    await fixture.succeeds("refresh");
    const { outputs } = storedCluster(fixture.engine, "dev");
    assert.deepEqual(
      outputs.nodes.map(({ talosVersion }) => talosVersion),
      ["1.13.9", "1.13.0", "1.13.0"],
    );
    assert.deepEqual(await fixture.plan(), plan);
    assert.equal(mutationsOf(fixture).length, before);
  });

  it("is resumed by the next up with unchanged inputs and its own backup", async () => {
    clearFault();
    await fixture.succeeds("up");
    assert.deepEqual(
      runningOn(fixture),
      halfWay.map((line) => line.replace(/ .*/, " 1.13.9 1.36.0")),
    );
    const { log } = fixture.simulator.sim;
    const downs = log.filter(({ action }) => action === "down").map(({ node }) => node);
    assert.deepEqual(downs, ["demo-control-plane-1", "demo-worker-1", "demo-worker-2"]);
    assert.equal(log.filter(({ action }) => action === "etcd-snapshot").length, 2);
    assert.equal(storedCluster(fixture.engine, "dev").initErrors, undefined);
    await fixture.succeeds("preview --expect-no-changes");
  });
});

/** Nodes that are upgraded, in order. */
function movesIn(plan: readonly string[]): readonly string[] {
  return plan.flatMap((line) => /^\[(\S+) .*→/.exec(line)?.[1] ?? []);
}
