import { type CreateWorldOptions, defaultWorldOptions } from "../create-cluster";
import { internalsOf } from "../internals";
import {
  bootstrapManifests,
  inventoryKey,
  inventoryName,
  inventoryOf,
  withInventoryMark,
} from "../kubernetes/bootstrap-manifests";
import type { KubernetesObject } from "../object-store";
import type { World } from "../types";
import { plantConfiguration, withDocuments } from "./configuration-defects";
import type { AccessDefect, DefectOf } from "./defect";
import { deployment, type Lift, nodeOf, plantChange, plantObjects } from "./workload-defects";

export function plantCordon(world: World, { node }: DefectOf<"human-cordon">): Lift {
  const set = (unschedulable: boolean) => (object: KubernetesObject) => {
    object.spec = { ...(object.spec as object), unschedulable };
  };
  const which = { kind: "Node", name: nodeOf(world, node).name };
  return plantChange(world, which, { make: set(true), undo: set(false) });
}

/** coredns was scaled up, or two kube-proxies may be away at once. */
export function plantChangedObject(world: World, { object }: DefectOf<"changed-object">): Lift {
  const namespace = "kube-system";
  if (object === "coredns") {
    const scale = (replicas: number) => (deployment: KubernetesObject) => {
      deployment.spec = { ...(deployment.spec as object), replicas };
    };
    const which = { kind: "Deployment", namespace, name: "coredns" };
    return plantChange(world, which, { make: scale(3), undo: scale(2) });
  }
  const allow = (maxUnavailable: number) => (set: KubernetesObject) => {
    const updateStrategy = { rollingUpdate: { maxUnavailable }, type: "RollingUpdate" };
    set.spec = { ...(set.spec as object), updateStrategy };
  };
  const which = { kind: "DaemonSet", namespace, name: "kube-proxy" };
  return plantChange(world, which, { make: allow(2), undo: allow(1) });
}

/** A ConfigMap that an inline manifest once made. Nodes before 1.13 have no inventory, so it is made here. */
export function plantStaleObject(world: World, { name }: DefectOf<"stale-inventory-object">): Lift {
  const stale = withInventoryMark({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "kube-system" },
    data: { made: "by a former inline manifest" },
  });
  const { store } = internalsOf(world);
  const isNew = store.peek("ConfigMap", "kube-system", inventoryName) === undefined;
  const inventory = isNew ? [inventoryOf(bootstrapManifests(world))] : [];
  const liftObjects = plantObjects(world, [stale, ...inventory]);
  const key = inventoryKey(stale);
  const which = { kind: "ConfigMap", namespace: "kube-system", name: inventoryName };
  const liftEntry = plantChange(world, which, {
    make: (object) => {
      object.data = { ...(object.data as object), [key]: "" };
    },
    undo: (object) => {
      const entries = Object.entries(object.data as Record<string, string>);
      object.data = Object.fromEntries(entries.filter(([entry]) => entry !== key));
    },
  });
  return () => {
    liftEntry();
    liftObjects();
  };
}

/** While it is planted, the Kubernetes API serves the resource and counts calls of it. */
export function plantRemovedResource(
  world: World,
  { apiVersion, objectKind, name }: DefectOf<"removed-resource-in-use">,
): Lift {
  const metadata = { name, namespace: "default" };
  return plantObjects(world, [{ apiVersion, kind: objectKind, metadata, spec: {} }]);
}

/** Options of a world with a defect of its access, which must be there at the start. */
export function withAccessDefect(
  options: CreateWorldOptions,
  defect: AccessDefect,
): CreateWorldOptions {
  const access = options.clientAccess ?? defaultWorldOptions.clientAccess;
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

export function plantManager(world: World, { by }: DefectOf<"managed-elsewhere">): Lift {
  switch (by) {
    case "omni":
      return plantConfiguration(world, [...world.nodes.values()], (yaml) =>
        withDocuments(yaml, omniDocuments),
      );
    case "tuppr":
      return plantObjects(world, [
        ...["TalosUpgrade", "KubernetesUpgrade"].map(tupprDefinition),
        deployment({ name: "tuppr", image: "ghcr.io/home-operations/tuppr:0.5.0" }),
      ]);
    case "cluster-api":
      return plantClusterApiMarks(world);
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
function plantClusterApiMarks(world: World): Lift {
  const prefix = "cluster.x-k8s.io/";
  const { clusterName } = world.options;
  const lifts = [...world.nodes.values()].map(({ name, role }) => {
    const isControlPlane = role === "controlplane";
    const marks = {
      [`${prefix}cluster-name`]: clusterName,
      [`${prefix}cluster-namespace`]: "default",
      [`${prefix}machine`]: `${name}-machine`,
      [`${prefix}owner-kind`]: isControlPlane ? "TalosControlPlane" : "MachineSet",
      [`${prefix}owner-name`]: `${clusterName}-${isControlPlane ? "control-plane" : "workers"}`,
    };
    return plantChange(
      world,
      { kind: "Node", name },
      {
        make: ({ metadata }) => {
          metadata.annotations = { ...metadata.annotations, ...marks };
        },
        undo: ({ metadata }) => {
          const entries = Object.entries(metadata.annotations ?? {});
          metadata.annotations = Object.fromEntries(entries.filter(([key]) => !(key in marks)));
        },
      },
    );
  });
  return () => {
    for (const lift of lifts) lift();
  };
}
