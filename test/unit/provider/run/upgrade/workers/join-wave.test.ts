import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import { type KubernetesApi, PortError } from "../../../../../../provider/ports";
import type { RunState } from "../../../../../../provider/run/job/run-state";
import {
  joinWave,
  startAlone,
  type WorkerTurn,
} from "../../../../../../provider/run/upgrade/workers/join-wave";
import { installLonghorn } from "../../../../../../simulator/cluster/kubernetes/longhorn";
import { simulate, type Simulation } from "../../../../../simulation/simulate";

function changeOf({ planned }: RunState, worker: number): UpgradeNode {
  const changes = planned.plan.changes.filter(
    (change): change is UpgradeNode => change.kind === "upgrade-worker",
  );
  return changes.find(({ node }) => node === `demo-worker-${worker}`) ?? assert.fail();
}

/** Whether the first worker may join the second. */
async function join(
  simulation: Simulation,
  calls: Partial<KubernetesApi> = {},
): Promise<WorkerTurn> {
  const begun = await simulation.start().begin();
  const run = {
    ...begun,
    ports: { ...begun.ports, kubernetes: { ...begun.ports.kubernetes, ...calls } },
  };
  const member = await simulation.settle(startAlone(run, changeOf(run, 2), { mayBeJoined: true }));
  const pods = await simulation.settle(run.ports.kubernetes.listPods({}));
  return simulation.settle(joinWave(run, { change: changeOf(run, 1), wave: [member], pods }));
}

describe("startAlone", () => {
  it("returns the workloads that have their last replica on the worker", async () => {
    const solo = { namespace: "default", name: "solo", replicas: 1, minAvailable: undefined };
    const simulation = simulate({ sim: { workers: 1, workloads: [solo] } });
    const run = await simulation.start().begin();
    const { last } = await simulation.settle(
      startAlone(run, changeOf(run, 1), { mayBeJoined: false }),
    );
    assert.deepEqual(
      last.map(({ name }) => name),
      ["solo"],
    );
  });
});

describe("joinWave", () => {
  it("blocks a node if the room on the others may not be read", async () => {
    const simulation = simulate({ sim: { workers: 3, workloads: [] } });
    const scheduling = () =>
      Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }));
    assert.equal((await join(simulation, { scheduling })).kind, "wait");
  });

  it("blocks a node whose PDB allows no disruption while another is running", async () => {
    const web = { namespace: "default", name: "web", replicas: 4, minAvailable: 4 };
    const simulation = simulate({ sim: { workers: 3, workloads: [web] } });
    const turn = await join(simulation);
    assert.ok(turn.kind === "wait" && /PodDisruptionBudget default\/web/.test(turn.reason));
  });

  it("blocks a node that has a volume's other replica", async () => {
    const simulation = simulate({ sim: { workers: 3, workloads: [] } });
    installLonghorn(simulation.sim, { rebuildMs: 0 });
    const turn = await join(simulation);
    assert.ok(turn.kind === "wait" && /Longhorn volume pvc-1 .*last healthy/.test(turn.reason));
  });

  it("upgrades nodes one at a time with storage: warn if reading volumes is forbidden", async () => {
    const request = { storage: "warn" } as const;
    const simulation = simulate({ sim: { workers: 3, workloads: [] }, request });
    const objects = () =>
      Promise.reject(new PortError({ kind: "not-permitted", message: "forbidden" }));
    const turn = await join(simulation, { objects });
    assert.ok(turn.kind === "wait" && /volumes cannot be read \(forbidden\)/.test(turn.reason));
  });

  it("blocks a node that would take down a workload's last replica", async () => {
    const web = { namespace: "default", name: "web", replicas: 2, minAvailable: undefined };
    const simulation = simulate({ sim: { workers: 2, controlPlanes: 1, workloads: [web] } });
    const turn = await join(simulation);
    assert.ok(
      turn.kind === "wait" && /last ready replica of Deployment default\/web/.test(turn.reason),
    );
  });

  it("blocks a node that has the second of a volume's three replicas", async () => {
    const simulation = simulate({ sim: { workers: 3, workloads: [] } });
    const replicas = [1, 2, 3].map((number) => ({
      spec: { volumeName: "pvc-1", nodeID: `demo-worker-${number}` },
    }));
    const objects: KubernetesApi["objects"] = ({ kind }) =>
      Promise.resolve(kind === "Replica" ? replicas : []);
    assert.equal((await join(simulation, { objects })).kind, "wait");
  });

  it("starts independent nodes in parallel", async () => {
    const simulation = simulate({ sim: { workers: 3, workloads: [] } });
    assert.equal((await join(simulation)).kind, "go");
  });
});
