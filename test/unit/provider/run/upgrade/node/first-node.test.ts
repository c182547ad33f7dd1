import assert from "node:assert/strict";
import { rankFirstNodes } from "../../../../../../provider/run/upgrade/node/first-node";
import { pendingNodes } from "../../../../../../provider/run/job/progress";
import { runUpgrade } from "../../../../../../provider/run/run";
import { PortError } from "../../../../../../provider/ports";
import {
  installObjects,
  pauseImage,
} from "../../../../../../simulator/cluster/add-ons/install-objects";
import { workloadObject } from "../../../../../../simulator/cluster/add-ons/stateful-operators";
import { simulate } from "../../../../../simulation/simulate";

const cluster = { kubernetesVersion: "1.35.1", workers: 1, workloads: [] };

describe("the node that is the Kubernetes endpoint", () => {
  for (const [endpoint, leader, expected] of [
    [["10.5.0.2"], "3", "213"],
    [["10.5.0.2"], "2", "312"],
    [["10.5.0.2"], "1", "231"],
    [["10.5.0.100"], "3", "123"],
    [["10.5.0.2", "10.5.0.3", "10.5.0.4"], "3", "123"],
  ] as const)
    it(`at ${endpoint.join()}, with leader ${leader}, gives the order ${expected}`, async () => {
      const { sim, start, settle } = simulate({ sim: cluster });
      sim.etcd.leader = sim.etcd.members.find(({ node }) => node.endsWith(leader))?.id;
      const endpointAddresses = () => Promise.resolve(endpoint);
      const { hop } = await settle(runUpgrade({ ...start().upgrade, endpointAddresses }));
      const nodes = hop?.nodes.filter(({ isControlPlane }) => isControlPlane);
      assert.equal(nodes?.map(({ node }) => node.at(-1)).join(""), expected);
    });

  it("keeps its place in a rollback", async () => {
    const { start, settle } = simulate({ sim: cluster });
    const begun = await start().begin();
    const run = { ...begun, endpointAddresses: () => Promise.resolve(["10.5.0.2"]) };
    const [first = assert.fail(), ...others] = pendingNodes(run, "upgrade-control-plane-node");
    const back = { ...first, from: first.to, to: first.from };
    assert.deepEqual(await settle(rankFirstNodes(run, [first, ...others])), others);
    assert.deepEqual(await rankFirstNodes(run, [back, ...others]), [back, ...others]);
  });
});

describe("control-plane nodes with last replicas", () => {
  /** Each digit of `nodes` is the node of a Deployment with one replica. */
  function clusterWith(nodes: string) {
    const simulation = simulate({ sim: cluster });
    const deployments = Array.from(nodes, (digit, index) => {
      const nodeSelector = { "kubernetes.io/hostname": `demo-control-plane-${digit}` };
      const tolerations = [{ key: "node-role.kubernetes.io/control-plane", operator: "Exists" }];
      const pod = { nodeSelector, tolerations };
      return workloadObject("Deployment", {
        namespace: "default",
        name: `app-${index}`,
        image: pauseImage,
        pod,
      });
    });
    installObjects(simulation.sim, deployments);
    return simulation;
  }

  for (const [replicas, leader, expected] of [
    ["1", "3", "213"],
    ["112", "3", "213"],
    ["12", "3", "123"],
    ["2", "1", "321"],
  ] as const)
    it(`on ${replicas}, with leader ${leader}, give the order ${expected}`, async () => {
      const { sim, start } = clusterWith(replicas);
      sim.etcd.leader = sim.etcd.members.find(({ node }) => node.endsWith(leader))?.id;
      const { hop } = await start().run();
      const nodes = hop?.nodes.filter(({ isControlPlane }) => isControlPlane);
      assert.equal(nodes?.map(({ node }) => node.at(-1)).join(""), expected);
    });

  it("keep the plan's order if the pods cannot be read", async () => {
    const begun = await clusterWith("1").start().begin();
    const listPods = () =>
      Promise.reject(new PortError({ kind: "unreachable", message: "no response" }));
    const ports = { ...begun.ports, kubernetes: { ...begun.ports.kubernetes, listPods } };
    const [first = assert.fail(), ...others] = pendingNodes(begun, "upgrade-control-plane-node");
    assert.deepEqual(await rankFirstNodes({ ...begun, ports }, [first, ...others]), [
      first,
      ...others,
    ]);
  });
});
