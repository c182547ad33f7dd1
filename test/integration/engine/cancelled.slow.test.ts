import assert from "node:assert/strict";
import { armFault } from "../../../simulator/cluster/faults";
import type { LogEntry } from "../../../simulator/cluster/types";
import { fail } from "./support/engine";
import { openStage, runningOn, type Stage, whenLogged } from "./support/stage";
import { assertNothingLeft, requireProcesses, providerProcessesOf } from "./support/traces";

describe("engine: Ctrl-C while a node is upgraded", () => {
  let stage: Stage;
  const request = { talosVersion: "1.13.0", kubernetesVersion: "1.34.1" };

  before(async function () {
    requireProcesses(this);
    stage = await openStage({ sim: { workers: 2 } });
    await stage.openStack("dev");
    stage.configure(request);
  });

  after(() => {
    stage.close();
  });

  it("finishes the node, starts no other, and stores the partial state", async () => {
    const letBoot = armFault(stage.simulator.sim, {
      kind: "node-stays-down",
      node: "demo-worker-1",
    });
    const up = stage.start("up");
    const stopping = up.waitForOutput(/Stopping: /);
    await whenLogged(stage, ({ node, action }) => node === "demo-worker-1" && action === "down");
    up.signal("SIGINT");
    await stopping;
    letBoot();
    const output = fail(await up.ended);
    assert.match(output, /Stopping: Pulumi was interrupted\. The run starts no new change/);
    assert.match(output, /The run stopped before demo-worker-2 went down/);
    assert.match(output, /Changed so far: .*Talos 1\.12\.0 → 1\.13\.0 on .*demo-worker-1/);
    assert.match(output, /Do next: Run pulumi up again[^]*Code: RUN_STOPPED/);
    assert.deepEqual(runningOn(stage), [
      "demo-control-plane-1 1.13.0 1.34.1",
      "demo-worker-1 1.13.0 1.34.1",
      "demo-worker-2 1.12.0 1.34.1",
    ]);
    assert.match(stage.engine.state("dev"), /"initErrors"[^]*RUN_STOPPED/);
    await assertNothingLeft(stage, { but: ["record"] });
  });

  it("plans only what is left", async () => {
    const plan = await stage.plan();
    assert.deepEqual(
      plan.flatMap((line) => /^\[(\S+) .*→/.exec(line)?.[1] ?? []),
      ["demo-worker-2"],
    );
  });

  it("is resumed by the next up", async () => {
    await stage.succeeds("up");
    assert.deepEqual(
      runningOn(stage).map((line) => line.split(" ")[1]),
      ["1.13.0", "1.13.0", "1.13.0"],
    );
    assert.doesNotMatch(stage.engine.state("dev"), /"initErrors"/);
    await stage.succeeds("preview --expect-no-changes");
    await assertNothingLeft(stage);
  });
});

describe("engine: Ctrl-C during talosctl upgrade-k8s", () => {
  let stage: Stage;
  const isRunning = (): boolean =>
    providerProcessesOf(stage).some((line) => line.includes(" upgrade-k8s "));
  const isOf =
    (component: string) =>
    ({ action, node, detail }: LogEntry): boolean =>
      action === "apply-configuration" &&
      node === "demo-control-plane-1" &&
      detail.includes(component);

  before(async function () {
    requireProcesses(this);
    // The interrupt must reach talosctl through Pulumi and our provider before it upgrades the kubelets.
    stage = await openStage({ sim: { durations: { staticPodRestart: 120_000 } } });
    await stage.openStack("dev");
    const request = { kubernetesVersion: "1.35.1", upgradeType: "k8s" };
    stage.configure(request);
  });

  after(() => {
    stage.close();
  });

  it("interrupts it, observes the cluster, and stores the partial state", async () => {
    const up = stage.start("up");
    await whenLogged(stage, isOf("kube-apiserver"));
    assert.ok(isRunning());
    up.signal("SIGINT");
    const output = fail(await up.ended);
    assert.match(output, /Stopping: Pulumi was interrupted/);
    assert.match(output, /Code: RUN_STOPPED/);
    await assertNothingLeft(stage, { but: ["record"] });
    // talosctl upgrades one component after the other, kubelets last (Talos v1.13
    // pkg/cluster/kubernetes/talos_managed.go).
    assert.deepEqual(runningOn(stage), [
      "demo-control-plane-1 1.12.0 1.34.1",
      "demo-worker-1 1.12.0 1.34.1",
    ]);
    const { kubernetesVersion } = stateOf(stage);
    assert.equal(kubernetesVersion, "1.34.1");
    assert.match(stage.engine.state("dev"), /"initErrors"[^]*RUN_STOPPED/);
  });

  it("is planned again by the preview and resumed by the next up", async () => {
    const plan = (await stage.plan()).join("\n");
    assert.match(plan, /Kubernetes .*1\.35\.1/);
    await stage.succeeds("up");
    assert.deepEqual(runningOn(stage), [
      "demo-control-plane-1 1.12.0 1.35.1",
      "demo-worker-1 1.12.0 1.35.1",
    ]);
    assert.equal(stateOf(stage).kubernetesVersion, "1.35.1");
    await assertNothingLeft(stage);
  });
});

function stateOf({ engine }: Stage): { readonly kubernetesVersion?: string } {
  const { checkpoint } = JSON.parse(engine.state("dev")) as {
    checkpoint: {
      latest: { resources: { urn: string; outputs?: { kubernetesVersion?: string } }[] };
    };
  };
  const cluster = checkpoint.latest.resources.find(({ urn }) => urn.includes("talos:Talos::"));
  return cluster?.outputs ?? {};
}
