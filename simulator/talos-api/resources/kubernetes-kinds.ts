import {
  APIServerConfigSchema,
  BootstrapManifestsConfigSchema,
  ControllerManagerConfigSchema,
  KubeletConfigSchema,
  KubeletSpecSchema,
  NodenameSchema,
  NodeStatusSchema,
  SchedulerConfigSchema,
  StaticPodSchema,
  StaticPodStatusSchema,
} from "../../proto/generated/specs_pb";
import { encode } from "../../proto/grpc";
import { hasCondition, isCordoned } from "../../cluster/kubernetes/read-objects";
import { configurationOf } from "../../cluster/machine-configuration/read";
import type { KubernetesObject } from "../../cluster/object-store";
import {
  type ControlPlaneComponentName,
  controlPlaneComponents,
  type SimulatedCluster,
  type SimulatedNode,
} from "../../cluster/types";
import { ClusterError } from "../../cluster/cluster-error";
import { type NodeResource, resourceKind, type ResourceKind } from "./resource-kind";
import { isReportedReady } from "../../cluster/kubernetes/static-pods";

export const kubeletSpecs = resourceKind({
  type: "KubeletSpecs.kubernetes.talos.dev",
  singular: "KubeletSpec",
  namespace: "k8s",
  owner: "k8s.KubeletSpecController",
  list: (_sim, node) => {
    const spec = {
      image: configurationOf(node).kubeletImage ?? "",
      args: ["--config=/etc/kubernetes/kubelet.yaml", `--hostname-override=${node.name}`],
      expectedNodename: node.name,
      config: { apiVersion: "kubelet.config.k8s.io/v1beta1", kind: "KubeletConfiguration" },
    };
    const proto = encode(KubeletSpecSchema, spec);
    return [{ id: "kubelet", version: node.kubeletSpecVersion, yaml: { value: spec }, proto }];
  },
});

/** Present on every node with a kubelet. The health check of 1.14 reads it. */
export const kubeletConfigs = resourceKind({
  type: "KubeletConfigs.kubernetes.talos.dev",
  singular: "KubeletConfig",
  namespace: "k8s",
  owner: "k8s.KubeletConfigController",
  list: (_sim, node) => {
    const spec = { image: configurationOf(node).kubeletImage ?? "" };
    return [{ id: "kubelet", yaml: { value: spec }, proto: encode(KubeletConfigSchema, spec) }];
  },
});

export const nodenames = resourceKind({
  type: "Nodenames.kubernetes.talos.dev",
  singular: "Nodename",
  namespace: "k8s",
  owner: "k8s.NodenameController",
  printColumns: [{ name: "Nodename", jsonPath: "{.nodename}" }],
  list: (_sim, { name }) => {
    const spec = { nodename: name, hostnameVersion: "1", skipNodeRegistration: false };
    return [{ id: "nodename", yaml: { value: spec }, proto: encode(NodenameSchema, spec) }];
  },
});

export const nodeStatuses = resourceKind({
  type: "NodeStatuses.kubernetes.talos.dev",
  singular: "NodeStatus",
  namespace: "k8s",
  owner: "k8s.NodeStatusController",
  printColumns: [
    { name: "Ready", jsonPath: "{.nodeReady}" },
    { name: "Unschedulable", jsonPath: "{.unschedulable}" },
  ],
  list: (sim, { name }) => {
    const object = nodeObject(sim, name);
    if (object === undefined) return [];
    const spec = {
      nodename: name,
      nodeReady: hasCondition(object, "Ready"),
      unschedulable: isCordoned(object),
      labels: object.metadata.labels ?? {},
      annotations: object.metadata.annotations ?? {},
    };
    const proto = encode(NodeStatusSchema, spec);
    return [{ id: name, yaml: { value: spec }, proto }];
  },
});

/** The Node object; undefined while etcd has no quorum. */
function nodeObject(sim: SimulatedCluster, name: string): KubernetesObject | undefined {
  try {
    return sim.kubernetes.get("Node", undefined, name);
  } catch (error) {
    if (error instanceof ClusterError && error.code === "unavailable") return undefined;
    throw error;
  }
}

/** The desired state of the node's static pods. */
export const staticPods = resourceKind({
  type: "StaticPods.kubernetes.talos.dev",
  singular: "StaticPod",
  namespace: "k8s",
  owner: "k8s.ControlPlaneStaticPodController",
  list: (_sim, node) =>
    ofControlPlane(node, (component) => {
      const pod = {
        apiVersion: "v1",
        kind: "Pod",
        metadata: { name: component, namespace: "kube-system", labels: { "k8s-app": component } },
        spec: {
          containers: [
            {
              name: component,
              image: imageOf(node, component),
              command: [`/usr/local/bin/${component}`],
            },
          ],
          hostNetwork: true,
        },
      };
      const version = node.componentVersions[component];
      return {
        id: component,
        version,
        yaml: { value: pod },
        proto: encode(StaticPodSchema, { pod }),
      };
    }),
});

function ofControlPlane(
  node: SimulatedNode,
  resourceOf: (component: ControlPlaneComponentName) => NodeResource | undefined,
): NodeResource[] {
  if (node.role !== "controlplane") return [];
  return controlPlaneComponents.map(resourceOf).filter((resource) => resource !== undefined);
}

function imageOf(node: SimulatedNode, component: ControlPlaneComponentName): string {
  return configurationOf(node).componentImages[component] ?? "";
}

/** The status of the node's static pods, as its kubelet reports it. */
export const staticPodStatuses = resourceKind({
  type: "StaticPodStatuses.kubernetes.talos.dev",
  singular: "StaticPodStatus",
  namespace: "k8s",
  owner: "k8s.KubeletStaticPodController",
  aliases: ["podstatus"],
  printColumns: [{ name: "Ready", jsonPath: '{.conditions[?(@.type=="Ready")].status}' }],
  list: (_sim, node) => ofControlPlane(node, (component) => staticPodStatus(node, component)),
});

function staticPodStatus(
  node: SimulatedNode,
  component: ControlPlaneComponentName,
): NodeResource | undefined {
  const pod = node.staticPods.get(component);
  if (pod === undefined) return undefined;
  const ready = isReportedReady(pod) ? "True" : "False";
  const podStatus = {
    phase: "Running",
    hostIP: node.address,
    podIP: node.address,
    conditions: [{ type: "Ready", status: ready }],
    containerStatuses: [{ name: component, image: pod.image, ready: isReportedReady(pod) }],
  };
  return {
    id: `kube-system/${component}-${node.name}`,
    yaml: { value: podStatus },
    proto: encode(StaticPodStatusSchema, { podStatus }),
  };
}

export const apiServerConfigs = configKind("APIServerConfig", "kube-apiserver", (image) => ({
  value: { image },
  proto: encode(APIServerConfigSchema, { image }),
}));

interface ConfigSpec {
  readonly value: object;
  readonly proto: Uint8Array;
}

function configKind(
  singular: string,
  component: ControlPlaneComponentName,
  spec: (image: string) => ConfigSpec,
): ResourceKind {
  return resourceKind({
    type: `${singular}s.kubernetes.talos.dev`,
    singular,
    namespace: "controlplane",
    owner: `k8s.ControlPlane${singular.replace("Config", "")}Controller`,
    list: (_sim, node) => {
      if (node.role !== "controlplane") return [];
      const { value, proto } = spec(imageOf(node, component));
      return [
        { id: component, version: node.componentVersions[component], yaml: { value }, proto },
      ];
    },
  });
}

export const controllerManagerConfigs = configKind(
  "ControllerManagerConfig",
  "kube-controller-manager",
  (image) => ({
    value: { enabled: true, image },
    proto: encode(ControllerManagerConfigSchema, { enabled: true, image }),
  }),
);

export const schedulerConfigs = configKind("SchedulerConfig", "kube-scheduler", (image) => ({
  value: { enabled: true, image },
  proto: encode(SchedulerConfigSchema, { enabled: true, image }),
}));

/** Indicates that a CNI is configured. The health check of 1.14 reads it. */
export const bootstrapManifestsConfigs = resourceKind({
  type: "BootstrapManifestsConfigs.kubernetes.talos.dev",
  singular: "BootstrapManifestsConfig",
  namespace: "controlplane",
  owner: "k8s.ControlPlaneBootstrapManifestsController",
  list: (_sim, node) => {
    if (node.role !== "controlplane") return [];
    const proto = encode(BootstrapManifestsConfigSchema, { cniName: "flannel" });
    return [{ id: "manifests", yaml: { value: { cniName: "flannel" } }, proto }];
  },
});
