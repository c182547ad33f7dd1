import assert from "node:assert/strict";
import { armFault } from "../../../../../simulator/cluster/faults";
import { internalsOf } from "../../../../../simulator/cluster/internals";
import { playOn } from "../../../../../simulator/cluster/play";
import {
  adoptConfiguration,
  adoptStagedConfiguration,
  followConfiguration,
  registerKubelet,
  restartKubelet,
  restartStaticPod,
  runStaticPods,
} from "../../../../../simulator/cluster/sequences/configuration-work";
import { objectOf, smallSimulated } from "../fixtures/small-world";

describe("adoptConfiguration", () => {
  it("counts up only what changed", () => {
    const { sim, controlPlane } = smallSimulated({ kubernetesVersion: "1.34.1" });
    const node = controlPlane(1);
    const yaml = node.machineConfig.replace("kube-apiserver:v1.34.1", "kube-apiserver:v1.35.1");
    const change = adoptConfiguration(sim, node, yaml);
    assert.deepEqual(change, { kubelet: false, components: ["kube-apiserver"] });
    assert.deepEqual(node.componentVersions, {
      "kube-apiserver": 2,
      "kube-controller-manager": 1,
      "kube-scheduler": 1,
    });
    assert.equal(node.machineConfigVersion, 2);
    assert.equal(node.kubeletSpecVersion, 1);
  });

  it("tells of kubelet, and not of kube-proxy, which only a manifest changes", () => {
    const { sim, controlPlane } = smallSimulated({ kubernetesVersion: "1.34.1" });
    const node = controlPlane(1);
    const change = adoptConfiguration(
      sim,
      node,
      node.machineConfig.replace(/(kubelet|kube-proxy):v1\.34\.1/g, "$1:v1.35.1"),
    );
    assert.deepEqual(change, { kubelet: true, components: [] });
  });
});

describe("adoptStagedConfiguration", () => {
  it("takes over what waits, once", () => {
    const { sim, worker } = smallSimulated();
    internalsOf(sim).stagedConfigurations.set(worker(1).name, `${worker(1).machineConfig}# new\n`);
    adoptStagedConfiguration(sim, worker(1));
    adoptStagedConfiguration(sim, worker(1));
    assert.match(worker(1).machineConfig, /# new/);
    assert.equal(worker(1).machineConfigVersion, 2);
  });
});

describe("followConfiguration", () => {
  it("restarts only what changed", () => {
    const { sim, clock, controlPlane } = smallSimulated();
    const node = controlPlane(1);
    followConfiguration(sim, node, { kubelet: false, components: ["kube-scheduler"] });
    clock.advance(5_000);
    const away = [...node.staticPods].filter(([, { isReady }]) => !isReady).map(([name]) => name);
    assert.deepEqual(away, ["kube-scheduler"]);
    assert.equal(node.services.get("kubelet")?.state, "Running");
  });
});

describe("kubelet", () => {
  it("takes its configured image when it restarts; the Node stays Ready over it", () => {
    const { sim, clock, worker } = smallSimulated({ kubernetesVersion: "1.34.1" });
    const node = worker(1);
    node.machineConfig = node.machineConfig.replace("kubelet:v1.34.1", "kubelet:v1.35.1");
    playOn(sim, node, restartKubelet(sim, node));
    clock.advance(sim.options.durations.kubeletRestart - 1);
    const status = () => JSON.stringify(objectOf(sim, "Node", node.name).status);
    assert.match(status(), /"kubeletVersion":"v1\.34\.1".*"type":"Ready","status":"True"/);
    clock.advance(1);
    assert.match(status(), /"kubeletVersion":"v1\.35\.1"/);
    assert.equal(node.services.get("kubelet")?.healthy, true);
  });

  it("leaves the end to the newer of two restarts", () => {
    const { sim, clock, worker } = smallSimulated();
    const node = worker(1);
    playOn(sim, node, restartKubelet(sim, node));
    clock.advance(5_000);
    node.kubeletSpecVersion += 1;
    playOn(sim, node, restartKubelet(sim, node));
    clock.advance(3_000);
    assert.equal(node.services.get("kubelet")?.healthy, false);
    clock.advance(5_000);
    assert.equal(node.services.get("kubelet")?.healthy, true);
  });

  it("registers: its Node is Ready before the service says so", () => {
    const { sim, worker } = smallSimulated();
    registerKubelet(sim, worker(1), "ghcr.io/siderolabs/kubelet:v1.35.3");
    assert.match(JSON.stringify(objectOf(sim, "Node", worker(1).name).status), /v1\.35\.3/);
  });
});

const next = "registry.k8s.io/kube-scheduler:v1.35.1";

function changed() {
  const at = smallSimulated({ kubernetesVersion: "1.34.1" });
  const node = at.controlPlane(1);
  node.machineConfig = node.machineConfig.replace(
    "kube-scheduler:v1.34.1",
    "kube-scheduler:v1.35.1",
  );
  node.componentVersions["kube-scheduler"] = 2;
  const pod = node.staticPods.get("kube-scheduler");
  assert.ok(pod);
  return { ...at, node, pod };
}

describe("static pods", () => {
  it("restart with the configured image: away in between, Ready at the end", () => {
    const { sim, clock, node, pod } = changed();
    playOn(sim, node, restartStaticPod(sim, node, "kube-scheduler"));
    const { staticPodRestart } = sim.options.durations;
    clock.advance(staticPodRestart / 2);
    assert.deepEqual([pod.isReady, pod.configVersion, node.ready], [false, 1, false]);
    clock.advance(staticPodRestart / 2);
    assert.deepEqual(pod, { image: next, configVersion: 2, isReady: true });
    assert.equal(node.ready, true);
  });

  it("never get ready with an image that is missing", () => {
    const { sim, rest, node, pod } = changed();
    armFault(sim, { kind: "image-missing", reference: next });
    playOn(sim, node, restartStaticPod(sim, node, "kube-scheduler"));
    rest();
    assert.equal(pod.isReady, false);
  });

  it("all run what is configured after a boot", () => {
    const { sim, node, pod } = changed();
    runStaticPods(sim, node);
    assert.deepEqual(pod, { image: next, configVersion: 2, isReady: true });
  });
});
