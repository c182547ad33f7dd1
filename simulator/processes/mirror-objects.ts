import { type ApiResource, apiResources, groupVersionOf } from "../kubernetes-api/api-resources";
import { mergePatch } from "../kubernetes-api/patches";
import { isJsonObject, isSameJson, type JsonObject } from "../cluster/json";
import { terminatePod } from "../cluster/kubernetes/pods";
import { nodeNameOf } from "../cluster/kubernetes/read-objects";
import type { KubernetesObject } from "../cluster/object-store";
import { recordMutation } from "../cluster/record";
import type { SimulatedCluster } from "../cluster/types";
import type { ApiAnswer, ApiClient } from "./api-client";

/** Tells the world what others have changed at the API server. @throws WorldError where it cannot take it now. */
export function pullChange(sim: SimulatedCluster, agreed: Agreed, real: KubernetesObject): Agreed {
  const patch = mergePatchOf(saidOf(agreed.real), saidOf(real));
  const base = patch === undefined ? agreed.sim : patched(agreed.sim, patch);
  const { kind, metadata } = real;
  const current = sim.kubernetes.get(kind, metadata.namespace, metadata.name);
  if (current === undefined) return { sim: base, real };
  if (patch !== undefined) sim.kubernetes.update(patched(current, patch));
  if (isTerminating(real) && !isTerminating(current)) end(sim, real);
  return { sim: base, real };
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

/** The API server marks what it evicts (Kubernetes 1.35: pkg/registry/core/pod/storage/eviction.go). */
function isEvicted({ status }: KubernetesObject): boolean {
  const { conditions = [] } = (status ?? {}) as {
    readonly conditions?: readonly { readonly type: string; readonly reason?: string }[];
  };
  return conditions.some(
    ({ type, reason }) => type === "DisruptionTarget" && reason === "EvictionByEvictionAPI",
  );
}

/** Tells the world of an object that others have made. */
export function pullCreation(sim: SimulatedCluster, real: KubernetesObject): Agreed {
  const made = sim.kubernetes.create(saidOf(real) as unknown as KubernetesObject);
  return { sim: made, real };
}

/** Tells the world of an object that others have deleted. */
export function pullRemoval(sim: SimulatedCluster, { kind, metadata }: KubernetesObject): void {
  sim.kubernetes.delete(kind, metadata.namespace, metadata.name);
}

/** An object as it stood on both sides when they last agreed. */
export interface Agreed {
  readonly sim: KubernetesObject;
  readonly real: KubernetesObject;
}

/** The API server refuses what the world holds: the world is wrong. */
export class PushRefused extends Error {}

/** Creates an object that the world has; one that is there already is brought to what the world says. */
export async function createReal(api: ApiClient, sim: KubernetesObject): Promise<Agreed> {
  const collection = collectionPath(sim.kind, sim.metadata.namespace);
  const sent = await api.send({ method: "POST", path: collection, body: saidOf(sim) });
  if (sent.code !== 409) return withStatus(api, sim, objectIn(sent));
  const path = `${collection}/${sim.metadata.name}`;
  const found = objectIn(await api.send({ method: "GET", path }));
  return changeReal(api, sim, { sim: { ...found, kind: sim.kind }, real: found });
}

function collectionPath(kind: string, namespace: string | undefined): string {
  const path = collectionOf(kind, namespace);
  if (path === undefined) throw new Error(`${kind} is not mirrored.`);
  return path;
}

const patchType = "application/merge-patch+json";

async function withStatus(
  api: ApiClient,
  sim: KubernetesObject,
  real: KubernetesObject,
): Promise<Agreed> {
  if (sim.status === undefined || !hasStatus(sim.kind)) return { sim, real };
  const status = statusFor(sim, real);
  const path = `${pathOf(sim)}/status`;
  const sent = await api.send({ method: "PATCH", path, body: { status }, contentType: patchType });
  return { sim, real: objectIn(sent) };
}

/** Generations are counted on each side; what matters is whether the last one has been seen. */
function statusFor(sim: KubernetesObject, real: KubernetesObject): JsonObject {
  const status = sim.status as JsonObject;
  const { observedGeneration } = status;
  if (typeof observedGeneration !== "number") return status;
  const behind = (sim.metadata.generation ?? 1) - observedGeneration;
  return { ...status, observedGeneration: Math.max(0, (real.metadata.generation ?? 1) - behind) };
}

function pathOf({ kind, metadata }: KubernetesObject): string {
  return `${collectionPath(kind, metadata.namespace)}/${metadata.name}`;
}

/** Throws PushRefused for what can never be written, Error for what may be later. */
function objectIn({ code, body }: ApiAnswer): KubernetesObject {
  if (code < 300) return body as KubernetesObject;
  const message = isJsonObject(body) ? String(body.message) : "";
  const text = `${String(code)} ${message}`;
  if (code === 400 || code === 422 || code === 403) throw new PushRefused(text);
  throw new Error(text);
}

/** Writes what the world has changed since both sides agreed, and nothing else. */
export async function changeReal(
  api: ApiClient,
  sim: KubernetesObject,
  agreed: Agreed,
): Promise<Agreed> {
  const path = pathOf(sim);
  const patch = mergePatchOf(changeableOf(agreed.sim), changeableOf(sim));
  const bound = await bindReal(api, sim, agreed.real);
  const real =
    patch === undefined
      ? bound
      : objectIn(await api.send({ method: "PATCH", path, body: patch, contentType: patchType }));
  const isLeaving = isTerminating(sim) && !isTerminating(real);
  const left = isLeaving ? objectIn(await api.send({ method: "DELETE", path })) : real;
  return isSameStatus(sim, agreed.sim) ? { sim, real: left } : withStatus(api, sim, left);
}

/** A pod's `spec.nodeName` can be set only through its binding subresource. */
async function bindReal(
  api: ApiClient,
  sim: KubernetesObject,
  real: KubernetesObject,
): Promise<KubernetesObject> {
  const node = sim.kind === "Pod" ? nodeNameOf(sim) : undefined;
  if (node === undefined || nodeNameOf(real) !== undefined) return real;
  const path = pathOf(sim);
  const metadata = { name: sim.metadata.name };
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

/** Takes an object away at once, as a kubelet does with a pod that has ended. */
export async function removeReal(api: ApiClient, key: ObjectKey): Promise<void> {
  const path = `${collectionPath(key.kind, key.namespace)}/${key.name}`;
  const sent = await api.send({ method: "DELETE", path, body: { gracePeriodSeconds: 0 } });
  if (sent.code !== 404) objectIn(sent);
}

export function isTerminating({ metadata }: KubernetesObject): boolean {
  return metadata.deletionTimestamp !== undefined;
}

/** What tells an object from every other. */
export interface ObjectKey {
  readonly kind: string;
  readonly namespace: string | undefined;
  readonly name: string;
}

/** The kinds that stand on both sides. Leases of kubelets are written by `renewLeases`. */
export const mirroredResources: readonly ApiResource[] = apiResources.filter(
  ({ kind }) => kind !== "Event" && kind !== "Endpoints",
);

export function keyOf({ kind, metadata }: KubernetesObject): ObjectKey {
  return { kind, namespace: metadata.namespace, name: metadata.name };
}

export function textOf({ kind, namespace, name }: ObjectKey): string {
  return `${kind} ${namespace ?? ""}/${name}`;
}

/** Where the objects of a kind are served; undefined for a kind that is not mirrored. */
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

/** What a caller says of an object: without the status and without what the API server keeps itself. */
export function saidOf(object: KubernetesObject): JsonObject {
  const { status: _status, metadata, ...said } = object;
  const { name, namespace, labels, annotations, finalizers, ownerReferences } = metadata;
  // Before its Node has registered, a mirror pod has no owner.
  const owners = ownerReferences?.filter(({ uid }) => uid !== "");
  return {
    ...said,
    metadata: { name, namespace, labels, annotations, finalizers, ownerReferences: owners },
  };
}

/** Of a pod that exists only its marks may change. */
export function changeableOf(object: KubernetesObject): JsonObject {
  const said = saidOf(object);
  if (object.kind !== "Pod") return said;
  const { labels, annotations, finalizers } = object.metadata;
  return { metadata: { labels, annotations, finalizers } };
}

/** The merge patch (RFC 7386) that leads from one object to another; undefined where they are equal. */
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
