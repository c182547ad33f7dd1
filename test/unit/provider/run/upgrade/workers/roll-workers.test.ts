import assert from "node:assert/strict";
import { defaultDrain } from "../../../../../../provider/inputs/defaults";
import { lockAnnotation } from "../../../../../../provider/model/node";
import type { Request } from "../../../../../../provider/model/request";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import { rollWorkers } from "../../../../../../provider/run/upgrade/workers/roll-workers";
import type { Fault } from "../../../../../../simulator/cluster/fault";
import { armFault } from "../../../../../../simulator/cluster/faults";
import type { WorkloadOptions, SimulatedCluster } from "../../../../../../simulator/cluster/types";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { backup } from "../steps/perform";
import { stageConfiguration } from "../../../../../../simulator/cluster/machine-configuration/stage";

const worker = (number: number) => `demo-worker-${String(number)}`;
const count = (parallel: number) => ({ kind: "count", count: parallel }) as const;

interface Wanted {
  readonly workers?: number;
  readonly parallel?: number;
  readonly workloads?: readonly WorkloadOptions[];
  readonly request?: Partial<Request>;
  readonly talosVersion?: string;
}

/** A cluster in which only the workers need a Talos upgrade. */
function simulateWorkers(wanted: Wanted): Simulation {
  const { workers = 5, parallel = 3, workloads = [], talosVersion = "1.12.0", request } = wanted;
  const simulation = simulate({
    sim: { workers, workloads, talosVersion, kubernetesVersion: "1.35.1" },
    request: { workersParallel: count(parallel), ...request },
  });
  const { nodes } = simulation.sim;
  const there = [...nodes.values()].filter(({ role }) => role === "controlplane");
  for (const node of there) {
    node.running = { ...node.running, talosVersion: simulation.request.talosVersion ?? "" };
  }
  return simulation;
}

/** Runs the roll. Returns the failures and, for each node that went down, all nodes that were down then. */
async function roll(simulation: Simulation, before: (run: RunState) => void = () => undefined) {
  const { sim, settle, start } = simulation;
  const engine = start();
  const run = await engine.begin();
  run.progress.backup = backup;
  const downs: string[][] = [];
  sim.listeners.add((change) => {
    if (change.kind !== "log" || change.entry.action !== "down") return;
    const down = [...sim.nodes.values()].filter(
      ({ isUp, name }) => !isUp || name === change.entry.node,
    );
    downs.push(down.map(({ name }) => name).toSorted());
  });
  before(run);
  const failures = await settle(rollWorkers(run));
  const reasons = failures.map(({ error }) => (error instanceof Error ? error.message : ""));
  return {
    run,
    reasons,
    downs,
    nodes: failures.map(({ node }) => node),
    lines: engine.ports.reporter.lines,
  };
}

/** Runs `action` after the node first goes down. */
function whenDown(sim: SimulatedCluster, node: string, action: () => void): void {
  let isDone = false;
  sim.listeners.add((change) => {
    if (isDone || change.kind !== "log") return;
    if (change.entry.action !== "down" || change.entry.node !== node) return;
    isDone = true;
    sim.clock.after(1_000, action);
  });
}

function injectFault(sim: SimulatedCluster, fault: Fault): () => void {
  return () => void armFault(sim, fault);
}

function versions({ nodes }: SimulatedCluster): Readonly<Record<string, string>> {
  const workers = [...nodes.values()].filter(({ role }) => role === "worker");
  return Object.fromEntries(workers.map(({ name, running }) => [name, running.talosVersion]));
}

describe("rollWorkers", () => {
  it("upgrades one worker, then two, then as many as the parallel limit", async () => {
    const simulation = simulateWorkers({ workers: 7 });
    const { reasons, downs } = await roll(simulation);
    assert.deepEqual(reasons, []);
    assert.deepEqual(downs[0], [worker(1)]);
    assert.ok(downs.slice(0, 4).every(({ length }) => length <= 2));
    assert.equal(Math.max(...downs.map(({ length }) => length)), 3);
    assert.deepEqual(new Set(Object.values(versions(simulation.sim))), new Set(["1.13.0"]));
  });

  it("starts with one worker although another already runs the image", async () => {
    const simulation = simulateWorkers({ workers: 4, parallel: 2 });
    const last = simulation.sim.nodes.get(worker(4));
    assert.ok(last !== undefined);
    last.running = { ...last.running, talosVersion: "1.13.0" };
    const { downs } = await roll(simulation);
    assert.deepEqual(downs, [[worker(1)], [worker(2)], [worker(2), worker(3)]]);
  });

  it("starts no more workers once the latest plan is refused", async () => {
    const simulation = simulateWorkers({});
    const hazard = "skip-talos-minor" as const;
    const refusals = [{ code: "X", message: "Now it is a risk.", hazard }];
    const { reasons, downs } = await roll(simulation, (run) => {
      const { plan } = run;
      const refused: typeof plan = async (snapshot) => ({
        ...(await plan(snapshot)),
        kind: "refused",
        refusals,
      });
      Object.assign(run, { plan: refused });
    });
    assert.match(reasons.join(), /Code: PLAN_REFUSED$/);
    assert.deepEqual(downs, [[worker(1)]]);
  });

  it("disrupts no other worker if the canary fails", async () => {
    const simulation = simulateWorkers({});
    const { sim } = simulation;
    armFault(sim, { kind: "boot-fallback", node: worker(1) });
    const { reasons, nodes, downs } = await roll(simulation);
    assert.deepEqual(nodes, [worker(1)]);
    assert.match(reasons.join(), /Code: NODE_FELL_BACK$/);
    assert.ok(downs.every((down) => down.join() === worker(1)));
    // The others only get the taint.
    const changes = sim.log.filter(
      ({ isMutation, action }) => isMutation && !action.startsWith("kubernetes-"),
    );
    assert.deepEqual([...new Set(changes.map(({ node }) => node))], [worker(1)]);
  });

  it("finishes with three in parallel when two workloads with PDBs span all workers", async () => {
    const workloads = [
      { namespace: "default", name: "web", replicas: 5, minAvailable: 4 },
      { namespace: "shop", name: "cart", replicas: 5, minAvailable: 4 },
    ];
    const drain = { ...defaultDrain, timeoutMs: 90_000 } as const;
    const simulation = simulateWorkers({ workloads, request: { drain } });
    const { reasons, downs } = await roll(simulation);
    assert.deepEqual(reasons, []);
    assert.ok(
      downs.some(({ length }) => length > 1),
      "nodes never went down together",
    );
  });

  it("finishes one group before the next, in the order of the selectors", async () => {
    const groups = { workerGroups: ["tier in (front)", "tier=back"] };
    const simulation = simulateWorkers({ workers: 5, request: groups });
    const { sim } = simulation;
    const tiers = { 1: "back", 2: "other", 3: "front", 4: "back", 5: "front" };
    for (const [number, tier] of Object.entries(tiers))
      label(sim, worker(Number(number)), { tier });
    const { run, downs } = await roll(simulation);
    assert.deepEqual(
      [...run.changes.upgraded.keys()].map((name) => tiers[Number(name.at(-1)) as 1]),
      ["front", "front", "back", "back", "other"],
    );
    assert.ok(downs.some((down) => down.length === 2));
  });

  it("starts no worker after a failure, lets running ones finish and returns every failure", async () => {
    const simulation = simulateWorkers({
      workers: 7,
      talosVersion: "1.13.0",
      request: { talosVersion: "1.13.9" },
    });
    const { sim } = simulation;
    armFault(sim, { kind: "installer-fails", node: worker(5) });
    armFault(sim, { kind: "boot-fallback", node: worker(6) });
    const { nodes } = await roll(simulation);
    assert.deepEqual(nodes, [worker(5), worker(6)]);
    const unchanged = Object.keys(versions(sim)).filter((name) => versions(sim)[name] === "1.13.0");
    assert.deepEqual(unchanged, [5, 6, 7].map(worker));
  });
});

describe("rollWorkers, while the cluster changes", () => {
  it("upgrades a worker that joins", async () => {
    const simulation = simulateWorkers({ workers: 3 });
    const { sim } = simulation;
    whenDown(sim, worker(2), injectFault(sim, { kind: "operator-adds-worker", name: "late" }));
    // The new machine is a copy of the first worker, as if the pool still had the old image.
    const old = sim.nodes.get(worker(1))?.running;
    const { reasons } = await roll(simulation, () => {
      whenDown(sim, worker(2), () => {
        const late = sim.nodes.get("late");
        if (late !== undefined && old !== undefined) late.running = late.bootTarget = old;
      });
    });
    assert.deepEqual(reasons, []);
    assert.equal(versions(sim)["late"], "1.13.0");
  });

  it("skips a worker that leaves before its turn", async () => {
    const simulation = simulateWorkers({ workers: 4, parallel: 1 });
    const { sim } = simulation;
    whenDown(
      sim,
      worker(2),
      injectFault(sim, { kind: "operator-removes-worker", node: worker(4) }),
    );
    const { run, reasons, lines } = await roll(simulation);
    assert.deepEqual(reasons, []);
    assert.deepEqual([...run.changes.upgraded.keys()], [1, 2, 3].map(worker));
    assert.ok(lines.some(({ text }) => text === "No longer in the cluster: demo-worker-4."));
  });

  it("skips a worker that leaves at the start of its turn", async () => {
    const simulation = simulateWorkers({ workers: 3, parallel: 1 });
    const { sim, clock } = simulation;
    const started = clock.now();
    const { run, reasons } = await roll(
      simulation,
      injectFault(sim, { kind: "operator-removes-worker", node: worker(1) }),
    );
    assert.deepEqual(reasons, []);
    assert.deepEqual([...run.changes.upgraded.keys()], [2, 3].map(worker));
    assert.ok(clock.now() - started < 600_000, "nobody waits for it");
  });

  it("upgrades the machine that replaces a worker", async () => {
    const simulation = simulateWorkers({ workers: 3, parallel: 1 });
    const { sim } = simulation;
    whenDown(
      sim,
      worker(2),
      injectFault(sim, { kind: "operator-replaces-worker", node: worker(3) }),
    );
    const before = sim.nodes.get(worker(3))?.uuid;
    const { reasons } = await roll(simulation);
    assert.deepEqual(reasons, []);
    assert.notEqual(sim.nodes.get(worker(3))?.uuid, before);
    assert.equal(versions(sim)[worker(3)], "1.13.0");
  });

  it("upgrades a new machine with the name of a finished worker", async () => {
    const simulation = simulateWorkers({ workers: 3, parallel: 1 });
    const { sim } = simulation;
    const old = sim.nodes.get(worker(3))?.running;
    whenDown(sim, worker(2), () => {
      armFault(sim, { kind: "operator-replaces-worker", node: worker(1) });
      const fresh = sim.nodes.get(worker(1));
      if (fresh !== undefined && old !== undefined) fresh.running = fresh.bootTarget = old;
    });
    const { reasons, downs } = await roll(simulation);
    assert.deepEqual(reasons, []);
    assert.equal(versions(sim)[worker(1)], "1.13.0");
    assert.equal(downs.filter((down) => down.includes(worker(1))).length, 2);
  });

  it("skips a worker that is locked before its turn", async () => {
    const simulation = simulateWorkers({ workers: 3, parallel: 1 });
    const { sim } = simulation;
    whenDown(sim, worker(2), () => {
      annotate(sim, worker(3), { [lockAnnotation]: "disk is being replaced" });
    });
    const { reasons } = await roll(simulation);
    assert.deepEqual(reasons, []);
    assert.equal(versions(sim)[worker(3)], "1.12.0");
    assert.ok(
      !sim.log.some(
        ({ node, isMutation, action }) =>
          isMutation && node === worker(3) && action !== "kubernetes-update",
      ),
    );
  });
});

function label(
  sim: SimulatedCluster,
  name: string,
  labels: Readonly<Record<string, string>>,
): void {
  const node = sim.kubernetes.get("Node", undefined, name);
  assert.ok(node !== undefined);
  node.metadata.labels = { ...node.metadata.labels, ...labels };
  sim.kubernetes.update(node);
}

function annotate(
  sim: SimulatedCluster,
  name: string,
  annotations: Readonly<Record<string, string>>,
): void {
  const node = sim.kubernetes.get("Node", undefined, name);
  assert.ok(node !== undefined);
  node.metadata.annotations = { ...node.metadata.annotations, ...annotations };
  sim.kubernetes.update(node);
}

describe("a worker whose last reading was reused", () => {
  it("is read again before it starts", async () => {
    const simulation = simulateWorkers({ workers: 1, parallel: 1 });
    const { reasons, run } = await roll(simulation, (begun) => {
      begun.snapshot = { ...begun.snapshot, settledWorkers: new Set([worker(1)]) };
      stageConfiguration(simulation.sim, worker(1), ["machine", "env", "KEY"], "value");
    });
    assert.deepEqual(reasons, []);
    assert.equal(run.hopRecord.current?.nodes[0]?.staged?.fields, "machine.env");
  });
});
