import { type CreateClusterOptions, defaultClusterOptions } from "../create-cluster";
import { internalsOf } from "../internals";
import {
  bootstrapManifests,
  inventoryKey,
  inventoryName,
  inventoryOf,
  withInventoryAnnotation,
} from "../kubernetes/bootstrap-manifests";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { injectConfiguration, withDocuments } from "./configuration-defects";
import type { AccessDefect, DefectOf } from "./defect";
import {
  deployment,
  type ClearDefect,
  nodeOf,
  injectChange,
  injectObjects,
} from "./workload-defects";

export function injectCordon(
  sim: SimulatedCluster,
  { node }: DefectOf<"human-cordon">,
): ClearDefect {
  const set = (unschedulable: boolean) => (object: KubernetesObject) => {
    object.spec = { ...(object.spec as object), unschedulable };
  };
  const which = { kind: "Node", name: nodeOf(sim, node).name };
  return injectChange(sim, which, { make: set(true), undo: set(false) });
}

/** Scales coredns up, or allows two kube-proxy pods to be unavailable at once. */
export function injectChangedObject(
  sim: SimulatedCluster,
  { object }: DefectOf<"changed-object">,
): ClearDefect {
  const namespace = "kube-system";
  if (object === "coredns") {
    const scale = (replicas: number) => (deployment: KubernetesObject) => {
      deployment.spec = { ...(deployment.spec as object), replicas };
    };
    const which = { kind: "Deployment", namespace, name: "coredns" };
    return injectChange(sim, which, { make: scale(3), undo: scale(2) });
  }
  const allow = (maxUnavailable: number) => (set: KubernetesObject) => {
    const updateStrategy = { rollingUpdate: { maxUnavailable }, type: "RollingUpdate" };
    set.spec = { ...(set.spec as object), updateStrategy };
  };
  const which = { kind: "DaemonSet", namespace, name: "kube-proxy" };
  return injectChange(sim, which, { make: allow(2), undo: allow(1) });
}

/** A ConfigMap left by a removed inline manifest. Talos before 1.13 has no inventory, so one is created here. */
export function injectStaleObject(
  sim: SimulatedCluster,
  { name }: DefectOf<"stale-inventory-object">,
): ClearDefect {
  const stale = withInventoryAnnotation({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "kube-system" },
    data: { made: "by a former inline manifest" },
  });
  const { store } = internalsOf(sim);
  const isNew = store.peek("ConfigMap", "kube-system", inventoryName) === undefined;
  const inventory = isNew ? [inventoryOf(bootstrapManifests(sim))] : [];
  const clearObjects = injectObjects(sim, [stale, ...inventory]);
  const key = inventoryKey(stale);
  const which = { kind: "ConfigMap", namespace: "kube-system", name: inventoryName };
  const clearEntry = injectChange(sim, which, {
    make: (object) => {
      object.data = { ...(object.data as object), [key]: "" };
    },
    undo: (object) => {
      const entries = Object.entries(object.data as Record<string, string>);
      object.data = Object.fromEntries(entries.filter(([entry]) => entry !== key));
    },
  });
  return () => {
    clearEntry();
    clearObjects();
  };
}

/** While this defect is present, the Kubernetes API serves the resource and counts requests for it. */
export function injectRemovedResource(
  sim: SimulatedCluster,
  { apiVersion, objectKind, name }: DefectOf<"removed-resource-in-use">,
): ClearDefect {
  const metadata = { name, namespace: "default" };
  return injectObjects(sim, [{ apiVersion, kind: objectKind, metadata, spec: {} }]);
}

/** Cluster options with an access defect, which cannot be injected after the start. */
export function withAccessDefect(
  options: CreateClusterOptions,
  defect: AccessDefect,
): CreateClusterOptions {
  const access = options.clientAccess ?? defaultClusterOptions.clientAccess;
  switch (defect.kind) {
    case "certificate-expires-soon":
      return { ...options, clientAccess: { ...access, validForMs: defect.inMs } };
    case "reader-only":
      return { ...options, clientAccess: { ...access, roles: ["os:reader"] } };
  }
}

/** What an Omni instance adds to a machine's configuration (v1.13.0 pkg/machinery/config/types). */
const omniDocuments = [
  "apiVersion: v1alpha1\nkind: SideroLinkConfig\napiUrl: https://demo.omni.siderolabs.io?jointoken=sandbox\n",
  "apiVersion: v1alpha1\nkind: EventSinkConfig\nendpoint: '[fdae:41e4:649b:9303::1]:8091'\n",
  "apiVersion: v1alpha1\nkind: KmsgLogConfig\nname: omni-kmsg\nurl: tcp://[fdae:41e4:649b:9303::1]:8092\n",
];

export function injectManager(
  sim: SimulatedCluster,
  { by }: DefectOf<"managed-elsewhere">,
): ClearDefect {
  switch (by) {
    case "omni":
      return injectConfiguration(sim, [...sim.nodes.values()], (yaml) =>
        withDocuments(yaml, omniDocuments),
      );
    case "tuppr":
      return injectObjects(sim, [
        ...["TalosUpgrade", "KubernetesUpgrade"].map(tupprDefinition),
        deployment({ name: "tuppr", image: "ghcr.io/home-operations/tuppr:0.5.0" }),
      ]);
    case "cluster-api":
      return injectClusterApiAnnotations(sim);
  }
}

/** home-operations/tuppr v0.5.0 config/crd. */
function tupprDefinition(kind: string): KubernetesObject {
  const group = "tuppr.home-operations.com";
  const plural = `${kind.toLowerCase()}s`;
  return {
    apiVersion: "apiextensions.k8s.io/v1",
    kind: "CustomResourceDefinition",
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      names: { kind, listKind: `${kind}List`, plural, singular: kind.toLowerCase() },
      scope: "Cluster",
      versions: [{ name: "v1alpha1", served: true, storage: true }],
    },
    status: { conditions: [{ type: "Established", status: "True" }] },
  };
}

/** Annotations that Cluster API writes on Nodes (cluster-api v1.7.1 api/v1beta1/common_types.go). */
function injectClusterApiAnnotations(sim: SimulatedCluster): ClearDefect {
  const prefix = "cluster.x-k8s.io/";
  const { clusterName } = sim.options;
  const clears = [...sim.nodes.values()].map(({ name, role }) => {
    const isControlPlane = role === "controlplane";
    const annotations = {
      [`${prefix}cluster-name`]: clusterName,
      [`${prefix}cluster-namespace`]: "default",
      [`${prefix}machine`]: `${name}-machine`,
      [`${prefix}owner-kind`]: isControlPlane ? "TalosControlPlane" : "MachineSet",
      [`${prefix}owner-name`]: `${clusterName}-${isControlPlane ? "control-plane" : "workers"}`,
    };
    return injectChange(
      sim,
      { kind: "Node", name },
      {
        make: ({ metadata }) => {
          metadata.annotations = { ...metadata.annotations, ...annotations };
        },
        undo: ({ metadata }) => {
          const entries = Object.entries(metadata.annotations ?? {});
          metadata.annotations = Object.fromEntries(
            entries.filter(([key]) => !(key in annotations)),
          );
        },
      },
    );
  });
  return () => {
    for (const clear of clears) clear();
  };
}
