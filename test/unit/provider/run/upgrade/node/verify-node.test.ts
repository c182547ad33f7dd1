import assert from "node:assert/strict";
import type { UpgradeNode } from "../../../../../../provider/model/plan";
import {
  awaitNodeReady,
  verifyClusterAfterNode,
} from "../../../../../../provider/run/upgrade/node/verify-node";
import { simulate } from "../../../../../simulation/simulate";
import type { RunState } from "../../../../../../provider/run/job/run-state";

const change: UpgradeNode = {
  kind: "upgrade-worker",
  node: "demo-worker-1",
  address: "10.5.0.5",
  from: "1.12.0",
  to: "1.13.0",
  image: "ghcr.io/siderolabs/installer:v1.13.0",
  legacy: false,
};

async function begin() {
  const simulation = simulate();
  const begun = await simulation.start().begin();
  const node = simulation.sim.nodes.get(change.node);
  assert.ok(node !== undefined);
  let observed = 0;
  const run = {
    ...begun,
    observe: () => {
      observed += 1;
      return begun.observe();
    },
  };
  const request = { ...change, address: node.address };
  return { simulation, run, node, request, observations: () => observed };
}

async function verifyNodeUpgrade(run: RunState, request: UpgradeNode, previousBootId = "before") {
  await awaitNodeReady(run, request, previousBootId);
  await verifyClusterAfterNode(run, request);
}

describe("the verification of a node", () => {
  it("observes the cluster only once the node is ready", async () => {
    const { simulation, run, node, request, observations } = await begin();
    node.ready = false;
    let before: number | undefined;
    simulation.clock.after(60_000, () => {
      before = observations();
      node.ready = true;
    });
    await simulation.settle(verifyNodeUpgrade(run, request));
    assert.equal(before, 0);
    assert.ok(observations() >= 2 && observations() <= 3, `${observations()} observations`);
  });

  it("waits for kubelet to report from the new boot", async () => {
    const { simulation, run, node, request, observations } = await begin();
    await assert.rejects(
      simulation.settle(verifyNodeUpgrade(run, request, node.bootId)),
      /kubelet on demo-worker-1 .*since its reboot[^]*Code: CHECKS_FAILED$/,
    );
    assert.equal(observations(), 0);
  });

  it("fails for an unreachable node without observing the cluster", async () => {
    const { simulation, run, node, request, observations } = await begin();
    node.isUp = false;
    await assert.rejects(
      simulation.settle(verifyNodeUpgrade(run, request)),
      /Code: CHECKS_FAILED$/,
    );
    assert.equal(observations(), 0);
  });

  it("names the stage of a machine that is not running, without observing the cluster", async () => {
    const { simulation, run, request, observations } = await begin();
    const booting = { stage: "booting", ready: true, unmetConditions: [] } as const;
    const talos = { ...run.ports.talos, machineStatus: () => Promise.resolve(booting) };
    await assert.rejects(
      simulation.settle(verifyNodeUpgrade({ ...run, ports: { ...run.ports, talos } }, request)),
      /demo-worker-1 is booting[^]*Code: CHECKS_FAILED$/,
    );
    assert.equal(observations(), 0);
  });

  it("names a node that is missing from Kubernetes, without observing the cluster", async () => {
    const { simulation, run, request, observations } = await begin();
    const kubernetes = { ...run.ports.kubernetes, nodes: () => Promise.resolve([]) };
    await assert.rejects(
      simulation.settle(
        verifyNodeUpgrade({ ...run, ports: { ...run.ports, kubernetes } }, request),
      ),
      /demo-worker-1 has left the cluster[^]*Code: CHECKS_FAILED$/,
    );
    assert.equal(observations(), 0);
  });

  it("names a node that is not Ready, without observing the cluster", async () => {
    const { simulation, run, request, observations } = await begin();
    const nodes = async () =>
      (await run.ports.kubernetes.nodes()).map((node) => ({ ...node, ready: false }));
    const kubernetes = { ...run.ports.kubernetes, nodes };
    await assert.rejects(
      simulation.settle(
        verifyNodeUpgrade({ ...run, ports: { ...run.ports, kubernetes } }, request),
      ),
      /demo-worker-1 is not Ready[^]*Code: CHECKS_FAILED$/,
    );
    assert.equal(observations(), 0);
  });
});
