import assert from "node:assert/strict";
import type { UpgradeError } from "../../../../../../provider/errors/upgrade-error";
import { causesOf } from "../../../../../../provider/run/job/error-kinds";
import { replan } from "../../../../../../provider/run/job/replan";
import {
  upgradeControlPlaneNodes,
  upgradeWorkers,
} from "../../../../../../provider/run/upgrade/steps/upgrade-nodes";
import { armFault } from "../../../../../../simulator/cluster/faults";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { backup, perform } from "./perform";

describe("step upgrade-control-plane-nodes", () => {
  it("upgrades one node at a time, the current leader last", async () => {
    const simulation = simulate({ sim: { seed: 9, kubernetesVersion: "1.35.1" } });
    const { sim, settle } = simulation;
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    const leader = sim.etcd.members.find(({ id }) => id === sim.etcd.leader)?.node;
    const order: string[] = [];
    while (upgradeControlPlaneNodes.isDue(run)) {
      await perform(simulation, run, upgradeControlPlaneNodes);
      order.push([...run.changes.upgraded.keys()].at(-1) ?? "");
      await settle(replan(run));
    }
    assert.equal(new Set(order).size, 3);
    assert.equal(order.at(-1), leader);
  });

  it("skips the leader while another node is pending, even if it is first in the plan", async () => {
    const simulation = simulate({ sim: { kubernetesVersion: "1.35.1" } });
    const { etcd } = simulation.sim;
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    const [first] = run.planned.plan.changes.flatMap((change) =>
      "node" in change ? [change.node] : [],
    );
    const leader = etcd.members.find(({ node }) => node === first)?.id;
    assert.ok(leader !== undefined);
    etcd.leader = leader;
    await perform(simulation, run, upgradeControlPlaneNodes);
    const [upgraded, ...others] = run.changes.upgraded.keys();
    assert.deepEqual(others, []);
    assert.notEqual(upgraded, first);
    assert.equal(etcd.leader, leader);
  });

  it("is not due for workers", async () => {
    const run = await simulate({
      sim: { kubernetesVersion: "1.35.1" },
      request: { nodes: ["demo-worker-1"] },
    })
      .start()
      .begin();
    assert.equal(upgradeControlPlaneNodes.isDue(run), false);
  });
});

// Kubernetes is up to date, so the first hop upgrades Talos.
const onlyTalos = { kubernetesVersion: "1.35.1" };
const workers = [1, 2, 3, 4].map((number) => `demo-worker-${number}`);

function simulateWorkers(parallel: number): Simulation {
  return simulate({
    sim: { ...onlyTalos, workers: 4, workloads: [] },
    request: { nodes: workers, workersParallel: { kind: "count", count: parallel } },
  });
}

async function maxDown(simulation: Simulation): Promise<number> {
  const { sim } = simulation;
  let peak = 0;
  sim.listeners.add(() => {
    const down = [...sim.nodes.values()].filter(({ role, isUp }) => role === "worker" && !isUp);
    peak = Math.max(peak, down.length);
  });
  const run = await simulation.start().begin();
  run.progress.backup = backup;
  await perform(simulation, run, upgradeWorkers);
  assert.equal(run.changes.upgraded.size, 4);
  return peak;
}

describe("step upgrade-workers", () => {
  it("is due only when no control-plane node of the hop is left", async () => {
    const both = await simulate({ sim: onlyTalos }).start().begin();
    assert.equal(upgradeWorkers.isDue(both), false);
    const rest = await simulateWorkers(1).start().begin();
    assert.equal(upgradeWorkers.isDue(rest), true);
  });

  it("upgrades as many workers in parallel as allowed", async () => {
    assert.equal(await maxDown(simulateWorkers(1)), 1);
    assert.equal(await maxDown(simulateWorkers(2)), 2);
  });

  it("starts no other worker after one has failed, and lets the running one finish", async () => {
    const simulation = simulate({
      sim: { ...onlyTalos, workers: 4, workloads: [], talosVersion: "1.13.0" },
      request: {
        nodes: workers,
        talosVersion: "1.13.9",
        workersParallel: { kind: "count", count: 2 },
      },
    });
    // This fails before the other worker is back, because the node does not even reboot.
    armFault(simulation.sim, { kind: "installer-fails", node: "demo-worker-2" });
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    await assert.rejects(perform(simulation, run, upgradeWorkers), /Code: NODE_NOT_UPGRADED$/);
    assert.deepEqual([...run.changes.upgraded.keys()], ["demo-worker-1", "demo-worker-3"]);
    assert.equal(simulation.sim.nodes.get("demo-worker-4")?.bootCount, 1);
  });

  it("reports only the stop after a stop request", async () => {
    const simulation = simulateWorkers(2);
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    run.stopping.requestStop({ cause: "cancelled", reason: "the user cancelled it" });
    await assert.rejects(
      perform(simulation, run, upgradeWorkers),
      /before demo-worker-1 went down[^]*Code: RUN_STOPPED$/,
    );
  });

  it("reports workers that fail for one cause with its code and its advice, once", async () => {
    const simulation = simulateWorkers(2);
    armFault(simulation.sim, { kind: "boot-fallback", node: "demo-worker-2" });
    armFault(simulation.sim, { kind: "boot-fallback", node: "demo-worker-3" });
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    await assert.rejects(perform(simulation, run, upgradeWorkers), (error: UpgradeError) => {
      assert.deepEqual(
        causesOf(error).map(({ values }) => values["node"]),
        ["demo-worker-2", "demo-worker-3"],
      );
      assert.match(error.message, /demo-worker-2[^]*demo-worker-3[^]*Code: NODE_FELL_BACK$/);
      return error.message.match(/Do next:/g)?.length === 1;
    });
    assert.deepEqual([...run.progress.fallbacks.found.keys()], ["demo-worker-2", "demo-worker-3"]);
  });

  it("reports every worker that failed for a cause of its own", async () => {
    const simulation = simulateWorkers(2);
    armFault(simulation.sim, { kind: "boot-fallback", node: "demo-worker-2" });
    armFault(simulation.sim, { kind: "installer-fails", node: "demo-worker-3" });
    const run = await simulation.start().begin();
    run.progress.backup = backup;
    await assert.rejects(
      perform(simulation, run, upgradeWorkers),
      /demo-worker-2: [^]*demo-worker-3: [^]*Code: WORKERS_FAILED$/,
    );
  });
});
