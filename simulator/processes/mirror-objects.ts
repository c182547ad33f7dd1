import { type ApiResource, apiResources, groupVersionOf } from "../kubernetes-api/api-resources";
import { mergePatch } from "../kubernetes-api/patches";
import { isJsonObject, isSameJson, type JsonObject } from "../cluster/json";
import { terminatePod } from "../cluster/kubernetes/pods";
import { nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import { recordMutation } from "../cluster/record";
import type { SimulatedCluster } from "../cluster/types";
import type { ApiResponse, ApiClient } from "./api-client";

/** Applies others' changes on the API server to the simulated cluster. @throws ClusterError if it cannot now. */
export function pullChange(
  sim: SimulatedCluster,
  agreed: SyncedObject,
  real: KubernetesObject,
): SyncedObject {
  const patch = mergePatchOf(clientFieldsOf(agreed.real), clientFieldsOf(real));
  const base = patch === undefined ? agreed.simulated : patched(agreed.simulated, patch);
  const { kind, metadata } = real;
  const current = sim.kubernetes.get(kind, metadata.namespace, metadata.name);
  if (current === undefined) return { simulated: base, real };
  if (patch !== undefined) sim.kubernetes.update(patched(current, patch));
  if (isTerminating(real) && !isTerminating(current)) end(sim, real);
  return { simulated: base, real };
}

function patched(object: KubernetesObject, patch: JsonObject): KubernetesObject {
  const { resourceVersion: _version, ...metadata } = object.metadata;
  return mergePatch({ ...object, metadata }, patch) as KubernetesObject;
}

function end(sim: SimulatedCluster, real: KubernetesObject): void {
  const { kind, metadata } = real;
  if (kind !== "Pod" || !isEvicted(real)) {
    pullRemoval(sim, real);
    return;
  }
  const node = (real.spec as { nodeName?: string } | undefined)?.nodeName;
  const detail = `${metadata.namespace ?? ""}/${metadata.name}`;
  recordMutation(sim, { node, action: "evict", detail });
  terminatePod(sim, real);
}

/** The API server adds a condition to evicted pods (Kubernetes 1.35: pkg/registry/core/pod/storage/eviction.go). */
function isEvicted({ status }: KubernetesObject): boolean {
  const { conditions = [] } = (status ?? {}) as {
    readonly conditions?: readonly { readonly type: string; readonly reason?: string }[];
  };
  return conditions.some(
    ({ type, reason }) => type === "DisruptionTarget" && reason === "EvictionByEvictionAPI",
  );
}

/** Copies an object that another client created into the simulated cluster. */
export function pullCreation(sim: SimulatedCluster, real: KubernetesObject): SyncedObject {
  const made = sim.kubernetes.create(clientFieldsOf(real) as unknown as KubernetesObject);
  return { simulated: made, real };
}

/** Deletes an object that another client deleted from the simulated cluster. */
export function pullRemoval(sim: SimulatedCluster, { kind, metadata }: KubernetesObject): void {
  sim.kubernetes.delete(kind, metadata.namespace, metadata.name);
}

/** Both versions of an object when it was last synchronized. */
export interface SyncedObject {
  readonly simulated: KubernetesObject;
  readonly real: KubernetesObject;
}

/** The API server rejected a simulated object, which indicates a bug in the simulator. */
export class PushRefused extends Error {}

/** Creates a simulated object on the API server, or updates it if it exists. */
export async function createReal(
  api: ApiClient,
  simulated: KubernetesObject,
): Promise<SyncedObject> {
  const collection = collectionPath(simulated.kind, simulated.metadata.namespace);
  const [owner] = (simulated.metadata.managedFields ?? []) as readonly { manager: string }[];
  const sent = await api.send({
    method: "POST",
    path: owner === undefined ? collection : `${collection}?fieldManager=${owner.manager}`,
    body: clientFieldsOf(simulated),
  });
  if (sent.code !== 409) return withStatus(api, simulated, objectIn(sent));
  const path = `${collection}/${simulated.metadata.name}`;
  const found = objectIn(await api.send({ method: "GET", path }));
  return changeReal(api, simulated, { simulated: { ...found, kind: simulated.kind }, real: found });
}

function collectionPath(kind: string, namespace: string | undefined): string {
  const path = collectionOf(kind, namespace);
  if (path === undefined) throw new Error(`${kind} is not mirrored.`);
  return path;
}

const patchType = "application/merge-patch+json";

async function withStatus(
  api: ApiClient,
  simulated: KubernetesObject,
  real: KubernetesObject,
): Promise<SyncedObject> {
  if (simulated.status === undefined || !hasStatus(simulated.kind)) return { simulated, real };
  const status = statusFor(simulated, real);
  const path = `${pathOf(simulated)}/status`;
  const sent = await api.send({ method: "PATCH", path, body: { status }, contentType: patchType });
  return { simulated, real: objectIn(sent) };
}

/** Each side counts its own generations, so only the lag of `observedGeneration` is copied. */
function statusFor(simulated: KubernetesObject, real: KubernetesObject): JsonObject {
  const status = simulated.status as JsonObject;
  const { observedGeneration } = status;
  if (typeof observedGeneration !== "number") return status;
  const behind = (simulated.metadata.generation ?? 1) - observedGeneration;
  return { ...status, observedGeneration: Math.max(0, (real.metadata.generation ?? 1) - behind) };
}

function pathOf({ kind, metadata }: KubernetesObject): string {
  return `${collectionPath(kind, metadata.namespace)}/${metadata.name}`;
}

/** @throws PushRefused for a permanent error, Error for one that can be retried. */
function objectIn({ code, body }: ApiResponse): KubernetesObject {
  if (code < 300) return body as KubernetesObject;
  const message = isJsonObject(body) ? String(body.message) : "";
  const text = `${String(code)} ${message}`;
  if (code === 400 || code === 422 || code === 403) throw new PushRefused(text);
  throw new Error(text);
}

/** Writes only the fields that changed in the simulated cluster since the last synchronization. */
export async function changeReal(
  api: ApiClient,
  simulated: KubernetesObject,
  agreed: SyncedObject,
): Promise<SyncedObject> {
  const path = pathOf(simulated);
  const patch = mergePatchOf(changeableOf(agreed.simulated), changeableOf(simulated));
  const bound = await bindReal(api, simulated, agreed.real);
  const real =
    patch === undefined
      ? bound
      : objectIn(await api.send({ method: "PATCH", path, body: patch, contentType: patchType }));
  const isLeaving = isTerminating(simulated) && !isTerminating(real);
  const left = isLeaving ? objectIn(await api.send({ method: "DELETE", path })) : real;
  return isSameStatus(simulated, agreed.simulated)
    ? { simulated, real: left }
    : withStatus(api, simulated, left);
}

/** A pod's `spec.nodeName` can be set only through its binding subresource. */
async function bindReal(
  api: ApiClient,
  simulated: KubernetesObject,
  real: KubernetesObject,
): Promise<KubernetesObject> {
  const node = simulated.kind === "Pod" ? nodeNameOf(simulated) : undefined;
  if (node === undefined || nodeNameOf(real) !== undefined) return real;
  const path = pathOf(simulated);
  const metadata = { name: simulated.metadata.name };
  const body = {
    apiVersion: "v1",
    kind: "Binding",
    metadata,
    target: { kind: "Node", name: node },
  };
  const sent = await api.send({ method: "POST", path: `${path}/binding`, body });
  if (sent.code !== 409) objectIn(sent);
  return objectIn(await api.send({ method: "GET", path }));
}

function isSameStatus(left: KubernetesObject, right: KubernetesObject): boolean {
  const [from, to] = [left.status ?? {}, right.status ?? {}];
  return mergePatchOf(from as JsonObject, to as JsonObject) === undefined;
}

/** Deletes an object immediately, as a kubelet does with a terminated pod. */
export async function removeReal(api: ApiClient, key: ObjectKey): Promise<void> {
  const path = `${collectionPath(key.kind, key.namespace)}/${key.name}`;
  const sent = await api.send({ method: "DELETE", path, body: { gracePeriodSeconds: 0 } });
  if (sent.code !== 404) objectIn(sent);
}

export function isTerminating({ metadata }: KubernetesObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

/** Identifies an object. */
export interface ObjectKey {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

/** The kinds that are synchronized. The kubelets' leases are written by `renewLeases`. */
export const mirroredResources: readonly ApiResource[] = apiResources.filter(
  ({ kind }) => !["Event", "Endpoints", "EndpointSlice"].includes(kind),
);

export function keyOf({ kind, metadata }: KubernetesObject): ObjectKey {
  return { kind, namespace: metadata.namespace, name: metadata.name };
}

export function textOf({ kind, namespace, name }: ObjectKey): string {
  return `${kind} ${namespace ?? ""}/${name}`;
}

/** The collection path of a kind, or undefined if it is not mirrored. */
export function collectionOf(kind: string, namespace?: string): string | undefined {
  const resource = mirroredResources.find((one) => one.kind === kind);
  if (resource === undefined) return undefined;
  const group = `${resource.group === "" ? "/api" : "/apis"}/${groupVersionOf(resource)}`;
  const within = namespace === undefined ? "" : `/namespaces/${namespace}`;
  return `${group}${within}/${resource.plural}`;
}

export function hasStatus(kind: string): boolean {
  return mirroredResources.some((one) => one.kind === kind && one.subresources.includes("status"));
}

/** The client-specified fields of an object: without status and server-managed metadata. */
export function clientFieldsOf(object: KubernetesObject): JsonObject {
  const { status: _status, metadata, ...fields } = object;
  const { name, namespace, labels, annotations, finalizers, ownerReferences } = metadata;
  // Before its Node has registered, a mirror pod has no owner.
  const owners = ownerReferences?.filter(({ uid }) => uid !== "");
  return {
    ...fields,
    metadata: { name, namespace, labels, annotations, finalizers, ownerReferences: owners },
  };
}

/** The mutable fields. For a pod, only its labels, annotations and finalizers. */
export function changeableOf(object: KubernetesObject): JsonObject {
  const fields = clientFieldsOf(object);
  if (object.kind !== "Pod") return fields;
  const { labels, annotations, finalizers } = object.metadata;
  return { metadata: { labels, annotations, finalizers } };
}

/** The merge patch (RFC 7386) from one object to another, or undefined if they are equal. */
export function mergePatchOf(from: JsonObject, to: JsonObject): JsonObject | undefined {
  const patch: Record<string, unknown> = {};
  for (const key of Object.keys(from)) if (to[key] === undefined) patch[key] = null;
  for (const [key, value] of Object.entries(to)) {
    const before = from[key];
    if (value === undefined || isSameJson(before, value)) continue;
    patch[key] =
      isJsonObject(before) && isJsonObject(value) ? (mergePatchOf(before, value) ?? {}) : value;
  }
  return Object.keys(patch).length === 0 ? undefined : patch;
}
