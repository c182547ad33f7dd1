import type { DeprecatedApi } from "../cluster/defects/defect";
import {
  deprecatedApisOf,
  isDenied,
  type KubernetesCall,
} from "../cluster/defects/passive-defects";
import { isJsonObject } from "../cluster/json";
import type { SimulatedCluster } from "../cluster/types";
import { badRequest } from "./api-error";
import { type ApiResource, apiResources, groupVersionOf } from "./api-resources";
import type { ObjectRequest } from "./request";

/** The unaggregated response for a discovery path such as `/apis` or `/api/v1`, or undefined for other paths. */
export function discover(
  path: string,
  resources: readonly ApiResource[] = apiResources,
): object | undefined {
  const segments = path.split("/").filter(Boolean);
  const [root, ...rest] = segments;
  if (root === "api" && rest.length === 0) return { kind: "APIVersions", versions: ["v1"] };
  if (root === "apis" && rest.length === 0) {
    return { kind: "APIGroupList", apiVersion: "v1", groups: groupsOf(resources) };
  }
  if (root === "api") return resourceList(resources, rest.join("/"));
  if (root !== "apis") return undefined;
  if (rest.length === 1) return groupNamed(resources, rest[0] ?? "");
  return resourceList(resources, rest.join("/"));
}

interface Group {
  readonly name: string;
  readonly versions: readonly object[];
  readonly preferredVersion: object;
}

/** The last version listed is the preferred one. */
function groupsOf(resources: readonly ApiResource[]): Group[] {
  const names = new Set(resources.map(({ group }) => group).filter((group) => group !== ""));
  return [...names].map((name) => {
    const own = resources.filter(({ group }) => group === name);
    const versions = [...new Set(own.map(({ version }) => version))].map((version) => ({
      groupVersion: `${name}/${version}`,
      version,
    }));
    return { name, versions, preferredVersion: versions.at(-1) ?? {} };
  });
}

function resourceList(resources: readonly ApiResource[], groupVersion: string): object | undefined {
  const own = resources.filter((resource) => groupVersionOf(resource) === groupVersion);
  if (own.length === 0) return undefined;
  return {
    kind: "APIResourceList",
    apiVersion: "v1",
    groupVersion,
    resources: own.flatMap(withSubresources),
  };
}

const verbs = ["create", "delete", "get", "list", "patch", "update", "watch"];

function withSubresources(resource: ApiResource): object[] {
  const { plural, singular, isNamespaced, kind, shortNames } = resource;
  const main = {
    name: plural,
    singularName: singular,
    namespaced: isNamespaced,
    kind,
    verbs,
    ...(shortNames.length === 0 ? {} : { shortNames }),
  };
  return [main, ...resource.subresources.map((name) => subresourceOf(resource, name))];
}

function subresourceOf(
  { plural, isNamespaced, kind }: ApiResource,
  name: ApiResource["subresources"][number],
): object {
  const base = { name: `${plural}/${name}`, singularName: "", namespaced: isNamespaced };
  if (name === "eviction") {
    return { ...base, group: "policy", version: "v1", kind: "Eviction", verbs: ["create"] };
  }
  return { ...base, kind, verbs: ["get", "patch", "update"] };
}

function groupNamed(resources: readonly ApiResource[], name: string): object | undefined {
  const group = groupsOf(resources).find((one) => one.name === name);
  return group && { kind: "APIGroup", apiVersion: "v1", ...group };
}

export const accessReviewPath = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

/** Handles a SelfSubjectAccessReview (authorization.k8s.io/v1). Everything is allowed unless a defect denies it. */
export function reviewAccess(sim: SimulatedCluster, body: unknown): object {
  const spec = isJsonObject(body) ? body.spec : undefined;
  const attributes = isJsonObject(spec) ? spec.resourceAttributes : undefined;
  if (!isJsonObject(attributes)) throw badRequest("spec.resourceAttributes is required");
  const [verb, resource, subresource] = ["verb", "resource", "subresource"].map((name) => {
    const value = attributes[name];
    return typeof value === "string" ? value : "";
  });
  const fullName = subresource === "" ? resource : `${resource ?? ""}/${subresource ?? ""}`;
  const denied = isDenied(sim, { verb: verb ?? "", resource: fullName ?? "" });
  return {
    apiVersion: "authorization.k8s.io/v1",
    kind: "SelfSubjectAccessReview",
    metadata: {},
    spec,
    status: { allowed: !denied, ...(denied ? {} : { reason: "" }) },
  };
}

const verbsOfMethods: Readonly<Record<string, string>> = {
  POST: "create",
  PUT: "update",
  PATCH: "patch",
  DELETE: "delete",
};

/** A request for objects as authorization sees it (kubernetes: apiserver/pkg/endpoints/request/requestinfo.go). */
export function callOf(
  method: string,
  { resource, name, subresource }: ObjectRequest,
): KubernetesCall {
  const read = name === undefined ? "list" : "get";
  return {
    verb: verbsOfMethods[method] ?? read,
    resource: subresource === undefined ? resource.plural : `${resource.plural}/${subresource}`,
  };
}

/** One feature gate of each stage, as Kubernetes 1.35 has them. GA is the empty stage. */
const featureStages = {
  EventedPLEG: "ALPHA",
  GracefulNodeShutdown: "BETA",
  ImageMaximumGCAge: "",
  KMSv1: "DEPRECATED",
};

/**
 * The metrics of kube-apiserver, shortened to a few feature gates and the deprecated APIs in use (Kubernetes:
 * staging/src/k8s.io/apiserver/pkg/endpoints/metrics/metrics.go).
 */
export function metricsOf(sim: SimulatedCluster): string {
  const name = "apiserver_requested_deprecated_apis";
  return [
    `# HELP ${name} [STABLE] Gauge of deprecated APIs that have been requested, broken out by API group, version, resource, subresource, and removed_release.`,
    `# TYPE ${name} gauge`,
    ...deprecatedApisOf(sim).map((api) => `${name}{${labelsOf(api)}} 1`),
    "# TYPE kubernetes_feature_enabled gauge",
    ...Object.entries(featureStages).map(
      ([gate, stage]) => `kubernetes_feature_enabled{name="${gate}",stage="${stage}"} 1`,
    ),
    "# HELP process_open_fds Number of open file descriptors.",
    "# TYPE process_open_fds gauge",
    "process_open_fds 128",
    "",
  ].join("\n");
}

function labelsOf({ apiVersion, resource, removedIn }: DeprecatedApi): string {
  const [version = "", group = ""] = apiVersion.split("/").toReversed();
  const labels = { group, removed_release: removedIn, resource, subresource: "", version };
  return Object.entries(labels)
    .map(([key, value]) => `${key}="${value}"`)
    .join(",");
}
