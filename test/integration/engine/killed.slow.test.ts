import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import { fail } from "./support/engine";
import { openFixture, runningOn, type Fixture, whenLogged } from "./support/fixture";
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
async function openUpgrade(workers: number): Promise<Fixture> {
  const fixture = await openFixture({ sim: { workers } });
  await fixture.openStack("dev");
  await fixture.succeeds("up");
  fixture.configure(request);
  return fixture;
}

function whenFirstWorkerIsDown(fixture: Fixture): Promise<void> {
  return whenLogged(fixture, ({ node, action }) => node === "demo-worker-1" && action === "down");
}

function holderOf({ simulator }: Fixture): unknown {
  const lease = simulator.sim.kubernetes.get("Lease", "kube-system", "pulumi-talos-upgrade");
  return (lease?.["spec"] as { readonly holderIdentity?: string } | undefined)?.holderIdentity;
}

function talosOn(fixture: Fixture): readonly (string | undefined)[] {
  return runningOn(fixture).map((line) => line.split(" ")[1]);
}

describe("engine: SIGTERM to the provider while no node is down", () => {
  let fixture: Fixture;

  before(async function () {
    requireProcesses(this);
    fixture = await openUpgrade(1);
  });

  after(() => {
    fixture.close();
  });

  it("releases the Lease and cleans up, so that the next up starts immediately", async () => {
    const up = fixture.start("up");
    await whenLogged(fixture, ({ action }) => action === "etcd-snapshot");
    assert.notEqual(holderOf(fixture), undefined);
    signalProvider(fixture, "SIGTERM");
    const output = fail(await up.ended);
    await whenProviderExits(fixture);
    assert.match(output, /The Lease kube-system\/pulumi-talos-upgrade is released\./);
    assert.equal(holderOf(fixture), undefined);
    assert.deepEqual(secretDirectoriesOf(fixture), []);
    const next = await fixture.succeeds("up");
    assert.doesNotMatch(next.output, /takes it over/);
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0"]);
    await assertNothingLeft(fixture);
  });
});

describe("engine: Ctrl-C twice while a node is upgraded", () => {
  let fixture: Fixture;

  before(async function () {
    requireProcesses(this);
    fixture = await openUpgrade(2);
  });

  after(() => {
    fixture.close();
  });

  it("exits immediately with talosctl, leaves no secrets, and reports what was in flight", async () => {
    const letBoot = armFault(fixture.simulator.sim, {
      kind: "node-stays-down",
      node: "demo-worker-1",
    });
    const up = fixture.start("up");
    await whenFirstWorkerIsDown(fixture);
    assert.equal(secretDirectoriesOf(fixture).length, 1);
    const stopping = up.waitForOutput(/Stopping: Pulumi was interrupted/);
    up.signal("SIGINT");
    await stopping;
    up.signal("SIGINT");
    const output = fail(await up.ended);
    letBoot();
    await whenProviderExits(fixture);
    assert.deepEqual(secretDirectoriesOf(fixture), []);
    // Pulumi kills a provider that has not exited within five seconds, and then it prints nothing
    // (sdk/go/common/util/cmdutil/child_unix.go).
    assert.match(output, /Ended by SIGINT at: demo-worker-1: /);
    assert.match(output, /In flight: demo-worker-1, .*the boot of \S+\. The Lease \S+ is kept/);
  });

  it("is resumed immediately by the next up, which restores the cordon", async () => {
    const { output } = await fixture.succeeds("up");
    assert.match(
      output,
      /was left by its holder\. This run takes it over; in flight: demo-worker-1/,
    );
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0", "1.13.0"]);
    assert.deepEqual(cordonedNodes(fixture.simulator.sim), []);
    await fixture.succeeds("preview --expect-no-changes");
    await assertNothingLeft(fixture);
  });
});

describe("engine: the Pulumi CLI is killed while a node is upgraded", () => {
  let fixture: Fixture;

  before(async function () {
    requireProcesses(this);
    fixture = await openUpgrade(2);
  });

  after(() => {
    endLanguageHostsOf(fixture);
    fixture.close();
  });

  it("finishes the current node, starts no other, and exits", async () => {
    // Gives the provider time to notice that its engine is gone.
    armFault(fixture.simulator.sim, { kind: "boot-slow", node: "demo-worker-1", ms: 600_000 });
    const up = fixture.start("up");
    await whenFirstWorkerIsDown(fixture);
    up.signal("SIGKILL");
    assert.equal((await up.ended).exitCode, -1);
    assert.notDeepEqual(providerProcessesOf(fixture), []);
    await whenProviderExits(fixture);
    assert.deepEqual(secretDirectoriesOf(fixture), []);
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0", "1.12.0"]);
    await assertNothingLeft(fixture, { but: ["record"] });
  });

  it("is resumed by the next up, once the stack lock is removed", async () => {
    await fixture.engine.cancel("dev");
    await fixture.succeeds("up");
    assert.deepEqual(talosOn(fixture), ["1.13.0", "1.13.0", "1.13.0"]);
    await fixture.succeeds("preview --expect-no-changes");
    await assertNothingLeft(fixture);
  });
});
