import assert from "node:assert/strict";
import { simulate } from "../../../../simulation/simulate";
import { replan, limitPlanGrowth, withInFlight } from "../../../../../provider/run/job/replan";
import { armFault } from "../../../../../simulator/cluster/faults";
import { buildSnapshot } from "../../../../support/snapshot-builder";
import { makePlan } from "../../../../../provider/plan/make-plan";
import { buildRequest } from "../../../../support/request-builder";

describe("replan", () => {
  it("replaces the snapshot and the plan with the live state", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const node = sim.nodes.get("demo-worker-1");
    assert.ok(node !== undefined);
    node.running = { ...node.running, talosVersion: "1.13.0" };
    await settle(replan(run));
    const seen = run.snapshot.nodes.find(({ name }) => name === "demo-worker-1");
    assert.equal(seen?.talosVersion, "1.13.0");
    const pending = run.planned.plan.changes.flatMap((change) =>
      change.kind === "upgrade-worker" ? [change.node] : [],
    );
    assert.deepEqual(pending, ["demo-worker-2"]);
    assert.equal(run.before.nodes.find(({ name }) => name === seen.name)?.talosVersion, "1.12.0");
  });

  it("does not wait for a node in flight", async () => {
    const { sim, settle, start, clock } = simulate();
    const run = await start().begin();
    const node = sim.nodes.get("demo-worker-1");
    assert.ok(node !== undefined);
    node.isUp = false;
    run.progress.nodes.startUpgrade(node.name);
    const { lines } = run.planned.plan;
    await settle(replan(run));
    assert.ok(clock.now() < 10_000);
    assert.deepEqual(run.planned.plan.lines, lines);
  });

  it("counts only a plan that has grown", async () => {
    const { sim, settle, start } = simulate();
    const engine = start();
    const run = await engine.begin();
    const additions = () =>
      engine.ports.reporter.lines.filter(({ text }) => text.includes("plan grew"));
    await settle(replan(run));
    assert.equal(additions().length, 0);
    armFault(sim, { kind: "operator-adds-worker", name: "late" });
    await settle(replan(run));
    assert.equal(additions().length, 1);
  });

  it("does not count the hops that have waited for a clean-up", async () => {
    const { settle, start } = simulate();
    const run = await start().begin();
    const { plan } = run.planned;
    run.planned = { kind: "plan", plan: { ...plan, changes: [], hops: [], waiting: plan.hops } };
    await settle(replan(run));
    assert.deepEqual([run.planned.plan.changes, run.progress.timesGrown], [plan.changes, 0]);
  });

  it("drops the record of a replaced machine", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    for (const node of ["demo-worker-1", "demo-worker-2"])
      run.changes.noteBoot(node, { to: "1.13.0", previousBootId: "" });
    armFault(sim, { kind: "operator-replaces-worker", node: "demo-worker-1" });
    await settle(replan(run));
    assert.deepEqual([...run.changes.upgraded.keys()], ["demo-worker-2"]);
  });

  it("waits for an unreachable node, then gives up", async () => {
    const { sim, clock, settle, start } = simulate();
    const run = await start().begin();
    const node = sim.nodes.get("demo-worker-1");
    assert.ok(node !== undefined);
    node.isUp = false;
    clock.after(30_000, () => void (node.isUp = true));
    await settle(replan(run));
    node.isUp = false;
    await assert.rejects(settle(replan(run)), /demo-worker-1[^]*Code: CLUSTER_NOT_OBSERVABLE$/);
  });
});

const healthy = buildSnapshot();

const down = {
  ...healthy,
  nodes: healthy.nodes.filter(({ name }) => name !== "demo-worker-1"),
  unreadable: [{ name: "demo-worker-1", address: "10.5.1.2", role: undefined, reason: "down" }],
};

describe("withInFlight", () => {
  it("substitutes the last known state of an unreachable node in flight", () => {
    assert.deepEqual(withInFlight(down, healthy, new Set(["demo-worker-1"])), healthy);
  });

  it("does not hide other unreachable nodes", () => {
    assert.equal(withInFlight(down, healthy, new Set(["demo-worker-2"])), down);
  });

  it("does not restore a node that has left the cluster", () => {
    const gone = { ...down, unreadable: [] };
    assert.equal(withInFlight(gone, healthy, new Set(["demo-worker-1"])), gone);
  });
});

const onlyTalos = { kubernetesVersion: "1.35.1" };

function planFor(workers: number) {
  return makePlan(buildSnapshot({ workers, ...onlyTalos }), buildRequest()).plan;
}

describe("limitPlanGrowth", () => {
  it("does not count a plan that shrinks or stays the same", async () => {
    const run = await simulate({ sim: onlyTalos }).start().begin();
    assert.doesNotThrow(() => {
      for (let round = 0; round < 11; round += 1) {
        limitPlanGrowth(run, planFor(3), planFor(2));
        limitPlanGrowth(run, planFor(3), planFor(3));
      }
    });
  });

  it("allows as many additions as the cluster has nodes, and at least ten", async () => {
    const run = await simulate({ sim: onlyTalos }).start().begin();
    for (let round = 0; round < 10; round += 1) limitPlanGrowth(run, planFor(2), planFor(3));
    assert.throws(() => {
      limitPlanGrowth(run, planFor(2), planFor(3));
    }, /11 times[^]*demo-worker-3[^]*Code: CLUSTER_KEEPS_CHANGING$/);
    const large = await simulate({ sim: { ...onlyTalos, workers: 12 } })
      .start()
      .begin();
    for (let round = 0; round < 15; round += 1) limitPlanGrowth(large, planFor(2), planFor(3));
    assert.throws(() => {
      limitPlanGrowth(large, planFor(2), planFor(3));
    }, /CLUSTER_KEEPS_CHANGING/);
  });

  it("resets the reached Kubernetes version if a node with another kubelet joins", async () => {
    const run = await simulate({ sim: onlyTalos }).start().begin();
    run.progress.verification.expectKubernetes("1.35.1");
    limitPlanGrowth(run, planFor(2), planFor(3));
    assert.equal(run.progress.verification.kubernetesVersion, "1.35.1");
    limitPlanGrowth(run, planFor(2), makePlan(buildSnapshot(), buildRequest()).plan);
    assert.equal(run.progress.verification.kubernetesVersion, undefined);
  });
});
