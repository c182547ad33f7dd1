import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { fail } from "./support/engine";
import { openStage, runningOn, type Stage, whenLogged } from "./support/stage";
import { cordonedNodes } from "../../simulation/node-objects";
import {
  assertNothingLeft,
  endLanguageHostsOf,
  requireProcesses,
  secretDirectoriesOf,
  signalProvider,
  whenProviderExits,
  providerProcessesOf,
} from "./support/traces";

const request = {
  talosVersion: "1.13.0",
  kubernetesVersion: "1.34.1",
  // Longer than any of these tests: a next run that waited for it would time out.
  lease: { durationSeconds: 600 },
};

/** A stack with one control-plane node and some workers, and a newer Talos requested. */
async function openUpgrade(workers: number): Promise<Stage> {
  const stage = await openStage({ sim: { workers } });
  await stage.openStack("dev");
  await stage.succeeds("up");
  stage.configure(request);
  return stage;
}

function whenFirstWorkerIsDown(stage: Stage): Promise<void> {
  return whenLogged(stage, ({ node, action }) => node === "demo-worker-1" && action === "down");
}

function holderOf({ simulator }: Stage): unknown {
  const lease = simulator.sim.kubernetes.get("Lease", "kube-system", "pulumi-talos-upgrade");
  return (lease?.["spec"] as { readonly holderIdentity?: string } | undefined)?.holderIdentity;
}

function talosOn(stage: Stage): readonly (string | undefined)[] {
  return runningOn(stage).map((line) => line.split(" ")[1]);
}

describe("engine: SIGTERM to the provider while no node is down", () => {
  let stage: Stage;

  before(async function () {
    requireProcesses(this);
    stage = await openUpgrade(1);
  });

  after(() => {
    stage.close();
  });

  it("releases the Lease and cleans up, so that the next up starts immediately", async () => {
    const up = stage.start("up");
    await whenLogged(stage, ({ action }) => action === "etcd-snapshot");
    assert.notEqual(holderOf(stage), undefined);
    signalProvider(stage, "SIGTERM");
    const output = fail(await up.ended);
    await whenProviderExits(stage);
    assert.match(output, /The lease kube-system\/pulumi-talos-upgrade is released\./);
    assert.equal(holderOf(stage), undefined);
    assert.deepEqual(secretDirectoriesOf(stage), []);
    const next = await stage.succeeds("up");
    assert.doesNotMatch(next.output, /taken over|abandoned/);
    assert.deepEqual(talosOn(stage), ["1.13.0", "1.13.0"]);
    await assertNothingLeft(stage);
  });
});

describe("engine: Ctrl-C twice while a node is upgraded", () => {
  let stage: Stage;

  before(async function () {
    requireProcesses(this);
    stage = await openUpgrade(2);
  });

  after(() => {
    stage.close();
  });

  it("exits immediately with talosctl, leaves no secrets, and reports what was in flight", async () => {
    const letBoot = armFault(stage.simulator.sim, {
      kind: "node-stays-down",
      node: "demo-worker-1",
    });
    const up = stage.start("up");
    await whenFirstWorkerIsDown(stage);
    assert.equal(secretDirectoriesOf(stage).length, 1);
    const stopping = up.waitForOutput(/Stopping: Pulumi was interrupted/);
    up.signal("SIGINT");
    await stopping;
    up.signal("SIGINT");
    const output = fail(await up.ended);
    letBoot();
    await whenProviderExits(stage);
    assert.deepEqual(secretDirectoriesOf(stage), []);
    // Pulumi kills a provider that has not exited within five seconds, and then it prints nothing
    // (sdk/go/common/util/cmdutil/child_unix.go).
    assert.match(output, /Ended by SIGINT at: demo-worker-1: /);
    assert.match(output, /In flight: demo-worker-1, .*the boot of \S+\. The lease \S+ is kept/);
  });

  it("is resumed immediately by the next up, which restores the cordon", async () => {
    const { output } = await stage.succeeds("up");
    assert.match(
      output,
      /was left by its holder\. This run takes it over; in flight: demo-worker-1/,
    );
    assert.deepEqual(talosOn(stage), ["1.13.0", "1.13.0", "1.13.0"]);
    assert.deepEqual(cordonedNodes(stage.simulator.sim), []);
    await stage.succeeds("preview --expect-no-changes");
    await assertNothingLeft(stage);
  });
});

describe("engine: the Pulumi CLI is killed while a node is upgraded", () => {
  let stage: Stage;

  before(async function () {
    requireProcesses(this);
    stage = await openUpgrade(2);
  });

  after(() => {
    endLanguageHostsOf(stage);
    stage.close();
  });

  it("finishes the current node, starts no other, and exits", async () => {
    // Gives the provider time to notice that its engine is gone.
    armFault(stage.simulator.sim, { kind: "boot-slow", node: "demo-worker-1", ms: 600_000 });
    const up = stage.start("up");
    await whenFirstWorkerIsDown(stage);
    up.signal("SIGKILL");
    assert.equal((await up.ended).exitCode, -1);
    assert.notDeepEqual(providerProcessesOf(stage), []);
    await whenProviderExits(stage);
    assert.deepEqual(secretDirectoriesOf(stage), []);
    assert.deepEqual(talosOn(stage), ["1.13.0", "1.13.0", "1.12.0"]);
    await assertNothingLeft(stage, { but: ["record"] });
  });

  it("is resumed by the next up, once the stack lock is removed", async () => {
    await stage.engine.cancel("dev");
    await stage.succeeds("up");
    assert.deepEqual(talosOn(stage), ["1.13.0", "1.13.0", "1.13.0"]);
    await stage.succeeds("preview --expect-no-changes");
    await assertNothingLeft(stage);
  });
});
