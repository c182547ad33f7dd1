import assert from "node:assert/strict";
import { simulate } from "../../../simulation/simulate";
import { replan, requireSettling, withInFlight } from "../../../../provider/run/replan";
import { armFault } from "../../../../simulator/cluster/faults";
import { buildSnapshot } from "../../../support/snapshot-builder";
import { makePlan } from "../../../../provider/plan/make-plan";
import { buildRequest } from "../../../support/request-builder";

describe("lookAgain", () => {
  it("replaces the snapshot and the plan by what is live", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    const node = sim.nodes.get("demo-worker-1");
    assert.ok(node !== undefined);
    node.running = { ...node.running, talosVersion: "1.13.0" };
    await settle(replan(run));
    const seen = run.snapshot.nodes.find(({ name }) => name === "demo-worker-1");
    assert.equal(seen?.talosVersion, "1.13.0");
    assert.ok(!run.planned.plan.lines.some((line) => line.includes("worker demo-worker-1")));
    assert.equal(run.before.nodes.find(({ name }) => name === seen.name)?.talosVersion, "1.12.0");
  });

  it("does not wait for a node that is away because of us", async () => {
    const { sim, settle, start, clock } = simulate();
    const run = await start().begin();
    const node = sim.nodes.get("demo-worker-1");
    assert.ok(node !== undefined);
    node.isUp = false;
    run.record.inFlight.add(node.name);
    const { lines } = run.planned.plan;
    await settle(replan(run));
    assert.ok(clock.now() < 10_000);
    assert.deepEqual(run.planned.plan.lines, lines);
  });

  it("counts a plan that has grown, and only that", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    await settle(replan(run));
    assert.equal(run.record.additions, 0);
    armFault(sim, { kind: "operator-adds-worker", name: "late" });
    await settle(replan(run));
    assert.equal(run.record.additions, 1);
  });

  it("forgets what it did to a machine in whose place another one stands", async () => {
    const { sim, settle, start } = simulate();
    const run = await start().begin();
    run.record.upgraded.set("demo-worker-1", "1.13.0").set("demo-worker-2", "1.13.0");
    armFault(sim, { kind: "operator-replaces-worker", node: "demo-worker-1" });
    await settle(replan(run));
    assert.deepEqual([...run.record.upgraded.keys()], ["demo-worker-2"]);
  });

  it("waits for a node that does not answer, and gives up in the end", async () => {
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

const whole = buildSnapshot();

const down = {
  ...whole,
  nodes: whole.nodes.filter(({ name }) => name !== "demo-worker-1"),
  unreadable: [{ name: "demo-worker-1", address: "10.5.1.2", role: undefined, reason: "down" }],
};

describe("withInFlight", () => {
  it("takes a node that is away because of us as it was seen last, in its place", () => {
    assert.deepEqual(withInFlight(down, whole, new Set(["demo-worker-1"])), whole);
  });

  it("hides no other node that does not answer", () => {
    assert.equal(withInFlight(down, whole, new Set(["demo-worker-2"])), down);
  });

  it("does not invent a node that nobody knows any more", () => {
    const gone = { ...down, unreadable: [] };
    assert.equal(withInFlight(gone, whole, new Set(["demo-worker-1"])), gone);
  });
});

const onlyTalos = { kubernetesVersion: "1.35.1" };

function planFor(workers: number) {
  return makePlan(buildSnapshot({ workers, ...onlyTalos }), buildRequest()).plan;
}

describe("requireSettling", () => {
  it("does not count what was done, or what is the rest of the plan before", async () => {
    const run = await simulate({ sim: onlyTalos }).start().begin();
    requireSettling(run, planFor(3), planFor(2));
    requireSettling(run, planFor(3), planFor(3));
    assert.equal(run.record.additions, 0);
  });

  it("takes nodes that join as often as the cluster has nodes, ten times at least, and then stops", async () => {
    const run = await simulate({ sim: onlyTalos }).start().begin();
    for (let round = 0; round < 10; round += 1) requireSettling(run, planFor(2), planFor(3));
    assert.equal(run.record.additions, 10);
    assert.throws(() => {
      requireSettling(run, planFor(2), planFor(3));
    }, /11 times[^]*demo-worker-3[^]*Code: CLUSTER_KEEPS_CHANGING$/);
    const large = await simulate({ sim: { ...onlyTalos, workers: 12 } })
      .start()
      .begin();
    for (let round = 0; round < 15; round += 1) requireSettling(large, planFor(2), planFor(3));
    assert.throws(() => {
      requireSettling(large, planFor(2), planFor(3));
    }, /CLUSTER_KEEPS_CHANGING/);
  });

  it("forgets that Kubernetes was done where a node with another kubelet has come", async () => {
    const run = await simulate({ sim: onlyTalos }).start().begin();
    run.record.kubernetesVersion = "1.35.1";
    requireSettling(run, planFor(2), planFor(3));
    assert.equal(run.record.kubernetesVersion, "1.35.1");
    requireSettling(run, planFor(2), makePlan(buildSnapshot(), buildRequest()).plan);
    assert.equal(run.record.kubernetesVersion, undefined);
  });
});
