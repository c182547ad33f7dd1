import assert from "node:assert/strict";
import { cordonMark } from "../../../../../provider/model/node";
import { PortError } from "../../../../../provider/ports";
import {
  findNode,
  readNode,
  restoreCordon,
  withCordon,
} from "../../../../../provider/run/drain/cordon";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { cordonByHuman } from "../../../../simulation/node-objects";
import { simulate } from "../../../../simulation/simulate";

const node = "demo-worker-1";

function stateOf(sim: SimulatedCluster): { unschedulable: boolean; mark: string | undefined } {
  const object = sim.kubernetes.get("Node", undefined, node);
  const spec = object?.spec as { unschedulable?: boolean };
  return {
    unschedulable: spec.unschedulable === true,
    mark: object?.metadata.annotations?.[cordonMark],
  };
}

function uncordonByHuman(sim: SimulatedCluster): void {
  const object = sim.kubernetes.get("Node", undefined, node);
  assert.ok(object !== undefined);
  const spec = { ...(object.spec as Record<string, unknown>), unschedulable: false };
  sim.kubernetes.update({ ...object, spec });
}

function setMark(sim: SimulatedCluster, mark: string | undefined): void {
  const object = sim.kubernetes.get("Node", undefined, node);
  assert.ok(object !== undefined);
  const { [cordonMark]: _own, ...others } = object.metadata.annotations ?? {};
  object.metadata.annotations = mark === undefined ? others : { ...others, [cordonMark]: mark };
  sim.kubernetes.update(object);
}

describe("withCordon", () => {
  it("cordons with a mark for as long as the body runs", async () => {
    const { sim, settle, start } = simulate();
    let during: ReturnType<typeof stateOf> | undefined;
    await settle(
      withCordon(start().ports, node, () => {
        during = stateOf(sim);
        return Promise.resolve();
      }),
    );
    assert.deepEqual(during, { unschedulable: true, mark: "false" });
    assert.deepEqual(stateOf(sim), { unschedulable: false, mark: undefined });
  });

  it("restores the cordon when the body fails, and throws its error", async () => {
    const { sim, settle, start } = simulate();
    const error = new Error("the node fell back");
    await assert.rejects(
      settle(withCordon(start().ports, node, () => Promise.reject(error))),
      error,
    );
    assert.deepEqual(stateOf(sim), { unschedulable: false, mark: undefined });
  });

  it("sends its patch again to a server that has too much to do", async () => {
    const { sim, settle, start } = simulate();
    const { ports } = start();
    let refusals = 0;
    const kubernetes: typeof ports.kubernetes = {
      ...ports.kubernetes,
      patchNode: async (name, patch) => {
        if (!patch.unschedulable || refusals === 3) return ports.kubernetes.patchNode(name, patch);
        refusals += 1;
        throw new PortError({ kind: "unreachable", message: "Too many requests" });
      },
    };
    let during: ReturnType<typeof stateOf> | undefined;
    await settle(
      withCordon({ ...ports, kubernetes }, node, () => {
        during = stateOf(sim);
        return Promise.resolve();
      }),
    );
    assert.equal(refusals, 3);
    assert.deepEqual(during, { unschedulable: true, mark: "false" });
  });

  it("takes back a cordon whose answer never came", async () => {
    const { sim, settle, start } = simulate();
    const { ports } = start();
    const kubernetes: typeof ports.kubernetes = {
      ...ports.kubernetes,
      patchNode: async (name, patch) => {
        await ports.kubernetes.patchNode(name, patch);
        if (patch.unschedulable)
          throw new PortError({ kind: "unreachable", message: "no answer in time" });
      },
    };
    const cordoned = withCordon({ ...ports, kubernetes }, node, () => Promise.resolve());
    await assert.rejects(settle(cordoned), { code: "CLUSTER_CALL_FAILED" });
    assert.deepEqual(stateOf(sim), { unschedulable: false, mark: undefined });
  });

  it("leaves a node cordoned that a human had cordoned", async () => {
    const { sim, settle, start } = simulate();
    cordonByHuman(sim, node);
    await settle(withCordon(start().ports, node, () => Promise.resolve()));
    assert.deepEqual(stateOf(sim), { unschedulable: true, mark: undefined });
  });

  it("does not take back what a human uncordoned meanwhile", async () => {
    const { sim, settle, start } = simulate();
    cordonByHuman(sim, node);
    await settle(
      withCordon(start().ports, node, () => {
        uncordonByHuman(sim);
        return Promise.resolve();
      }),
    );
    assert.deepEqual(stateOf(sim), { unschedulable: false, mark: undefined });
  });

  it("leaves a node cordoned whose mark a human set or took away meanwhile", async () => {
    for (const mark of ["true", undefined]) {
      const { sim, settle, start } = simulate();
      await settle(
        withCordon(start().ports, node, () => {
          setMark(sim, mark);
          return Promise.resolve();
        }),
      );
      assert.deepEqual(stateOf(sim), { unschedulable: true, mark: undefined });
    }
  });

  it("has nothing to restore on a Node that was removed", async () => {
    const { sim, settle, start, clock } = simulate();
    const error = new Error("the node never came back");
    const body = () => {
      sim.kubernetes.delete("Node", undefined, node);
      return Promise.reject(error);
    };
    await assert.rejects(settle(withCordon(start().ports, node, body)), error);
    assert.ok(clock.now() < 1_000);
  });

  it("keeps the memory of a killed run's mark", async () => {
    const { sim, settle, start } = simulate();
    const killed = start();
    const body = new Promise<void>(() => undefined);
    void withCordon(killed.ports, node, () => body);
    await settle(killed.ports.clock.sleep(1_000));
    killed.ports.kill();
    assert.deepEqual(stateOf(sim), { unschedulable: true, mark: "false" });
    await settle(withCordon(start().ports, node, () => Promise.resolve()));
    assert.deepEqual(stateOf(sim), { unschedulable: false, mark: undefined });
  });
});

describe("restoreCordon", () => {
  it("leaves a node without our mark alone", async () => {
    const { sim, settle, start } = simulate();
    cordonByHuman(sim, node);
    await settle(restoreCordon(start().ports, node));
    assert.deepEqual(stateOf(sim), { unschedulable: true, mark: undefined });
    assert.deepEqual(sim.log, []);
  });

  it("says so when Kubernetes does not take it for minutes", async () => {
    const { sim, settle, start } = simulate();
    for (const member of sim.etcd.members.slice(0, 2)) member.isStarted = false;
    await assert.rejects(
      settle(restoreCordon(start().ports, node)),
      /kubectl uncordon demo-worker-1[^]*Code: CORDON_NOT_RESTORED$/,
    );
  });
});

describe("readNode", () => {
  it("gives the Node of that name, and says so of one that was removed", async () => {
    const simulation = simulate({});
    const run = await simulation.start().begin();
    const { kubernetes } = run.ports;
    const { settle } = simulation;
    assert.equal((await settle(readNode(kubernetes, "demo-worker-1"))).name, "demo-worker-1");
    assert.equal(await settle(findNode(kubernetes, "demo-worker-9")), undefined);
    await assert.rejects(
      settle(readNode(kubernetes, "demo-worker-9")),
      /demo-worker-9[^]*Code: NODE_LEFT_KUBERNETES$/,
    );
  });
});
