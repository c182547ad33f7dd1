import { getOrCreate } from "../../provider/model/memoize";
import { removedResourcesOf } from "../cluster/defects/passive-defects";
import { internalsOf } from "../cluster/internals";
import type { KubernetesObject } from "../cluster/object-store";
import type { SimulatedCluster } from "../cluster/types";

/** A resource that the API serves, and the kind under which its objects are stored. */
export interface ApiResource {
  /** Empty for the core group. */
  readonly group: string;
  readonly version: string;
  readonly plural: string;
  readonly singular: string;
  readonly kind: string;
  readonly isNamespaced: boolean;
  readonly shortNames: readonly string[];
  readonly subresources: readonly ("status" | "eviction" | "scale")[];
}

const rbac = "rbac.authorization.k8s.io/v1";

interface Row {
  readonly kind: string;
  readonly plural: string;
  readonly isNamespaced?: false;
  readonly shortNames?: readonly string[];
  readonly subresources?: ApiResource["subresources"];
}

const table: Readonly<Record<string, readonly Row[]>> = {
  v1: [
    { kind: "ConfigMap", plural: "configmaps", shortNames: ["cm"] },
    { kind: "Endpoints", plural: "endpoints", shortNames: ["ep"] },
    { kind: "Event", plural: "events", shortNames: ["ev"] },
    { kind: "Namespace", plural: "namespaces", isNamespaced: false, shortNames: ["ns"] },
    {
      kind: "Node",
      plural: "nodes",
      isNamespaced: false,
      shortNames: ["no"],
      subresources: ["status"],
    },
    { kind: "Pod", plural: "pods", shortNames: ["po"], subresources: ["status", "eviction"] },
    { kind: "PersistentVolumeClaim", plural: "persistentvolumeclaims", shortNames: ["pvc"] },
    {
      kind: "PersistentVolume",
      plural: "persistentvolumes",
      isNamespaced: false,
      shortNames: ["pv"],
    },
    { kind: "Secret", plural: "secrets" },
    { kind: "ResourceQuota", plural: "resourcequotas", shortNames: ["quota"] },
    { kind: "Service", plural: "services", shortNames: ["svc"] },
    { kind: "ServiceAccount", plural: "serviceaccounts", shortNames: ["sa"] },
  ],
  "apps/v1": [
    { kind: "ControllerRevision", plural: "controllerrevisions" },
    { kind: "DaemonSet", plural: "daemonsets", shortNames: ["ds"], subresources: ["status"] },
    { kind: "Deployment", plural: "deployments", shortNames: ["deploy"], subresources: ["status"] },
    { kind: "ReplicaSet", plural: "replicasets", shortNames: ["rs"], subresources: ["status"] },
    { kind: "StatefulSet", plural: "statefulsets", shortNames: ["sts"], subresources: ["status"] },
  ],
  "batch/v1": [
    { kind: "CronJob", plural: "cronjobs", shortNames: ["cj"], subresources: ["status"] },
    { kind: "Job", plural: "jobs", subresources: ["status"] },
  ],
  "admissionregistration.k8s.io/v1": [
    {
      kind: "MutatingWebhookConfiguration",
      plural: "mutatingwebhookconfigurations",
      isNamespaced: false,
    },
    {
      kind: "ValidatingWebhookConfiguration",
      plural: "validatingwebhookconfigurations",
      isNamespaced: false,
    },
  ],
  "discovery.k8s.io/v1": [{ kind: "EndpointSlice", plural: "endpointslices" }],
  "storage.k8s.io/v1": [
    { kind: "CSIDriver", plural: "csidrivers", isNamespaced: false },
    { kind: "StorageClass", plural: "storageclasses", isNamespaced: false, shortNames: ["sc"] },
    {
      kind: "VolumeAttachment",
      plural: "volumeattachments",
      isNamespaced: false,
      subresources: ["status"],
    },
  ],
  "policy/v1": [
    {
      kind: "PodDisruptionBudget",
      plural: "poddisruptionbudgets",
      shortNames: ["pdb"],
      subresources: ["status"],
    },
  ],
  "networking.k8s.io/v1": [{ kind: "NetworkPolicy", plural: "networkpolicies" }],
  "coordination.k8s.io/v1": [{ kind: "Lease", plural: "leases" }],
  [rbac]: [
    { kind: "ClusterRole", plural: "clusterroles", isNamespaced: false },
    { kind: "ClusterRoleBinding", plural: "clusterrolebindings", isNamespaced: false },
    { kind: "Role", plural: "roles" },
    { kind: "RoleBinding", plural: "rolebindings" },
  ],
  "apiextensions.k8s.io/v1": [
    {
      kind: "CustomResourceDefinition",
      plural: "customresourcedefinitions",
      isNamespaced: false,
      shortNames: ["crd"],
      subresources: ["status"],
    },
  ],
};

/** The built-in resources. */
export const apiResources: readonly ApiResource[] = Object.entries(table).flatMap(
  ([groupVersion, rows]) => rows.map((row) => toResource(groupVersion, row)),
);

function toResource(groupVersion: string, row: Row): ApiResource {
  const [version = "", group = ""] = groupVersion.split("/").toReversed();
  return {
    group,
    version,
    singular: row.kind.toLowerCase(),
    isNamespaced: true,
    shortNames: [],
    subresources: [],
    ...row,
  };
}

/** `apps/v1`, or `v1` for the core group. */
export function groupVersionOf({ group, version }: Pick<ApiResource, "group" | "version">): string {
  return group === "" ? version : `${group}/${version}`;
}

/** The built-in resources, those of CustomResourceDefinitions, and the deprecated ones that defects add. */
export function servedResources(sim: SimulatedCluster): readonly ApiResource[] {
  const definitions = internalsOf(sim).store.peekAll("CustomResourceDefinition");
  const current = getOrCreate(resourcesByDefinitions, definitions, () => [
    ...apiResources,
    ...definitions.flatMap(definedResources),
  ]);
  const deprecated = deprecatedResources(sim);
  return deprecated.length === 0 ? current : [...deprecated, ...current];
}

/** Every request needs them. The store returns the same list until a definition changes. */
const resourcesByDefinitions = new WeakMap<readonly KubernetesObject[], readonly ApiResource[]>();

function deprecatedResources(sim: SimulatedCluster): ApiResource[] {
  return removedResourcesOf(sim).map(({ apiVersion, objectKind, resource }) => {
    const [version = "", group = ""] = apiVersion.split("/").toReversed();
    return resourceOf({ group, version, kind: objectKind, plural: resource });
  });
}

function resourceOf(
  named: Pick<ApiResource, "group" | "version" | "kind" | "plural">,
): ApiResource {
  return {
    ...named,
    singular: named.kind.toLowerCase(),
    isNamespaced: true,
    shortNames: [],
    subresources: [],
  };
}

interface Definition {
  readonly group: string;
  readonly names: {
    readonly kind: string;
    readonly plural: string;
    readonly singular?: string;
    readonly shortNames?: readonly string[];
  };
  readonly scope: "Cluster" | "Namespaced";
  readonly versions: readonly { readonly name: string; readonly served: boolean }[];
}

function definedResources({ spec }: KubernetesObject): ApiResource[] {
  const { group, names, scope, versions } = spec as Definition;
  return versions
    .filter(({ served }) => served)
    .map(({ name }) => ({
      ...resourceOf({ group, version: name, kind: names.kind, plural: names.plural }),
      isNamespaced: scope === "Namespaced",
      shortNames: names.shortNames ?? [],
    }));
}
