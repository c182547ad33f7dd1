import assert from "node:assert/strict";
import { fromBinary } from "@bufbuild/protobuf";
import {
  APIServerConfigSchema,
  KubeletSpecSchema,
  type NodeStatus,
  NodeStatusSchema,
  NodenameSchema,
  StaticPodStatusSchema,
} from "../../../../../simulator/proto/generated/specs_pb";
import {
  apiServerConfigs,
  bootstrapManifestsConfigs,
  controllerManagerConfigs,
  kubeletConfigs,
  kubeletSpecs,
  nodenames,
  nodeStatuses,
  schedulerConfigs,
  staticPods,
  staticPodStatuses,
} from "../../../../../simulator/talos-api/resources/kubernetes-kinds";
import type { NodeResource } from "../../../../../simulator/talos-api/resources/resource-kind";
import { testSimulated } from "../fixtures/test-call";

const protoOf = (resource: NodeResource | undefined): Uint8Array =>
  resource?.proto ?? Buffer.alloc(0);

describe("what a node says of Kubernetes", () => {
  it("names the kubelet's image and its node", () => {
    const { sim, worker } = testSimulated({ kubernetesVersion: "1.34.1" });
    const spec = fromBinary(KubeletSpecSchema, protoOf(kubeletSpecs.list(sim, worker)[0]));
    assert.equal(spec.image, "ghcr.io/siderolabs/kubelet:v1.34.1");
    assert.equal(kubeletConfigs.list(sim, worker)[0]?.id, "kubelet");
    const { nodename } = fromBinary(NodenameSchema, protoOf(nodenames.list(sim, worker)[0]));
    assert.equal(nodename, worker.name);
  });

  it("follows the Node object", () => {
    const { sim, worker } = testSimulated();
    const read = (): NodeStatus =>
      fromBinary(NodeStatusSchema, protoOf(nodeStatuses.list(sim, worker)[0]));
    assert.deepEqual([read().nodeReady, read().unschedulable], [true, false]);
    const object = sim.kubernetes.get("Node", undefined, worker.name);
    assert.ok(object);
    sim.kubernetes.update({ ...object, spec: { unschedulable: true } });
    assert.equal(read().unschedulable, true);
  });

  it("has no Node object while etcd has lost its quorum", () => {
    const { sim, worker } = testSimulated();
    for (const member of sim.etcd.members) member.isStarted = false;
    sim.etcd.leader = undefined;
    assert.deepEqual(nodeStatuses.list(sim, worker), []);
  });

  it("gives the config resources the versions of the components", () => {
    const { sim, controlPlane } = testSimulated({ kubernetesVersion: "1.34.1" });
    controlPlane.componentVersions["kube-apiserver"] = 4;
    const [config] = apiServerConfigs.list(sim, controlPlane);
    assert.equal(config?.version, 4);
    const { image } = fromBinary(APIServerConfigSchema, protoOf(config));
    assert.equal(image, "registry.k8s.io/kube-apiserver:v1.34.1");
    const others = [controllerManagerConfigs, schedulerConfigs, bootstrapManifestsConfigs];
    const ids = others.map((kind) => kind.list(sim, controlPlane)[0]?.id);
    assert.deepEqual(ids, ["kube-controller-manager", "kube-scheduler", "manifests"]);
  });

  it("tells static pods and whether they are ready", () => {
    const { sim, controlPlane } = testSimulated();
    assert.equal(staticPods.list(sim, controlPlane).length, 3);
    const pod = controlPlane.staticPods.get("kube-apiserver");
    assert.ok(pod);
    pod.isReady = false;
    const found = staticPodStatuses
      .list(sim, controlPlane)
      .find(({ id }) => id === `kube-system/kube-apiserver-${controlPlane.name}`);
    const { podStatus } = fromBinary(StaticPodStatusSchema, protoOf(found));
    assert.deepEqual(podStatus?.conditions, [{ type: "Ready", status: "False" }]);
  });

  it("has none of the control plane on a worker", () => {
    const { sim, worker } = testSimulated();
    for (const kind of [apiServerConfigs, staticPods, staticPodStatuses]) {
      assert.deepEqual(kind.list(sim, worker), []);
    }
  });
});
