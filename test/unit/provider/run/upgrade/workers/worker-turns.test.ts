import assert from "node:assert/strict";
import fc from "fast-check";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { makePlan } from "../../../../../../provider/plan/make-plan";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import {
  checkTurn,
  parallelPdbObstacle,
  nextWorker,
  type Turns,
  workerLimit,
} from "../../../../../../provider/run/upgrade/workers/worker-turns";
import { type PdbFacts, PortError } from "../../../../../../provider/ports";
import { installLonghorn } from "../../../../../../simulator/cluster/kubernetes/longhorn";
import { buildRequest } from "../../../../../support/request-builder";
import { buildSnapshot, withNode } from "../../../../../support/snapshot-builder";
import { simulate, type Simulation } from "../../../../../simulation/simulate";
import { buildPdbFacts, buildPodFacts } from "../../pods";
import type { PodFacts } from "../../../../../../provider/workloads/pod";

const pools = ["a", "b", "c"];
const groups = ["pool=b", "pool=a"];

/** The plan of a cluster whose workers belong to pools; those with an index in `done` run the target. */
function turnsOf(
  drawn: readonly number[],
  done: readonly number[] = [],
): Omit<Turns, "running" | "limit"> {
  const snapshot = buildSnapshot({ workers: drawn.length, kubernetesVersion: "1.35.1" });
  const nodes = snapshot.nodes.map((node) => {
    if (node.role === "controlplane") return { ...node, talosVersion: "1.13.0" };
    const index = Number(node.name.split("-").at(-1)) - 1;
    const labels = { pool: pools[drawn[index] ?? 0] ?? "" };
    return { ...node, labels, ...(done.includes(index) ? { talosVersion: "1.13.0" } : {}) };
  });
  const planned = makePlan({ ...snapshot, nodes }, buildRequest({ workerGroups: groups }));
  const pending = pendingNodes({ planned, plannedHop: undefined }, "upgrade-worker");
  return { pending, nodes, groups, booted: new Set() };
}

function poolOf({ node }: UpgradeNode, { nodes }: Pick<Turns, "nodes">): string {
  return nodes.find(({ name }) => name === node)?.labels["pool"] ?? "";
}

/** The workers that would be started together. */
function startAll(turns: Omit<Turns, "running">): readonly UpgradeNode[] {
  const running: UpgradeNode[] = [];
  for (;;) {
    const next = nextWorker({ ...turns, running });
    if (next === undefined) return running;
    running.push(next);
  }
}

describe("nextWorker", () => {
  it("tries a new image on one worker, then on as many as allowed", () => {
    const fresh = turnsOf([0, 0, 0, 0]);
    assert.equal(startAll({ ...fresh, limit: 3 }).length, 1);
    assert.equal(startAll({ ...turnsOf([0, 0, 0, 0], [0]), limit: 3 }).length, 3);
  });

  it("skips blocked workers, but only within their group", () => {
    const turns = { ...turnsOf([1, 1, 1, 0], [0]), limit: 3 };
    const [running, waiting, behind] = turns.pending;
    assert.ok(running !== undefined && waiting !== undefined);
    assert.ok(behind !== undefined && poolOf(behind, turns) !== poolOf(waiting, turns));
    assert.equal(nextWorker({ ...turns, running: [running] })?.node, waiting.node);
    assert.equal(nextWorker({ ...turns, running: [running], waiting: [waiting] }), undefined);
    const sameGroup = { ...turnsOf([1, 1, 1, 1], [0]), limit: 3 };
    const [first, second, third] = sameGroup.pending;
    assert.ok(first !== undefined && second !== undefined);
    const next = nextWorker({ ...sameGroup, running: [first], waiting: [second] });
    assert.equal(next?.node, third?.node);
  });

  it("starts no worker of a later group while one of an earlier group is blocked", () => {
    const turns = { ...turnsOf([0, 0, 1, 0], [3]), limit: 3 };
    const [waiting, running, next] = turns.pending;
    assert.ok(waiting !== undefined && running !== undefined && next !== undefined);
    assert.deepEqual(
      [waiting, running, next].map((change) => poolOf(change, turns)),
      ["b", "a", "a"],
    );
    assert.equal(nextWorker({ ...turns, running: [running], waiting: [waiting] }), undefined);
  });

  it("trusts this run's booted images if the image has no version", () => {
    const turns = turnsOf([0, 0, 0]);
    const pending = turns.pending.map((change) => ({ ...change, image: "local/installer:mine" }));
    assert.equal(startAll({ ...turns, pending, limit: 2 }).length, 1);
    const booted = new Set(["local/installer:mine"]);
    assert.equal(startAll({ ...turns, pending, booted, limit: 2 }).length, 2);
  });

  it("starts the canary of another image only when no other worker is running", () => {
    const turns = turnsOf([0, 0, 0], [0]);
    const [first, second] = turns.pending;
    assert.ok(first !== undefined && second !== undefined);
    const image = `factory.talos.dev/metal-installer/${"ab".repeat(32)}:v1.13.0`;
    const pending = [first, { ...second, image }];
    assert.deepEqual(startAll({ ...turns, pending, limit: 3 }), [first]);
    assert.deepEqual(
      nextWorker({ ...turns, pending: [first], running: [{ ...second, image }], limit: 3 }),
      undefined,
    );
  });

  it("respects the limit, the plan order and the groups, and starts no worker twice", () => {
    const indexes = fc.array(fc.integer({ min: 0, max: 2 }), { minLength: 1, maxLength: 8 });
    const done = fc.uniqueArray(fc.integer({ min: 0, max: 7 }));
    fc.assert(
      fc.property(indexes, done, fc.integer({ min: 1, max: 5 }), (drawn, finished, limit) => {
        const turns = turnsOf(drawn, finished);
        const started = startAll({ ...turns, limit });
        assert.deepEqual(started, turns.pending.slice(0, started.length));
        assert.ok(started.length <= limit);
        assert.ok(started.length > 0 || turns.pending.length === 0);
        assert.ok(new Set(started.map((change) => poolOf(change, turns))).size <= 1);
      }),
    );
  });

  it("starts a newly joined worker of an earlier group next to a later group", () => {
    const turns = turnsOf([1, 0, 0], [2]);
    const late = turns.pending.find((change) => poolOf(change, turns) === "a");
    const early = turns.pending.find((change) => poolOf(change, turns) === "b");
    assert.ok(late !== undefined && early !== undefined);
    assert.equal(nextWorker({ ...turns, running: [late], limit: 2 }), early);
    assert.equal(nextWorker({ ...turns, running: [early], limit: 2 }), undefined);
  });
});

function limitOf(request: Parameters<typeof workerLimit>[0], workers: number): number {
  return workerLimit(request, buildSnapshot({ workers }).nodes);
}

describe("workerLimit", () => {
  it("uses a count as given", () => {
    assert.equal(limitOf({ kind: "count", count: 3 }, 10), 3);
  });

  it("rounds a percentage down, to at least one", () => {
    assert.equal(limitOf({ kind: "percent", percent: 50 }, 5), 2);
    assert.equal(limitOf({ kind: "percent", percent: 10 }, 5), 1);
    assert.equal(limitOf({ kind: "percent", percent: 100 }, 0), 1);
  });

  it("leaves one worker for the evicted pods", () => {
    assert.equal(limitOf({ kind: "count", count: 2 }, 2), 1);
    assert.equal(limitOf({ kind: "percent", percent: 100 }, 4), 3);
  });

  it("counts a worker that only the run has cordoned as schedulable", () => {
    const parallel = { kind: "count", count: 3 } as const;
    const ours = { unschedulable: true, cordonState: "false" };
    const snapshot = withNode(buildSnapshot({ workers: 4 }), "demo-worker-1", ours);
    assert.equal(workerLimit(parallel, snapshot.nodes), 3);
    const humans = withNode(snapshot, "demo-worker-1", { ...ours, cordonState: "true" });
    assert.equal(workerLimit(parallel, humans.nodes), 2);
  });

  it("is at least one, at most what is requested, and never all workers", () => {
    const request = fc.oneof(
      fc.record({ kind: fc.constant("count" as const), count: fc.integer({ min: 1, max: 60 }) }),
      fc.record({
        kind: fc.constant("percent" as const),
        percent: fc.integer({ min: 1, max: 100 }),
      }),
    );
    fc.assert(
      fc.property(request, fc.integer({ min: 0, max: 50 }), (parallelism, workers) => {
        const limit = limitOf(parallelism, workers);
        const requested =
          parallelism.kind === "count" ? parallelism.count : (workers * parallelism.percent) / 100;
        assert.ok(Number.isInteger(limit) && limit >= 1);
        assert.ok(limit === 1 || (limit <= requested && limit < workers));
        const isMost = limit + 1 > requested || limit + 1 >= workers;
        assert.ok(isMost, `${String(limit)} of ${String(workers)}`);
      }),
    );
  });

  it("does not count a worker that the user cordoned", () => {
    const snapshot = withNode(buildSnapshot({ workers: 3 }), "demo-worker-1", {
      unschedulable: true,
    });
    assert.equal(workerLimit({ kind: "count", count: 2 }, snapshot.nodes), 1);
  });
});

const [first, second] = ["demo-worker-1", "demo-worker-2"] as const;

async function check(simulation: Simulation, running: readonly string[]) {
  const run = await simulation.start().begin();
  return simulation.settle(checkTurn(run, first, running));
}

describe("checkTurn", () => {
  it("starts a node if none is running, and returns the workloads that become unavailable", async () => {
    const solo = { namespace: "default", name: "solo", replicas: 1, minAvailable: undefined };
    const simulation = simulate({ sim: { workers: 1, workloads: [solo] } });
    const turn = await check(simulation, []);
    assert.equal(turn.kind, "go");
    assert.match(turn.last.map(({ name }) => name).join(), /^solo$/);
  });

  it("blocks a node whose PDB allows no disruption while another is running", async () => {
    const web = { namespace: "default", name: "web", replicas: 4, minAvailable: 4 };
    const simulation = simulate({ sim: { workers: 3, workloads: [web] } });
    const turn = await check(simulation, [second]);
    assert.ok(turn.kind === "wait" && /PodDisruptionBudget default\/web/.test(turn.reason));
    assert.equal((await check(simulation, [])).kind, "go");
  });

  it("blocks a node that has a volume's other replica", async () => {
    const simulation = simulate({ sim: { workers: 3, workloads: [] } });
    installLonghorn(simulation.sim, { rebuildMs: 0 });
    const turn = await check(simulation, [second]);
    assert.ok(turn.kind === "wait" && /Longhorn volume pvc-1 .*last healthy/.test(turn.reason));
    assert.equal((await check(simulation, [])).kind, "go");
  });

  it("upgrades nodes one at a time with storage: warn if reading volumes is forbidden", async () => {
    const request = { storage: "warn" } as const;
    const simulation = simulate({ sim: { workers: 3, workloads: [] }, request });
    const run = await simulation.start().begin();
    const objects = () =>
      Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }));
    const ports = { ...run.ports, kubernetes: { ...run.ports.kubernetes, objects } };
    const checkWith = (running: readonly string[]) =>
      simulation.settle(checkTurn({ ...run, ports }, first, running));
    const turn = await checkWith([second]);
    assert.ok(turn.kind === "wait" && /volumes cannot be read \(forbidden\)/.test(turn.reason));
    assert.equal((await checkWith([])).kind, "go");
  });

  it("blocks a node that would take down a workload's last replica", async () => {
    const web = { namespace: "default", name: "web", replicas: 2, minAvailable: undefined };
    const simulation = simulate({ sim: { workers: 2, controlPlanes: 1, workloads: [web] } });
    const turn = await check(simulation, [second]);
    assert.ok(
      turn.kind === "wait" && /last ready replica of Deployment default\/web/.test(turn.reason),
    );
    assert.deepEqual(await check(simulation, []), { kind: "go", last: [] });
  });

  it("starts independent nodes in parallel", async () => {
    const simulation = simulate({ sim: { workers: 3, workloads: [] } });
    assert.equal((await check(simulation, [second])).kind, "go");
  });
});

describe("parallelPdbObstacle", () => {
  function check(
    pods: readonly PodFacts[],
    pdbs: readonly PdbFacts[],
  ): Promise<string | undefined> {
    const kubernetes = {
      podsOnNode: (node: string) => Promise.resolve(pods.filter((pod) => pod.node === node)),
      pdbs: () => Promise.resolve(pdbs),
    };
    return parallelPdbObstacle(kubernetes, "w-1", ["w-2"]);
  }

  const here = buildPodFacts({ node: "w-1" });
  const there = buildPodFacts({ node: "w-2", name: "web-2" });
  const generous = buildPdbFacts({ disruptionsAllowed: 1 });

  it("is undefined if no PDB covers the node's pods", async () => {
    assert.equal(await check([], [buildPdbFacts()]), undefined);
    assert.equal(await check([here], []), undefined);
    assert.equal(await check([{ ...here, name: "free" }], [buildPdbFacts()]), undefined);
  });

  it("is undefined if the PDB allows a disruption and no running drain needs it", async () => {
    assert.equal(await check([here], [generous]), undefined);
    assert.equal(await check([here, { ...there, node: "w-3" }], [generous]), undefined);
  });

  it("names a PDB that allows no disruption", async () => {
    assert.match(
      (await check([here], [buildPdbFacts()])) ?? "",
      /PodDisruptionBudget default\/web allows no disruption/,
    );
  });

  it("names a running drain that needs the same PDB", async () => {
    assert.match(
      (await check([here, there], [generous])) ?? "",
      /PodDisruptionBudget default\/web are still leaving w-2/,
    );
  });
});
