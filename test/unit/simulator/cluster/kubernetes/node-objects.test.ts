import assert from "node:assert/strict";
import { internalsOf } from "../../../../../simulator/cluster/internals";
import {
  reconcileCordons,
  reconcileNodes,
  silenceKubelet,
  silenceOf,
  silentFor,
} from "../../../../../simulator/cluster/kubernetes/node-objects";
import { isCordoned } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { setStage } from "../../../../../simulator/cluster/node/services";
import { objectOf, smallSimulated, type SmallSimulated } from "../fixtures/small-world";

// v1.12.0 internal/app/machined/pkg/controllers/k8s/node_apply.go ApplyCordoned.
describe("Talos' own cordon", () => {
  it("is set with its annotation while the machine upgrades, and taken back when it runs", () => {
    const { sim, worker } = smallSimulated();
    const node = () => objectOf(sim, "Node", worker(1).name);
    setStage(sim, worker(1), "upgrading");
    reconcileCordons(sim);
    assert.equal(isCordoned(node()), true);
    assert.equal(node().metadata.annotations?.["talos.dev/cordoned"], "true");
    setStage(sim, worker(1), "rebooting");
    reconcileCordons(sim);
    assert.equal(isCordoned(node()), true);
    setStage(sim, worker(1), "running");
    reconcileCordons(sim);
    assert.equal(isCordoned(node()), false);
    assert.equal(node().metadata.annotations?.["talos.dev/cordoned"], undefined);
    assert.equal(
      sim.log.some(({ isMutation }) => isMutation),
      false,
    );
  });

  it("leaves the cordon of others alone", () => {
    const { sim, worker } = smallSimulated();
    const node = objectOf(sim, "Node", worker(1).name);
    sim.kubernetes.update({ ...node, spec: { unschedulable: true } });
    setStage(sim, worker(1), "upgrading");
    reconcileCordons(sim);
    setStage(sim, worker(1), "running");
    reconcileCordons(sim);
    assert.equal(isCordoned(objectOf(sim, "Node", worker(1).name)), true);
  });
});

interface NodeStatus {
  readonly conditions: readonly { readonly type: string; readonly status: string }[];
  readonly nodeInfo: Readonly<Record<string, string>>;
  readonly addresses: readonly { readonly type: string; readonly address: string }[];
}

function statusOf({ sim, worker }: SmallSimulated): NodeStatus {
  return objectOf(sim, "Node", worker(1).name).status as NodeStatus;
}

describe("reconcileNodes", () => {
  it("shows what talosctl and our adapter read of a Node", () => {
    const at = smallSimulated({ kubernetesVersion: "1.34.1" });
    const { nodeInfo, addresses } = statusOf(at);
    assert.equal(nodeInfo.kubeletVersion, "v1.34.1");
    assert.equal(nodeInfo.systemUUID, at.worker(1).uuid);
    assert.equal(nodeInfo.osImage, "Talos (v1.12.0)");
    assert.equal(nodeInfo.bootID, at.worker(1).bootId);
    assert.match(nodeInfo.machineID ?? "", /^[0-9a-f]{32}$/);
    // DefaultKernelVersion and DefaultContainerdVersion of v1.12.0 pkg/machinery/constants.
    assert.equal(nodeInfo.kernelVersion, "6.18.1-talos");
    assert.equal(nodeInfo.containerRuntimeVersion, "containerd://2.1.6");
    assert.deepEqual(addresses[0], { type: "InternalIP", address: at.worker(1).address });
    const { metadata } = objectOf(at.sim, "Node", at.controlPlane(1).name);
    assert.equal(metadata.labels?.["node-role.kubernetes.io/control-plane"], "");
  });

  it("keeps Ready while the silence is unnoticed, then says Unknown", () => {
    const at = smallSimulated({ durations: { nodeMonitorGrace: 40_000 } });
    const ready = () => statusOf(at).conditions.find(({ type }) => type === "Ready")?.status;
    silenceKubelet(at.sim, at.worker(1));
    at.clock.advance(39_000);
    assert.equal(ready(), "True");
    at.clock.advance(2_000);
    assert.equal(ready(), "Unknown");
  });

  it("keeps what others wrote on the Node", () => {
    const { sim, worker } = smallSimulated();
    const node = objectOf(sim, "Node", worker(1).name);
    node.metadata.annotations = { mine: "yes" };
    node.spec = { unschedulable: true };
    sim.kubernetes.update(node);
    reconcileNodes(sim);
    const after = objectOf(sim, "Node", worker(1).name);
    assert.deepEqual(
      [after.metadata.annotations, after.spec],
      [{ mine: "yes" }, { unschedulable: true }],
    );
  });

  it("registers a Node anew that was deleted", () => {
    const { sim, worker } = smallSimulated();
    internalsOf(sim).store.delete("Node", undefined, worker(1).name);
    reconcileNodes(sim);
    assert.ok(sim.kubernetes.get("Node", undefined, worker(1).name));
  });

  it("tells each fact anew when it changes, and mends what others made of it", () => {
    const at = smallSimulated();
    const { sim, worker } = at;
    const node = worker(1);
    const changes: readonly (() => void)[] = [
      () => (node.bootId = "another"),
      () => (node.kubelet.image = "ghcr.io/siderolabs/kubelet:v1.34.9"),
      () => (node.running = { ...node.running, talosVersion: "1.13.0" }),
      () => (node.address = "10.5.9.9"),
      () => (node.memoryKiB *= 2),
    ];
    for (const change of changes) {
      const before = internalsOf(sim).store.peek("Node", undefined, node.name);
      change();
      reconcileNodes(sim);
      assert.notEqual(internalsOf(sim).store.peek("Node", undefined, node.name), before);
    }
    const wrong = objectOf(sim, "Node", node.name);
    sim.kubernetes.update({ ...wrong, status: {} });
    reconcileNodes(sim);
    assert.equal(statusOf(at).nodeInfo.bootID, "another");
    assert.equal(statusOf(at).nodeInfo.kubeletVersion, "v1.34.9");
  });
});

describe("the silence of a kubelet", () => {
  it("is noticed after the grace of the node monitor", () => {
    const { sim, clock, worker } = smallSimulated({ durations: { nodeMonitorGrace: 40_000 } });
    assert.equal(silenceOf(sim, worker(1)), "reporting");
    silenceKubelet(sim, worker(1));
    clock.advance(39_999);
    silenceKubelet(sim, worker(1));
    assert.equal(silenceOf(sim, worker(1)), "unnoticed");
    clock.advance(1);
    assert.equal(silenceOf(sim, worker(1)), "noticed");
    assert.equal(silentFor(sim, worker(1)), 40_000);
  });
});
