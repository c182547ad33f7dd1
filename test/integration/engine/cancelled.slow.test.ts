import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import type { LogEntry } from "../../../simulator/cluster/types";
import { fail } from "./support/engine";
import { openFixture, runningOn, type Fixture, whenLogged } from "./support/fixture";
import { assertNothingLeft, requireProcesses, providerProcessesOf } from "./support/traces";

describe("engine: Ctrl-C while a node is upgraded", () => {
  let fixture: Fixture;
  const request = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

  before(async function () {
    requireProcesses(this);
    fixture = await openFixture({ sim: { workers: 2 } });
    await fixture.openStack("dev");
    fixture.configure(request);
  });

  after(() => {
    fixture.close();
  });

  it("finishes the node, starts no other, and stores the partial state", async () => {
    const letBoot = armFault(fixture.simulator.sim, {
      kind: "node-stays-down",
      node: "demo-worker-1",
    });
    const up = fixture.start("up");
    const stopping = up.waitForOutput(/Stopping: /);
    await whenLogged(fixture, ({ node, action }) => node === "demo-worker-1" && action === "down");
    up.signal("SIGINT");
    await stopping;
    letBoot();
    const output = fail(await up.ended);
    assert.match(output, /Stopping: Pulumi was interrupted\. The run starts no new change/);
    assert.match(output, /The run stopped before demo-worker-2 went down/);
    assert.match(output, /Changed so far: .*Talos 1\.12\.0 → 1\.13\.0 on 2 nodes/);
    assert.match(output, /Do next: .*\n +pulumi up --stack dev\n[^]*Code: RUN_STOPPED/);
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.13.0 1.34.1",
      "demo-worker-1 1.13.0 1.34.1",
      "demo-worker-2 1.12.0 1.34.1",
    ]);
    assert.match(fixture.engine.state("dev"), /"initErrors"[^]*RUN_STOPPED/);
    await assertNothingLeft(fixture, { but: ["record"] });
  });

  it("plans only what is left", async () => {
    const plan = await fixture.plan();
    assert.deepEqual(
      plan.flatMap((line) => /^\[(\S+) .*→/.exec(line)?.[1] ?? []),
      ["demo-worker-2"],
    );
  });

  it("is resumed by the next up", async () => {
    await fixture.succeeds("up");
    assert.deepEqual(
      runningOn(fixture).map((line) => line.split(" ")[1]),
      ["1.13.0", "1.13.0", "1.13.0"],
    );
    assert.doesNotMatch(fixture.engine.state("dev"), /"initErrors"/);
    await fixture.succeeds("preview --expect-no-changes");
    await assertNothingLeft(fixture);
  });
});

describe("engine: Ctrl-C during talosctl upgrade-k8s", () => {
  let fixture: Fixture;
  const isRunning = (): boolean =>
    providerProcessesOf(fixture).some((line) => line.includes(" upgrade-k8s "));
  const isOf =
    (component: string) =>
    ({ action, node, detail }: LogEntry): boolean =>
      action === "apply-configuration" &&
      node === "demo-control-plane-1" &&
      detail.includes(component);

  before(async function () {
    requireProcesses(this);
    // The interrupt must reach talosctl through Pulumi and our provider before the run upgrades the kubelets.
    fixture = await openFixture({ sim: { durations: { staticPodRestart: 120_000 } } });
    await fixture.openStack("dev");
    const request = { kubernetesVersion: "1.35.1", upgradeType: "k8s" };
    fixture.configure(request);
  });

  after(() => {
    fixture.close();
  });

  it("interrupts it, observes the cluster, and stores the partial state", async () => {
    const up = fixture.start("up");
    // The dry run precedes this patch, and the trial of kube-proxy follows it.
    await whenLogged(fixture, isOf("kube-proxy"));
    const { log } = fixture.simulator.sim;
    await whenLogged(fixture, (entry) => entry === log.at(-1) && isRunning());
    up.signal("SIGINT");
    const output = fail(await up.ended);
    assert.match(output, /Stopping: Pulumi was interrupted/);
    assert.match(output, /Code: RUN_STOPPED/);
    // The baselines stay on the Nodes until the next run has verified the upgrade.
    await assertNothingLeft(fixture, { but: ["record", "annotation"] });
    // The kubelets change last.
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.12.0 1.34.1",
      "demo-worker-1 1.12.0 1.34.1",
    ]);
    const { kubernetesVersion } = stateOf(fixture);
    assert.equal(kubernetesVersion, "1.34.1");
    assert.match(fixture.engine.state("dev"), /"initErrors"[^]*RUN_STOPPED/);
  });

  it("is planned again by the preview and resumed by the next up", async () => {
    const plan = (await fixture.plan()).join("\n");
    assert.match(plan, /Kubernetes .*1\.35\.1/);
    await fixture.succeeds("up");
    assert.deepEqual(runningOn(fixture), [
      "demo-control-plane-1 1.12.0 1.35.1",
      "demo-worker-1 1.12.0 1.35.1",
    ]);
    assert.equal(stateOf(fixture).kubernetesVersion, "1.35.1");
    await assertNothingLeft(fixture);
  });
});

function stateOf({ engine }: Fixture): { readonly kubernetesVersion?: string } {
  const { checkpoint } = JSON.parse(engine.state("dev")) as {
    checkpoint: {
      latest: { resources: { urn: string; outputs?: { kubernetesVersion?: string } }[] };
    };
  };
  const cluster = checkpoint.latest.resources.find(({ urn }) => urn.includes("talos:Talos::"));
  return cluster?.outputs ?? {};
}
