import assert from "node:assert/strict";
import { watchInvariants } from "../../simulator/invariants";
import { cordonAnnotation } from "../../provider/model/node";
import { assertLike } from "../support/assert-like";
import { cordonByHuman, cordonedNodes } from "./node-objects";
import { assertDone, assertNoViolation, assertSettled, mutations } from "./assertions";
import { simulate } from "./simulate";

describe("adoption and resumption", () => {
  it("an up-to-date cluster is not changed, and its live state is returned", async () => {
    const simulation = simulate({
      sim: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
    });
    const result = await simulation.start().run();
    assertDone(result);
    assert.deepEqual(mutations(simulation.sim), []);
    assert.deepEqual(result.pending, []);
    assert.deepEqual(result.changed, []);
    assert.equal(result.backup, undefined);
    assert.deepEqual(
      result.snapshot.nodes.map(({ talosVersion }) => talosVersion),
      Array(5).fill("1.13.0"),
    );
    assert.equal(result.talosctl?.advice, "");
  });

  it("a stale profile of a finished cluster is the only thing that is written", async () => {
    const profile = "/srv/program/cluster.yaml";
    const simulation = simulate({
      sim: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
      request: { profile },
    });
    const text = "# ours\ntalos:\n  version: v1.12.0 # old\n  kubernetes_version: v1.34.1\n";
    const engine = simulation.start();
    await engine.ports.files.writeText(profile, text, 0o644);
    assertDone(await engine.run());
    assert.equal(
      await engine.ports.files.readText(profile),
      "# ours\ntalos:\n  version: v1.13.0 # old\n  kubernetes_version: v1.35.1\n",
    );
    assert.deepEqual(mutations(simulation.sim), []);
  });

  it("the profile is written last, and only with what the cluster has reached", async () => {
    const profile = "/srv/program/cluster.yaml";
    const simulation = simulate({ request: { profile } });
    const text = "talos:\n  version: v1.12.0\n  kubernetes_version: v1.34.1\n";
    const engine = simulation.start();
    await engine.ports.files.writeText(profile, text, 0o644);
    assertDone(await engine.run());
    assert.match((await engine.ports.files.readText(profile)) ?? "", /v1\.13\.0[^]*v1\.35\.1/);
    await assertSettled(simulation);
  });

  it("a node that a human cordoned stays cordoned and keeps no health check waiting for long", async () => {
    const simulation = simulate({ sim: { workers: 3 } });
    const { sim, clock } = simulation;
    cordonByHuman(sim, "demo-worker-2");
    const checker = watchInvariants(sim);
    assertDone(await simulation.start().run());
    checker.finish();
    assertNoViolation(sim);
    assert.deepEqual(cordonedNodes(sim), ["demo-worker-2"]);
    assert.ok(clock.now() < 3_600_000);
    await assertSettled(simulation);
  });

  it("a cordon left by a killed run is removed even if nothing else is pending", async () => {
    const simulation = simulate({
      sim: { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" },
    });
    const { sim } = simulation;
    leaveCordon(simulation, "demo-worker-1", "false");
    leaveCordon(simulation, "demo-worker-2", "true");
    const engine = simulation.start();
    assertLike((await engine.plan()).plan.lines, [
      "back up etcd …",
      "uncordon node demo-worker-1 …",
      "remove … annotation … demo-worker-2 … stays cordoned",
    ]);
    const result = await engine.run();
    assertDone(result);
    assert.deepEqual(cordonedNodes(sim), ["demo-worker-2"]);
    assert.deepEqual(result.changed, ["demo-worker-1 is schedulable again"]);
    await assertSettled(simulation);
  });

  it("upgradeType k8s reboots no node", async () => {
    const simulation = simulate({
      request: { upgradeType: "k8s", talosVersion: undefined },
    });
    assertDone(await simulation.start().run());
    const rebooted = mutations(simulation.sim).filter((line) => / upgrade | reboot /.test(line));
    assert.deepEqual(rebooted, []);
  });
});

function leaveCordon(
  { sim }: ReturnType<typeof simulate>,
  name: string,
  wasUnschedulable: string,
): void {
  const node = sim.kubernetes.get("Node", undefined, name);
  assert.ok(node !== undefined);
  node.metadata.annotations = {
    ...node.metadata.annotations,
    [cordonAnnotation]: wasUnschedulable,
  };
  const spec = { ...(node.spec as Record<string, unknown>), unschedulable: true };
  sim.kubernetes.update({ ...node, spec });
  sim.log.length = 0;
}
