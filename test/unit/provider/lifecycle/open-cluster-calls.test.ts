import assert from "node:assert/strict";
import { openCluster } from "../../../../provider/lifecycle/connect/open-cluster";
import type { OpenCluster } from "../../../../provider/lifecycle/connect/dependencies";
import type { Clock } from "../../../../provider/ports";
import { systemFiles } from "../../../../provider/adapters/system/files";
import { leaveCluster } from "../../../../simulator/cluster/node/join-and-leave";
import { startSimulator, type Simulator } from "../../../../simulator/start-simulator";
import { buildRequest } from "../../../support/request-builder";
import { tempDirectory } from "../../../support/temp-directory";
import { lenientClock } from "./support/lenient-clock";

const ports = { clock: lenientClock, files: systemFiles };

/** Calls at each Talos node, by its name. */
function callsByName({ sim, calls }: Simulator): Record<string, number> {
  const { nodes } = calls();
  const named = [...sim.nodes.values()].map(({ name, address }) => [name, nodes[address] ?? 0]);
  return Object.fromEntries(named) as Record<string, number>;
}

describe("the calls of openCluster", () => {
  let directory: string;
  let simulator: Simulator;

  beforeEach(async () => {
    directory = tempDirectory();
    const sim = { controlPlanes: 3, workers: 20, workloads: [] };
    simulator = await startSimulator({ sim, directory, latencyMs: 20 });
  });
  afterEach(() => {
    simulator.stop();
  });

  const withCluster = async (
    work: (cluster: OpenCluster) => Promise<unknown>,
    clock: Clock = lenientClock,
  ): Promise<void> => {
    const talosconfig = { kind: "path" as const, path: simulator.talosconfigPath };
    const cluster = await openCluster(buildRequest({ talosconfig }), { ...ports, clock });
    try {
      await work(cluster);
    } finally {
      cluster.close();
    }
  };

  it("are six per worker, eight per control-plane node, one per endpoint and six cluster-wide, one of them for alarms", async () => {
    // A frozen clock keeps the prefetched responses fresh on a slow machine.
    const now = lenientClock.now();
    await withCluster((cluster) => Promise.all([cluster.observe(), cluster.talosEndpoints?.()]), {
      ...lenientClock,
      now: () => now,
    });
    const { total, methods } = simulator.calls();
    const byName = callsByName(simulator);
    const workers = Object.keys(byName).filter((name) => name.includes("worker"));
    assert.deepEqual(
      workers.map((name) => byName[name]),
      workers.map(() => 6),
    );
    const controlPlane = [1, 2, 3].map((number) => byName[`demo-control-plane-${String(number)}`]);
    assert.deepEqual(controlPlane, [8, 8, 8]);
    assert.equal(methods["/machine.MachineService/EtcdAlarmList"], 1);
    assert.equal(total, 20 * 6 + 3 * 8 + 3 + 6, JSON.stringify(methods));
  });

  it("repeat the cluster-wide calls in every observation after the first", async () => {
    await withCluster(async (cluster) => {
      const before = await cluster.observe();
      const leaving = simulator.sim.nodes.get("demo-worker-20");
      assert.ok(leaving);
      leaveCluster(simulator.sim, leaving);
      const after = await cluster.observe();
      assert.deepEqual([before.nodes.length, after.nodes.length], [23, 22]);
    });
  });

  it("repeat the cluster-wide calls if the first observation is late", async () => {
    let later = 0;
    const clock = { ...lenientClock, now: () => lenientClock.now() + later };
    await withCluster(async (cluster) => {
      later = 2_001;
      await cluster.observe();
    }, clock);
    assert.equal(simulator.calls().total, 20 * 6 + 3 * 8 + 3 + 6 + 4);
  });

  it("are three more for a node whose kubelet has not reported since its boot", async () => {
    const [node] = [...simulator.sim.nodes.values()].filter(({ role }) => role === "worker");
    assert.ok(node);
    // As Talos reports it before the Node is Ready again.
    node.ready = false;
    await withCluster((cluster) => cluster.observe());
    assert.equal(callsByName(simulator)[node.name], 9);
  });

  it("are at most 32 at once, including preflight checks", async () => {
    await withCluster(async (cluster) => {
      const { inspection } = cluster;
      const { nodes } = await cluster.observe();
      await Promise.all([
        cluster.observe(),
        inspection.kubernetes.pods(),
        ...nodes.map(({ address }) => inspection.talos.volumes(address)),
      ]);
    });
    const { mostAtOnce, total } = simulator.calls();
    assert.ok(total > 2 * 32);
    assert.ok(mostAtOnce <= 32, String(mostAtOnce));
  });
});
