import assert from "node:assert/strict";
import { cordonAnnotation } from "../../../../../../provider/model/node";
import { PortError } from "../../../../../../provider/ports";
import {
  findNode,
  readNode,
  restoreCordon,
} from "../../../../../../provider/run/cluster/cordon/cordon";
import type { SimulatedCluster } from "../../../../../../simulator/cluster/types";
import { cordonByHuman } from "../../../../../simulation/node-objects";
import { simulate } from "../../../../../simulation/simulate";
import { withCordon } from "../../../../../support/with-cordon";

const node = "demo-worker-1";

function stateOf(sim: SimulatedCluster): {
  unschedulable: boolean;
  annotation: string | undefined;
} {
  const object = sim.kubernetes.get("Node", undefined, node);
  const spec = object?.spec as { unschedulable?: boolean };
  return {
    unschedulable: spec.unschedulable === true,
    annotation: object?.metadata.annotations?.[cordonAnnotation],
  };
}

function uncordonByHuman(sim: SimulatedCluster): void {
  const object = sim.kubernetes.get("Node", undefined, node);
  assert.ok(object !== undefined);
  const spec = { ...(object.spec as Record<string, unknown>), unschedulable: false };
  sim.kubernetes.update({ ...object, spec });
}

function setAnnotation(sim: SimulatedCluster, annotation: string | undefined): void {
  const object = sim.kubernetes.get("Node", undefined, node);
  assert.ok(object !== undefined);
  const { [cordonAnnotation]: _own, ...others } = object.metadata.annotations ?? {};
  object.metadata.annotations =
    annotation === undefined ? others : { ...others, [cordonAnnotation]: annotation };
  sim.kubernetes.update(object);
}

describe("a cordon and its restoration", () => {
  it("cordons and annotates the node while the body runs", async () => {
    const { sim, settle, start } = simulate();
    let during: ReturnType<typeof stateOf> | undefined;
    await settle(
      withCordon(start().ports, node, () => {
        during = stateOf(sim);
        return Promise.resolve();
      }),
    );
    assert.deepEqual(during, { unschedulable: true, annotation: "false" });
    assert.deepEqual(stateOf(sim), { unschedulable: false, annotation: undefined });
  });

  it("keeps a cordon that a user puts on the only node meanwhile", async () => {
    const { sim, settle, start } = simulate({ sim: { controlPlanes: 1, workers: 0 } });
    const only = "demo-control-plane-1";
    await settle(withCordon(start().ports, only, () => Promise.resolve(cordonByHuman(sim, only))));
    const facts = await settle(readNode(start().ports.kubernetes, only));
    assert.deepEqual([facts.unschedulable, cordonAnnotation in facts.annotations], [true, false]);
  });

  it("restores the cordon when the body fails, and throws its error", async () => {
    const { sim, settle, start } = simulate();
    const error = new Error("the node fell back");
    await assert.rejects(
      settle(withCordon(start().ports, node, () => Promise.reject(error))),
      error,
    );
    assert.deepEqual(stateOf(sim), { unschedulable: false, annotation: undefined });
  });

  it("retries the patch if the API server is overloaded", async () => {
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
    assert.deepEqual(during, { unschedulable: true, annotation: "false" });
  });

  it("undoes a cordon whose response was lost", async () => {
    const { sim, settle, start } = simulate();
    const { ports } = start();
    const kubernetes: typeof ports.kubernetes = {
      ...ports.kubernetes,
      patchNode: async (name, patch) => {
        await ports.kubernetes.patchNode(name, patch);
        if (patch.unschedulable) throw new PortError({ kind: "unreachable", message: "timed out" });
      },
    };
    const cordoned = withCordon({ ...ports, kubernetes }, node, () => Promise.resolve());
    await assert.rejects(settle(cordoned), { code: "CLUSTER_CALL_FAILED" });
    assert.deepEqual(stateOf(sim), { unschedulable: false, annotation: undefined });
  });

  it("keeps a cordon that the user had set", async () => {
    const { sim, settle, start } = simulate();
    cordonByHuman(sim, node);
    await settle(withCordon(start().ports, node, () => Promise.resolve()));
    assert.deepEqual(stateOf(sim), { unschedulable: true, annotation: undefined });
  });

  it("does not cordon again a node that the user uncordoned meanwhile", async () => {
    const { sim, settle, start } = simulate();
    cordonByHuman(sim, node);
    await settle(
      withCordon(start().ports, node, () => {
        uncordonByHuman(sim);
        return Promise.resolve();
      }),
    );
    assert.deepEqual(stateOf(sim), { unschedulable: false, annotation: undefined });
  });

  it("keeps the cordon if the user changed or removed the annotation", async () => {
    for (const annotation of ["true", undefined]) {
      const { sim, settle, start } = simulate();
      await settle(
        withCordon(start().ports, node, () => {
          setAnnotation(sim, annotation);
          return Promise.resolve();
        }),
      );
      assert.deepEqual(stateOf(sim), { unschedulable: true, annotation: undefined });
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

  it("restores the original state from a killed run's annotation", async () => {
    const { sim, settle, start } = simulate();
    const killed = start();
    const body = new Promise<void>(() => undefined);
    void withCordon(killed.ports, node, () => body);
    await settle(killed.ports.clock.sleep(1_000));
    killed.ports.kill();
    assert.deepEqual(stateOf(sim), { unschedulable: true, annotation: "false" });
    await settle(withCordon(start().ports, node, () => Promise.resolve()));
    assert.deepEqual(stateOf(sim), { unschedulable: false, annotation: undefined });
  });
});

describe("restoreCordon", () => {
  it("leaves a node without the annotation alone", async () => {
    const { sim, settle, start } = simulate();
    cordonByHuman(sim, node);
    await settle(restoreCordon(start().ports, node));
    assert.deepEqual(stateOf(sim), { unschedulable: true, annotation: undefined });
    assert.deepEqual(sim.log, []);
  });

  it("fails if the API is down for minutes", async () => {
    const { sim, settle, start } = simulate();
    for (const member of sim.etcd.members.slice(0, 2)) member.isStarted = false;
    await assert.rejects(
      settle(restoreCordon(start().ports, node)),
      /pulumi-talos-upgrade status[^]*Code: CORDON_NOT_RESTORED$/,
    );
  });
});

describe("readNode", () => {
  it("returns the Node, and throws if it was deleted", async () => {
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
