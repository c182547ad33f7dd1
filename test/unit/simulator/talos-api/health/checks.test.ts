import assert from "node:assert/strict";
import {
  kubernetesChecks,
  nodeChecks,
  unreachable,
} from "../../../../../simulator/talos-api/health/checks";
import type { KubernetesObject } from "../../../../../simulator/cluster/object-store";
import type { SimulatedCluster } from "../../../../../simulator/cluster/types";
import { checkedCluster, failing } from "../fixtures/checked-cluster";
import { testSimulated } from "../fixtures/test-call";

const nodeObject = (sim: SimulatedCluster, name: string): KubernetesObject => {
  const object = sim.kubernetes.get("Node", undefined, name);
  if (object === undefined) throw new Error(`There is no Node ${name}.`);
  return object;
};

describe("kubernetesChecks", () => {
  it("stand in Talos' order and pass on a healthy cluster", () => {
    const [first] = kubernetesChecks;
    assert.equal(first?.name, "all k8s nodes to report");
    assert.equal(kubernetesChecks.at(-1)?.name, "all k8s nodes to report schedulable");
    assert.deepEqual(failing(kubernetesChecks, checkedCluster(testSimulated())), []);
  });

  it("see a cordoned node", () => {
    const test = testSimulated();
    const object = nodeObject(test.sim, test.worker.name);
    test.sim.kubernetes.update({ ...object, spec: { unschedulable: true } });
    const names = failing(kubernetesChecks, checkedCluster(test));
    assert.deepEqual(names, ["all k8s nodes to report schedulable"]);
  });

  it("see a foreign node", () => {
    const test = testSimulated();
    const object = nodeObject(test.sim, test.worker.name);
    const metadata = { name: "stranger" };
    const status = { addresses: [{ type: "InternalIP", address: "10.9.9.9" }] };
    test.sim.kubernetes.create({ ...object, metadata, status });
    assert.ok(failing(kubernetesChecks, checkedCluster(test)).includes("all k8s nodes to report"));
  });

  it("see a node that is missing", () => {
    const test = testSimulated();
    test.sim.kubernetes.delete("Node", undefined, test.worker.name);
    assert.ok(failing(kubernetesChecks, checkedCluster(test)).includes("all k8s nodes to report"));
  });

  it("see a static pod that is gone", () => {
    const test = testSimulated();
    test.controlPlane.staticPods.delete("kube-scheduler");
    const names = failing(kubernetesChecks, checkedCluster(test));
    assert.ok(names.includes("all control plane static pods to be running"));
  });

  it("skip workloads that are not there", () => {
    const test = testSimulated();
    test.sim.kubernetes.delete("DaemonSet", "kube-system", "kube-proxy");
    test.sim.kubernetes.delete("Deployment", "kube-system", "coredns");
    const skipped = kubernetesChecks
      .filter(({ attempt }) => attempt(checkedCluster(test)) === "SKIP")
      .map(({ name }) => name);
    assert.deepEqual(skipped, ["kube-proxy to report ready", "coredns to report ready"]);
  });

  it("fail without an API server, but for the static pods", () => {
    const test = testSimulated();
    const cluster = { ...checkedCluster(test), isKubernetesUp: false };
    assert.equal(failing(kubernetesChecks, cluster).length, kubernetesChecks.length - 1);
  });
});

describe("nodeChecks", () => {
  it("stand in Talos' order and pass on a healthy cluster", () => {
    // v1.12.0 pkg/cluster/check/default.go PreBootSequenceChecks.
    const [first] = nodeChecks;
    assert.equal(first?.name, "etcd to be healthy");
    assert.equal(nodeChecks.at(-1)?.name, "all nodes to finish boot sequence");
    assert.deepEqual(failing(nodeChecks, checkedCluster(testSimulated())), []);
  });

  it("see a service that does not run", () => {
    const test = testSimulated();
    const kubelet = test.controlPlane.services.get("kubelet");
    assert.ok(kubelet);
    kubelet.state = "Preparing";
    assert.deepEqual(failing(nodeChecks, checkedCluster(test)), ["kubelet to be healthy"]);
    Object.assign(kubelet, { state: "Running", healthy: false });
    assert.deepEqual(failing(nodeChecks, checkedCluster(test)), ["kubelet to be healthy"]);
  });

  it("see a service that is missing", () => {
    const test = testSimulated();
    test.controlPlane.services.delete("etcd");
    assert.deepEqual(failing(nodeChecks, checkedCluster(test)), ["etcd to be healthy"]);
  });

  it("see diagnostics, too little memory and an unfinished boot", () => {
    const test = testSimulated();
    test.worker.diagnostics = [{ message: "overlap", details: [] }];
    test.worker.memoryKiB = 1024;
    test.worker.stage = "booting";
    const expected = ["all nodes memory sizes", "no diagnostics"];
    assert.deepEqual(failing(nodeChecks, checkedCluster(test)), [
      ...expected,
      "all nodes to finish boot sequence",
    ]);
  });

  it("see etcd without a leader, a silent member and a foreign one", () => {
    const consistent = "etcd members to be consistent across nodes";
    const headless = testSimulated();
    headless.sim.etcd.leader = undefined;
    assert.deepEqual(failing(nodeChecks, checkedCluster(headless)), [consistent]);
    const silent = testSimulated();
    const [member] = silent.sim.etcd.members;
    assert.ok(member);
    member.isStarted = false;
    assert.deepEqual(failing(nodeChecks, checkedCluster(silent)), [consistent]);
    const foreign = testSimulated();
    const cluster = checkedCluster(foreign);
    const fewer = { ...cluster, controlPlanes: cluster.controlPlanes.slice(1) };
    assert.deepEqual(failing(nodeChecks, fewer), ["etcd members to be control plane nodes"]);
  });

  it("fail for a worker that is down where they ask all nodes", () => {
    const test = testSimulated();
    test.worker.isUp = false;
    const names = failing(nodeChecks, checkedCluster(test));
    assert.ok(names.includes("apid to be ready"));
    assert.ok(!names.includes("etcd to be healthy"));
  });
});

describe("unreachable", () => {
  it("joins the nodes that are down, one line each", () => {
    const { controlPlane, worker } = testSimulated();
    assert.equal(unreachable([controlPlane, worker]), undefined);
    worker.isUp = false;
    const finding = unreachable([controlPlane, worker]);
    assert.ok(typeof finding === "object");
    assert.match(finding.wrong, /^1 error occurred:\n\t\* 10\.5\.0\.5: rpc error: code = Unavail/);
  });
});
