import { isDeepStrictEqual } from "node:util";
import type {
  V1Namespace,
  V1Node,
  V1PersistentVolume,
  V1Pod,
  V1PodDisruptionBudget,
} from "@kubernetes/client-node";
import { type Fields, fieldsOf, parseJson } from "../../model/fields";
import { replicaCounts } from "../../model/kubernetes-objects";
import {
  type EvictionResult,
  isPortError,
  type KubernetesApi,
  type KubernetesNodeFacts,
  type NodeEvent,
  PortError,
  type ReadSource,
  type Taint,
  unlessPortError,
} from "../../ports";
import type { ServiceProxy } from "../../ports/services";
import {
  type CountedResource,
  countedResources,
  type ObjectCount,
} from "../../ports/object-counts";
import {
  type ApiFailure,
  isTransient,
  convertResponse,
  readFailure,
  toPortError,
  unlessAbsent,
} from "./api-failure";
import { type KubernetesClient, listAll, nameSelector } from "./kubernetes-client";
import {
  type KubernetesApiOptions,
  lazyClient,
  type ReadCluster,
  type LazyClient,
  writeOnce,
} from "./lazy-client";
import {
  pdbFacts,
  isTaint,
  nodeCapacityFacts,
  nodeFacts,
  persistentVolumeFacts,
  placedPodFacts,
} from "./facts";
import { dryRuns } from "./dry-runs";
import { podFacts, withoutProbePods } from "./pod-facts";
import { objectLister, objectWriters, checkPermission } from "./kubernetes-inspection";
import { serviceProxy } from "./service-proxy";
import { createWatches, type Watches } from "./watches";
import { groupBy, nameOf } from "../../model/text";
import { detachmentPatch } from "./detached-pods";
import type { PodFacts } from "../../workloads/pod";
import { podProxy } from "./pod-proxy";
import { probePods } from "./probe-pods";

export type { KubernetesApiOptions };

type Client = LazyClient["client"];

interface Access extends LazyClient {
  /** Present from the start of a run. */
  watches?: Watches;
}

const segment = encodeURIComponent;

/**
 * The Kubernetes API for one kubeconfig. Connects on the first call. Reads are retried after transient failures;
 * writes are sent once. Every method throws PortError.
 */
export function kubernetesApi(
  kubeconfig: string,
  options: KubernetesApiOptions,
): KubernetesApi & ServiceProxy {
  const { client, read } = options.client ?? lazyClient(kubeconfig, options);
  const access: Access = { client, read };
  return {
    ...nodeCalls(access),
    ...podCalls(access),
    ...dryRuns(client),
    watch: () => (access.watches = createWatches({ client, read, clock: options.clock })),
    objectCounts: () => objectCounts(read),
    objects: objectLister(read),
    ...objectWriters(access),
    setPodDetached: async (pod, isDetached) => {
      await unlessAbsent(setPodDetached(access, pod, isDetached));
    },
    mayPatchPods: (namespace) =>
      read("check permission to patch pods", (open) =>
        checkPermission(open, { verb: "patch", group: "", resource: "pods", namespace }),
      ),
    ...serviceProxy(client, read),
    ...podProxy(client, options),
    ...probePods({ client, read }),
    workload: (kind, namespace, name) => {
      const path = `/apis/apps/v1/namespaces/${segment(namespace)}/${kind.toLowerCase()}s/${segment(name)}`;
      const call = `read ${kind} ${namespace}/${name}`;
      return unlessAbsent(
        read(call, async ({ get }) => replicaCounts(kind, (await get(path)) as Fields)),
      );
    },
  };
}

function nodeCalls(access: Access) {
  const { client, read } = access;
  const convert = (node: V1Node): KubernetesNodeFacts => {
    access.watches?.nodes.witness(node);
    return nodeFacts(node);
  };
  return {
    clusterUid: async () => {
      const path = "/api/v1/namespaces/kube-system";
      const call = "read namespace kube-system";
      const uid = await read(
        call,
        async ({ get }) => ((await get(path)) as V1Namespace).metadata?.uid,
      );
      if (typeof uid === "string" && uid !== "") return uid;
      throw new PortError({ kind: "other", message: "namespace kube-system has no UID" });
    },
    nodes: async (name, source) => {
      const copy = source === "watch" ? await access.watches?.nodes.list() : undefined;
      if (copy !== undefined) return copy.filter((node) => (name ?? node.name) === node.name);
      const fieldSelector = name === undefined ? undefined : `metadata.name=${name}`;
      return read("list nodes", (open) =>
        listAll(open, "/api/v1/nodes", { fieldSelector, convert }),
      );
    },
    patchNode: (node, { unschedulable, ...metadata }) =>
      patchNode(access, node, { metadata, spec: { unschedulable } }),
    annotateNode: (node, annotations, labels) =>
      patchNode(access, node, { metadata: { annotations, labels } }),
    setNodeTaint: async (node, taint, state) => {
      await unlessAbsent(setNodeTaint(access, node, { taint, state }));
    },
    createNodeEvent: (event) => createNodeEvent(client, event),
  } satisfies Partial<KubernetesApi>;
}

const taintAttempts = 5;

/**
 * Every kind of patch replaces the whole list of taints, so the resource version is a precondition. Conflicts are
 * usual: the node lifecycle controller adds its own taint just after a cordon.
 */
async function setNodeTaint(
  access: Access,
  node: string,
  { taint, state }: { readonly taint: Taint; readonly state: "present" | "absent" },
): Promise<void> {
  const path = `/api/v1/nodes/${segment(node)}`;
  const make = ({ metadata, spec }: V1Node) => {
    const others = (spec?.taints ?? []).filter((each) => !isTaint(taint)(each));
    const isPresent = others.length < (spec?.taints ?? []).length;
    if (isPresent === (state === "present")) return undefined;
    const taints = isPresent ? others : [...others, taint];
    return {
      metadata: { resourceVersion: metadata?.resourceVersion },
      spec: { taints: taints.length === 0 ? null : taints },
    };
  };
  for (let attempt = 1; ; attempt += 1) {
    const patch = await access.read(`read node ${node}`, async ({ get }) =>
      make((await get(path)) as V1Node),
    );
    try {
      if (patch !== undefined) await patchNode(access, node, patch);
      return;
    } catch (error) {
      if (!isPortError(error, "conflict") || attempt === taintAttempts) throw error;
    }
  }
}

/**
 * Events about cluster-scoped objects belong in the namespace `default`. Like the kubelet's, this one has the node's
 * name as its UID, which `kubectl describe node` searches for (Kubernetes: pkg/apis/core/validation/events.go and
 * staging/src/k8s.io/kubectl/pkg/describe/describe.go).
 */
async function createNodeEvent(client: Client, { node, at, ...event }: NodeEvent): Promise<void> {
  const time = new Date(at).toISOString().replace(/\.\d+/, "");
  await writeOnce(client, `create an Event for node ${node}`, {
    method: "POST",
    path: "/api/v1/namespaces/default/events",
    body: {
      apiVersion: "v1",
      kind: "Event",
      metadata: { namespace: "default", generateName: `${node}-` },
      involvedObject: { apiVersion: "v1", kind: "Node", name: node, uid: node },
      source: { component: "pulumi-talos-upgrade" },
      ...event,
      count: 1,
      firstTimestamp: time,
      lastTimestamp: time,
    },
  });
}

async function patchNode({ client, watches }: Access, node: string, body: object): Promise<void> {
  const path = `/api/v1/nodes/${segment(node)}`;
  const patched = await writeOnce(client, `patch node ${node}`, { method: "PATCH", path, body });
  watches?.nodes.witness(fieldsOf(parseJson(patched)));
}

/** Pods are the most numerous kind, and much smaller than a Secret or a custom resource can be. */
const podsPerPage = 1_000;

function podCalls(access: Access) {
  const { client, read } = access;
  const convert = (pod: V1Pod): PodFacts => {
    access.watches?.pods.witness(pod);
    return podFacts(pod);
  };
  const podsIn = async (namespace: string, source?: ReadSource): Promise<PodFacts[]> =>
    withoutProbePods(
      (source === "watch" ? await access.watches?.pods.list([namespace]) : undefined) ??
        (await read(`list pods of ${namespace}`, (open) =>
          listAll(open, `/api/v1/namespaces/${segment(namespace)}/pods`, { convert }),
        )),
    );
  return {
    systemPods: (source) => podsIn("kube-system", source),
    podsIn,
    listPods: async ({ namespace, node }, source) => {
      const namespaces = namespace === undefined ? undefined : [namespace];
      const copy = source === "watch" ? await access.watches?.pods.list(namespaces) : undefined;
      if (copy !== undefined)
        return withoutProbePods(copy.filter((pod) => (node ?? pod.node) === pod.node));
      const scope = namespace === undefined ? "" : `/namespaces/${segment(namespace)}`;
      const fieldSelector = node === undefined ? undefined : `spec.nodeName=${node}`;
      const options = { fieldSelector, limit: podsPerPage, convert: podFacts };
      return read("list pods", (open) => listAll(open, `/api/v1${scope}/pods`, options)).then(
        withoutProbePods,
      );
    },
    podsOnNode: (node) =>
      read(`list pods of node ${node}`, (open) =>
        listAll(open, "/api/v1/pods", { fieldSelector: `spec.nodeName=${node}`, convert }),
      ).then(withoutProbePods),
    pdbs: async (scope, given) => {
      if (scope?.length === 0) return [];
      const source =
        typeof given === "object" ? await choosePdbSource(access, given.liveFor) : given;
      const pdbs =
        (source === "watch" ? await access.watches?.pdbs.list(scope) : undefined) ??
        (await read(listPdbs, (open) =>
          listIn<V1PodDisruptionBudget>(open, "/apis/policy/v1", "poddisruptionbudgets", scope),
        ));
      const namespaces = convertResponse(listPdbs, () => [...new Set(pdbs.map(namespaceOf))]);
      const pods = await Promise.all(namespaces.map((namespace) => podsIn(namespace, source)));
      return convertResponse(listPdbs, () =>
        pdbs.map((pdb) => pdbFacts(pdb, pods[namespaces.indexOf(namespaceOf(pdb))] ?? [])),
      );
    },
    scheduling: (scope) =>
      read("list nodes, pods and persistent volumes", async (open) => {
        const [nodes, pods, volumes] = await Promise.all([
          listAll<V1Node>(open, "/api/v1/nodes"),
          listIn<V1Pod>(open, "/api/v1", "pods", scope),
          listAll<V1PersistentVolume>(open, "/api/v1/persistentvolumes"),
        ]);
        return {
          capacities: nodes.map(nodeCapacityFacts),
          pods: withoutProbePods(pods.map(placedPodFacts)),
          persistentVolumes: volumes.map(persistentVolumeFacts),
        };
      }),
    evict: async (pod) => evict(await client(), pod),
    deletePod: (pod) => deletePod(client, pod),
  } satisfies Partial<KubernetesApi>;
}

/** A lagging API server can keep a watch open without delivering anything, so its copy is compared with live reads. */
async function choosePdbSource(
  { watches, read }: Access,
  pods: readonly PodFacts[],
): Promise<ReadSource> {
  const copies = await watches?.pdbs.list();
  if (copies === undefined) return "live";
  const byNamespace = groupBy(pods, ({ namespace }) => namespace);
  const covering = convertResponse(listPdbs, () =>
    copies.filter((pdb) => pdbFacts(pdb, byNamespace.get(namespaceOf(pdb)) ?? []).pods.length > 0),
  );
  return read(listPdbs, async (open) => {
    const page = (await open.get(
      "/apis/policy/v1/poddisruptionbudgets?limit=1",
    )) as FirstPage | null;
    const total = (page?.items?.length ?? 0) + (page?.metadata?.remainingItemCount ?? 0);
    if (total !== copies.length) return "live";
    const areCurrent = await Promise.all(covering.map((pdb) => isCurrent(open, pdb)));
    return areCurrent.every(Boolean) ? "watch" : "live";
  });
}

/** Uses a list, because the documented permissions do not include `get`. */
async function isCurrent(client: KubernetesClient, copy: V1PodDisruptionBudget): Promise<boolean> {
  const path = `/apis/policy/v1/namespaces/${segment(namespaceOf(copy))}/poddisruptionbudgets`;
  const [live] = await listAll<V1PodDisruptionBudget>(client, path, {
    fieldSelector: nameSelector(copy.metadata?.name ?? ""),
  });
  return isDeepStrictEqual([live?.spec, live?.status], [copy.spec, copy.status]);
}

/** Lists a resource in these namespaces, or in all. */
async function listIn<Item>(
  client: KubernetesClient,
  api: string,
  resource: string,
  namespaces: readonly string[] | undefined,
): Promise<Item[]> {
  const roots = namespaces?.map((name) => `${api}/namespaces/${segment(name)}`) ?? [api];
  const lists = await Promise.all(
    roots.map((root) => listAll<Item>(client, `${root}/${resource}`)),
  );
  return lists.flat();
}

function namespaceOf({ metadata }: V1PodDisruptionBudget): string {
  const namespace: unknown = metadata?.namespace;
  if (typeof namespace === "string") return namespace;
  throw new TypeError("PodDisruptionBudget without a namespace");
}

const listPdbs = "list PodDisruptionBudgets";

const workloads: readonly CountedResource[] = ["deployments", "daemonsets", "statefulsets"];

/** A list page with one item and the remaining count (Kubernetes: apimachinery/pkg/apis/meta/v1, ListMeta). */
interface FirstPage {
  readonly items?: readonly unknown[] | null;
  readonly metadata?: { readonly resourceVersion?: string; readonly remainingItemCount?: number };
}

/**
 * Counts objects without fetching them. A list without a resource version returns the latest state and its etcd
 * revision (kubernetes.io/docs/reference/using-api/api-concepts, "Semantics for list"). Throws PortError.
 */
async function objectCounts(read: ReadCluster): Promise<readonly ObjectCount[]> {
  const counts = await Promise.all(
    countedResources.map(async (resource) =>
      unlessPortError(count(read, resource), "not-permitted"),
    ),
  );
  return counts.filter((each) => each !== undefined);
}

async function count(read: ReadCluster, resource: CountedResource): Promise<ObjectCount> {
  const api = workloads.includes(resource) ? "/apis/apps/v1" : "/api/v1";
  const call = `count ${resource}`;
  return read(call, async ({ get }) => {
    const page = (await get(`${api}/${resource}?limit=1`)) as FirstPage | null;
    const { resourceVersion, remainingItemCount = 0 } = page?.metadata ?? {};
    const count = (page?.items?.length ?? 0) + remainingItemCount;
    const revision = typeof resourceVersion === "string" ? Number(resourceVersion) : Number.NaN;
    if (!Number.isSafeInteger(revision)) throw unreadable(`${call}: the list has no revision`);
    if (!Number.isSafeInteger(count)) throw unreadable(`${call}: the list has no count`);
    return { resource, count, revision };
  });
}

function unreadable(message: string): PortError {
  return new PortError({ kind: "other", message });
}

/** Sends one eviction request for this pod, never for a replacement with the same name. Throws PortError. */
export async function evict(client: KubernetesClient, pod: PodIdentity): Promise<EvictionResult> {
  const { namespace, name } = pod;
  try {
    await client.write({
      method: "POST",
      path: `${podPath(pod)}/eviction`,
      contentType: "application/json",
      body: {
        apiVersion: "policy/v1",
        kind: "Eviction",
        metadata: { namespace, name },
        deleteOptions: { preconditions: { uid: pod.uid } },
      },
    });
    return { kind: "accepted" };
  } catch (error) {
    const failure = readFailure(error);
    // 409: either the UID precondition failed or the pod was being modified. Only its UID shows which.
    const isOver = failure.code === 404 || (failure.code === 409 && (await isGone(client, pod)));
    if (isOver) return { kind: "gone" };
    if (isRefusal(failure)) return refused(failure);
    throw toPortError(error, `evict pod ${namespace}/${name}`);
  }
}

/**
 * 429 comes from a PodDisruptionBudget or an overloaded API server. A pod covered by several PDBs causes a 500
 * (Kubernetes: eviction.go).
 */
function isRefusal({ code, message }: ApiFailure): boolean {
  return (
    code === 409 ||
    code === 429 ||
    (code === 500 && /more than one PodDisruptionBudget/i.test(message))
  );
}

function refused({ message, causes, retryAfterSeconds }: ApiFailure): EvictionResult {
  const details = causes.map((cause) => cause.message).filter((text) => !message.includes(text));
  const reason = [message, ...details].join(" ");
  if (retryAfterSeconds === undefined) return { kind: "refused", reason };
  return { kind: "refused", reason, retryAfterMs: retryAfterSeconds * 1_000 };
}

async function isGone(client: KubernetesClient, pod: PodIdentity): Promise<boolean> {
  try {
    const found = (await client.get(podPath(pod))) as V1Pod;
    return found.metadata?.uid !== pod.uid;
  } catch (error) {
    if (readFailure(error).code === 404) return true;
    if (isTransient(error)) return false;
    throw toPortError(error, `read pod ${pod.namespace}/${pod.name}`);
  }
}

/** Deletes this pod with its own grace period, bypassing PodDisruptionBudgets. Throws PortError. */
async function deletePod(client: Client, pod: PodIdentity): Promise<void> {
  const body = { apiVersion: "v1", kind: "DeleteOptions", preconditions: { uid: pod.uid } };
  const request = { method: "DELETE", path: podPath(pod), body } as const;
  const deleted = writeOnce(client, `delete pod ${pod.namespace}/${pod.name}`, request);
  // A conflict: the UID precondition failed, so the name now belongs to another pod.
  await unlessPortError(deleted, "not-found", "conflict");
}

async function setPodDetached(
  { client, read }: Access,
  pod: PodIdentity,
  isDetached: boolean,
): Promise<void> {
  const path = podPath(pod);
  const body = await read(`read pod ${nameOf(pod)}`, async ({ get }) => {
    const found = (await get(path)) as V1Pod;
    return found.metadata?.uid === pod.uid ? detachmentPatch(found, isDetached) : undefined;
  });
  if (body !== undefined)
    await writeOnce(client, `patch pod ${nameOf(pod)}`, { method: "PATCH", path, body });
}

/** The UID distinguishes a pod from a replacement with the same name. */
type PodIdentity = Pick<PodFacts, "namespace" | "name" | "uid">;

function podPath({ namespace, name }: Pick<PodIdentity, "namespace" | "name">): string {
  return `/api/v1/namespaces/${encodeURIComponent(namespace)}/pods/${encodeURIComponent(name)}`;
}
