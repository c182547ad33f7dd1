import { type Fields, listOf, fieldsOf } from "../../model/fields";
import type {
  ApiCall,
  DeprecatedCalls,
  FeatureStage,
  KubernetesInspection,
  ObjectReference,
} from "../../ports/inspection";
import { PortError, type KubernetesApi } from "../../ports";
import { readFailure, unlessAbsent } from "./api-failure";
import { type KubernetesClient, listAll, nameSelector } from "./kubernetes-client";
import {
  type KubernetesApiOptions,
  type LazyClient,
  lazyClient,
  type ReadCluster,
  writeOnce,
} from "./lazy-client";
import { nodeCapacityFacts, pdbFacts, persistentVolumeFacts, placedPodFacts } from "./facts";
import { metadataOf } from "../../model/kubernetes-objects";
import { withoutProbePods } from "./pod-facts";

/** Where kubelets renew their leases (Kubernetes: api/core/v1, NamespaceNodeLease). */
const leases = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";

const definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";

/** Omits the schemas, which are most of a CRD. Servers that do not support this return the full objects. */
const onlyMetadata =
  "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1,application/json";

/**
 * The Kubernetes reads of the preflight checks. Loads the client and connects on the first call. Calls are retried
 * after transient failures. Every method throws PortError.
 */
export function kubernetesInspection(
  kubeconfig: string,
  options: KubernetesApiOptions,
): KubernetesInspection {
  const { read } = options.client ?? lazyClient(kubeconfig, options);
  const list = <Item, Facts>(
    what: string,
    path: string,
    convert: (item: Item) => Facts,
    options: { accept?: string; limit?: number } = {},
  ) => read(`list ${what}`, (client) => listAll(client, path, { ...options, convert }));
  return {
    // A small page is freed by V8's minor garbage collection. Pages of 500 pods double the peak memory.
    pods: () =>
      list("all pods", "/api/v1/pods", placedPodFacts, { limit: 100 }).then(withoutProbePods),
    pdbsOver: (pods) =>
      list("PodDisruptionBudgets", "/apis/policy/v1/poddisruptionbudgets", (pdb: object) =>
        pdbFacts(pdb, pods),
      ),
    capacities: () => list("nodes", "/api/v1/nodes", nodeCapacityFacts),
    persistentVolumes: () =>
      list("persistent volumes", "/api/v1/persistentvolumes", persistentVolumeFacts),
    nodeLeases: async () => (await list("node leases", leases, leaseFacts)).flat(),
    deprecatedCalls: () =>
      read("read metrics", async ({ getText }) => deprecatedCalls(await getText("/metrics"))),
    featureStages: () =>
      read("read metrics", async ({ getText }) => featureStages(await getText("/metrics"))),
    customResources: () =>
      list("custom resource definitions", definitions, ({ metadata }: Named) => metadata.name, {
        accept: onlyMetadata,
      }),
    permits: (call) =>
      read(`check permission to ${call.verb} ${call.resource}`, (client) =>
        checkPermission(client, call),
      ),
    object: objectFinder(read),
    refusal: refusalFinder(read),
  };
}

interface Named {
  readonly metadata: { readonly name: string };
}

interface Lease extends Named {
  readonly spec?: { readonly renewTime?: string };
}

/** A Lease that was never renewed has no renewTime. */
function leaseFacts({ metadata, spec }: Lease): { node: string; renewedAt: number }[] {
  const renewedAt = Date.parse(spec?.renewTime ?? "");
  return Number.isNaN(renewedAt) ? [] : [{ node: metadata.name, renewedAt }];
}

/** Reads a live object of any kind as plain JSON. Undefined if the object, kind or API version does not exist. */
export function objectFinder(read: ReadCluster): KubernetesInspection["object"] {
  const resourceOf = resourceFinder(read);
  return async (reference) => {
    const resource = await resourceOf(reference);
    if (resource === undefined) return undefined;
    const { kind, namespace, name } = reference;
    const path = pathOf(reference, resource);
    return unlessAbsent(
      read(`read ${kind} ${namespace}/${name}`, async ({ get }) => objectIn(await get(path))),
    );
  };
}

export function objectWriters({
  client,
  read,
}: LazyClient): Pick<KubernetesApi, "replaceObject" | "applyAsTalos"> {
  const resourceOf = resourceFinder(read);
  const locate = async (body: Fields): Promise<{ call: string; path: string }> => {
    const reference: ObjectReference = {
      apiVersion: String(body["apiVersion"]),
      kind: String(body["kind"]),
      namespace: metadataOf(body, "namespace"),
      name: metadataOf(body, "name"),
    };
    const call = `update ${reference.kind} ${reference.name}`;
    const resource = await resourceOf(reference);
    if (resource === undefined)
      throw new PortError({ kind: "not-found", message: `${call}: the kind is not served` });
    return { call, path: pathOf(reference, resource) };
  };
  return {
    replaceObject: async (body, manager) => {
      const { call, path } = await locate(body);
      const query = `fieldManager=${manager ?? "pulumi-talos-upgrade"}`;
      await writeOnce(client, call, { method: "PUT", path: `${path}?${query}`, body });
    },
    applyAsTalos: async (body) => {
      const { call, path } = await locate(body);
      const contentType = "application/apply-patch+yaml";
      await writeOnce(client, call, {
        method: "PATCH",
        contentType,
        path: `${path}?${asTalos}`,
        body,
      });
    },
  };
}

/** As `upgrade-k8s` of 1.13 writes it (v1.13.0 pkg/machinery/constants/constants.go, KubernetesFieldManagerName). */
const asTalos = "force=true&fieldManager=talos";

/** Unprocessable Entity: the object is invalid. */
const invalid = 422;

function refusalFinder(read: ReadCluster): KubernetesInspection["refusal"] {
  const resourceOf = resourceFinder(read);
  return async (manifest) => {
    const resource = await resourceOf(manifest);
    if (resource === undefined) return undefined;
    const path = `${pathOf(manifest, resource)}?dryRun=All&${asTalos}`;
    try {
      await read(`dry-run ${manifest.kind} ${manifest.name}`, ({ query }) =>
        query({
          method: "PATCH",
          contentType: "application/apply-patch+yaml",
          path,
          body: manifest.object,
        }),
      );
      return undefined;
    } catch (error) {
      const failure = readFailure(error instanceof PortError ? error.cause : error);
      if (failure.code === invalid) return failure.message;
      throw error;
    }
  };
}

function pathOf(reference: ObjectReference, { name, namespaced }: ServedResource): string {
  const scope = namespaced
    ? ["namespaces", encodeURIComponent(reference.namespace || "default")]
    : [];
  const object = [...scope, name, encodeURIComponent(reference.name)];
  return [rootOf(reference.apiVersion), ...object].join("/");
}

/** Every authenticated user may create these (Kubernetes: bootstrap policy, system:basic-user). */
const path = "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews";

/** Checks whether the current user may make a call. The review is not persisted. */
export async function checkPermission(
  client: Pick<KubernetesClient, "query">,
  call: ApiCall,
): Promise<boolean> {
  const [resource, subresource] = call.resource.split("/");
  const { verb, group, namespace } = call;
  const attributes = {
    verb,
    group,
    resource,
    ...(subresource === undefined ? {} : { subresource }),
    ...(call.name === undefined ? {} : { name: call.name }),
  };
  const inNamespace = namespace === "" ? {} : { namespace };
  const review = (await client.query({
    path,
    body: {
      apiVersion: "authorization.k8s.io/v1",
      kind: "SelfSubjectAccessReview",
      spec: { resourceAttributes: { ...attributes, ...inNamespace } },
    },
  })) as { readonly status?: { readonly allowed?: unknown } };
  return review.status?.allowed === true;
}

const metric = "apiserver_requested_deprecated_apis";

/**
 * The calls that kube-apiserver counts in its gauge `apiserver_requested_deprecated_apis` (Kubernetes:
 * staging/src/k8s.io/apiserver/pkg/endpoints/metrics/metrics.go), read from `/metrics` in Prometheus' text format.
 * Subresources count for their resource.
 */
export function deprecatedCalls(metrics: string): DeprecatedCalls[] {
  const calls = metrics
    .split("\n")
    .filter((line) => line.startsWith(`${metric}{`))
    .filter(
      (line) =>
        Number(
          line
            .slice(line.lastIndexOf("}") + 1)
            .trim()
            .split(" ")[0],
        ) > 0,
    )
    .map(callOf);
  return [...new Map(calls.map((call) => [JSON.stringify(call), call])).values()];
}

/** The gauge `kubernetes_feature_enabled` has every gate that kube-apiserver knows. An empty stage means GA. */
export function featureStages(metrics: string): FeatureStage[] {
  return metrics
    .split("\n")
    .filter((line) => line.startsWith("kubernetes_feature_enabled{"))
    .map(labelsOf)
    .map((labels) => ({ name: labels.get("name") ?? "", stage: labels.get("stage") || "GA" }));
}

function labelsOf(line: string): ReadonlyMap<string, string> {
  const pairs = line.matchAll(/\b(\w+)="((?:[^"\\]|\\.)*)"/g);
  return new Map([...pairs].map(([, name = "", value = ""]) => [name, value]));
}

function callOf(line: string): DeprecatedCalls {
  const labels = labelsOf(line);
  const group = labels.get("group") ?? "";
  const version = labels.get("version") ?? "";
  return {
    apiVersion: group === "" ? version : `${group}/${version}`,
    resource: labels.get("resource") ?? "",
    removedIn: labels.get("removed_release") ?? "",
  };
}

interface ServedResource {
  /** The plural, or `<plural>/<subresource>`. */
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

/** Lists objects of any kind. Returns undefined if the API server does not serve the kind. */
export function objectLister(read: ReadCluster): KubernetesApi["objects"] {
  const resourceOf = resourceFinder(read);
  return async ({ apiVersion, kind, namespace, node, name, involvedName, namesOnly }) => {
    const resource = await resourceOf({ apiVersion, kind });
    if (resource === undefined) return undefined;
    const scope =
      resource.namespaced && namespace !== undefined
        ? ["namespaces", encodeURIComponent(namespace)]
        : [];
    const path = [rootOf(apiVersion), ...scope, resource.name].join("/");
    const fields = [
      ...(node === undefined ? [] : [`spec.nodeName=${node}`]),
      // The name in an owner reference can be any text.
      ...(name === undefined ? [] : [nameSelector(name)]),
    ];
    if (involvedName !== undefined) fields.push(`involvedObject.name=${involvedName}`);
    const options = fields.length === 0 ? {} : { fieldSelector: fields.join(",") };
    if (namesOnly === true)
      return read(`list the names of ${resource.name}`, (client) =>
        listNames(client, path, options),
      );
    // Pods are the most numerous kind, and much smaller than a Secret or a custom resource can be.
    const limit = kind === "Pod" ? 1_000 : undefined;
    return read(`list ${resource.name} of ${apiVersion}`, (client) =>
      listAll<Fields>(client, path, { ...options, limit }),
    );
  };
}

/**
 * Requests the table that `kubectl get` prints. A list of metadata would not do for Secrets, because `kubectl apply`
 * copies an object's content into an annotation.
 */
function listNames(
  client: KubernetesClient,
  path: string,
  options: { readonly fieldSelector?: string },
): Promise<Fields[]> {
  const get = async (page: string): Promise<Fields> => {
    const accept = "application/json;as=Table;g=meta.k8s.io;v=v1";
    const { metadata, rows, items } = objectIn(
      await client.get(`${page}&includeObject=None`, accept),
    );
    const names = [
      ...listOf(rows).map(({ cells }): unknown => (Array.isArray(cells) ? cells[0] : undefined)),
      // A proxy may not pass on the request for a table.
      ...listOf(items).map((item) => fieldsOf(item["metadata"])["name"]),
    ];
    return { metadata, items: names.map((name) => ({ metadata: { name } })) };
  };
  return listAll<Fields>({ get }, path, options);
}

/** Caches discovery per API version. Repeats it for an unknown kind, which may have been added since. */
function resourceFinder(read: ReadCluster) {
  const served = new Map<string, Promise<readonly ServedResource[]>>();
  const refresh = (apiVersion: string): Promise<readonly ServedResource[]> => {
    const discovery = discover(read, apiVersion);
    served.set(apiVersion, discovery);
    discovery.catch(() => served.delete(apiVersion));
    return discovery;
  };
  return async ({ apiVersion, kind }: Pick<ObjectReference, "apiVersion" | "kind">) => {
    const known = served.get(apiVersion);
    const found = known && ofKind(await known, kind);
    return found ?? ofKind(await refresh(apiVersion), kind);
  };
}

async function discover(read: ReadCluster, apiVersion: string): Promise<ServedResource[]> {
  const list = await unlessAbsent(
    read(`list resources of ${apiVersion}`, async ({ get }) =>
      servedIn(objectIn(await get(rootOf(apiVersion)))),
    ),
  );
  return list ?? [];
}

function servedIn({ resources }: Fields): ServedResource[] {
  const listed: readonly unknown[] = Array.isArray(resources) ? resources : [];
  return listed.filter((each): each is ServedResource => {
    const { name, kind } = each as Fields;
    return typeof name === "string" && typeof kind === "string";
  });
}

function ofKind(resources: readonly ServedResource[], kind: string): ServedResource | undefined {
  return resources.find((resource) => resource.kind === kind && !resource.name.includes("/"));
}

function rootOf(apiVersion: string): string {
  return apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
}

function objectIn(value: unknown): Fields {
  if (typeof value === "object" && value !== null) return value as Fields;
  throw new TypeError("no object");
}
