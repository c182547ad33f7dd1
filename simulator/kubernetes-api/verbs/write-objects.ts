import { isDeepStrictEqual } from "node:util";
import { isJsonObject } from "../../cluster/json";
import type { KubernetesObject, ObjectStore } from "../../cluster/object-store";
import { ApiError, badRequest, notFound, success, toApiError } from "../api-error";
import { groupVersionOf } from "../api-resources";
import type { ObjectRequest } from "../request";
import { updatedBy } from "../../cluster/kubernetes/managed-fields";

/** POST to a collection. */
export function createObject(
  store: ObjectStore,
  request: ObjectRequest,
  options: { body: unknown; isDryRun: boolean },
): KubernetesObject {
  const object = objectOf(withGeneratedName(options.body, store), request);
  const { kind, metadata } = object;
  if (!metadata.name) throw badRequest("name or generateName is required");
  const exists = store.get(kind, metadata.namespace, metadata.name) !== undefined;
  if (exists) {
    throw new ApiError(
      { code: 409, reason: "AlreadyExists" },
      `${request.resource.plural} "${metadata.name}" already exists`,
    );
  }
  return options.isDryRun ? object : store.create(withoutResourceVersion(object));
}

function withGeneratedName(body: unknown, store: ObjectStore): unknown {
  if (!isJsonObject(body) || !isJsonObject(body.metadata)) return body;
  const { generateName, name } = body.metadata;
  if (name !== undefined || typeof generateName !== "string") return body;
  const suffix = store.resourceVersion.toString(36).padStart(5, "0");
  return { ...body, metadata: { ...body.metadata, name: `${generateName}${suffix}` } };
}

/** PUT of an object or of its status. @throws ApiError NotFound, or Conflict for a stale version or another uid. */
export function updateObject(
  store: ObjectStore,
  request: NamedRequest,
  options: { body: unknown; isDryRun: boolean; manager: string },
): KubernetesObject {
  const given = objectOf(options.body, request);
  requireUid(store, request, given.metadata.uid);
  const existing = readObject(store, request);
  const wanted = updatedBy(
    options.manager,
    existing,
    updatedObject(existing, given, request.subresource),
  );
  return storeObject(store, { existing, wanted, isDryRun: options.isDryRun });
}

/** The uid of a PUT is a precondition, even for a deleted object (Kubernetes: registry/rest/update.go). */
function requireUid(
  store: ObjectStore,
  { resource, namespace, name }: NamedRequest,
  given = "",
): void {
  const live = store.get(resource.kind, namespace, name)?.metadata.uid ?? "";
  if (given === "" || given === live) return;
  throw new ApiError(
    { code: 409, reason: "Conflict" },
    `Operation cannot be fulfilled on ${resource.plural} "${name}": Precondition failed: UID in precondition: ${given}, UID in object meta: ${live}`,
  );
}

/** Stores a changed object, or returns the dry-run result. @throws ApiError Conflict for a stale resource version. */
export function storeObject(
  store: ObjectStore,
  change: { existing: KubernetesObject; wanted: KubernetesObject; isDryRun: boolean },
): KubernetesObject {
  const { existing, wanted, isDryRun } = change;
  const given = wanted.metadata.resourceVersion ?? "";
  if (given !== "" && given !== existing.metadata.resourceVersion) {
    throw new ApiError(
      { code: 409, reason: "Conflict" },
      `Operation cannot be fulfilled on ${wanted.kind} "${wanted.metadata.name}": the object has been modified; please apply your changes to the latest version and try again`,
    );
  }
  return isDryRun ? asIfStored(existing, wanted) : store.update(wanted);
}

/** DELETE of an object. @throws ApiError NotFound, or Conflict when a precondition does not hold. */
export function deleteObject(
  store: ObjectStore,
  request: NamedRequest,
  options: { body: unknown; isDryRun: boolean },
): object {
  const existing = readObject(store, request);
  requirePreconditions(existing, options.body);
  if (options.isDryRun) return success;
  const { resource, namespace, name } = request;
  const left = store.delete(resource.kind, namespace, name);
  return left?.metadata.deletionTimestamp === undefined ? success : left;
}

function requirePreconditions(existing: KubernetesObject, body: unknown): void {
  const options = isJsonObject(body) ? body.preconditions : undefined;
  const preconditions = isJsonObject(options) ? options : {};
  for (const key of ["uid", "resourceVersion"] as const) {
    const wanted = preconditions[key];
    if (wanted === undefined || wanted === existing.metadata[key]) continue;
    throw new ApiError(
      { code: 409, reason: "Conflict" },
      `the ${key} in the precondition does not match the ${key} in record (${existing.metadata[key] ?? ""})`,
    );
  }
}

const forbidden = "Cannot evict pod as it would violate the pod's disruption budget.";

/** Evicts a pod. A blocking PDB is named as the cause of the error. */
export function evictPod(
  evict: (namespace: string, name: string) => void,
  { namespace = "default", name }: NamedRequest,
): object {
  try {
    evict(namespace, name);
    return { ...success, code: 201 };
  } catch (error) {
    const apiError = toApiError(error);
    if (apiError.code !== 429) throw apiError;
    throw new ApiError(
      {
        code: 429,
        reason: "TooManyRequests",
        causes: [{ reason: "DisruptionBudget", message: withoutSentence(apiError.message) }],
      },
      forbidden,
    );
  }
}

/** ClusterError has one message where the API has a message and a cause. */
function withoutSentence(message: string): string {
  return message.replace(`${forbidden} `, "");
}

/** A request for one object that exists. */
export interface NamedRequest extends ObjectRequest {
  readonly name: string;
}

/** Reads the object. @throws ApiError NotFound. */
export function readObject(
  store: Pick<ObjectStore, "get">,
  request: NamedRequest,
): KubernetesObject {
  const { resource, namespace, name } = request;
  const object = store.get(resource.kind, namespace, name);
  if (object === undefined) throw notFound(`${resource.plural} "${name}"`);
  return object;
}

/**
 * Validates a body against the kind, name and namespace of the request.
 *
 * @throws ApiError BadRequest for a body of another kind, name or namespace.
 */
export function objectOf(body: unknown, request: ObjectRequest): KubernetesObject {
  const { resource, namespace, name } = request;
  if (!isJsonObject(body)) throw badRequest("the body of the request is not an object");
  const metadata = isJsonObject(body.metadata) ? body.metadata : {};
  const object = {
    ...body,
    apiVersion: body.apiVersion ?? groupVersionOf(resource),
    kind: body.kind ?? resource.kind,
    metadata: { ...metadata, ...(resource.isNamespaced ? { namespace } : {}) },
  } as KubernetesObject;
  if (object.kind !== resource.kind) {
    throw badRequest(`the object provided is a ${object.kind}, not a ${resource.kind}`);
  }
  if (name !== undefined && (metadata.name ?? name) !== name) {
    throw badRequest("the name of the object does not match the name on the URL");
  }
  if (metadata.namespace !== undefined && metadata.namespace !== (namespace ?? "")) {
    throw badRequest(
      "the namespace of the provided object does not match the namespace sent on the request",
    );
  }
  return name === undefined ? object : { ...object, metadata: { ...object.metadata, name } };
}

/** What an update changes: the status through its subresource, everything but the status otherwise. */
export function updatedObject(
  existing: KubernetesObject,
  wanted: KubernetesObject,
  subresource: string | undefined,
): KubernetesObject {
  const { resourceVersion } = wanted.metadata;
  if (subresource === "status") {
    const metadata = { ...existing.metadata, resourceVersion };
    return withStatus({ ...existing, metadata }, wanted.status);
  }
  return withStatus(wanted, existing.status);
}

function withStatus(object: KubernetesObject, status: unknown): KubernetesObject {
  const { status: former, ...rest } = object;
  if (status === undefined) return former === undefined ? object : rest;
  return { ...object, status };
}

/** The result of a dry run. */
export function asIfStored(existing: KubernetesObject, wanted: KubernetesObject): KubernetesObject {
  const { uid, creationTimestamp, resourceVersion, generation } = existing.metadata;
  const isSameSpec = isDeepStrictEqual(existing.spec, wanted.spec);
  const nextGeneration = generation === undefined || isSameSpec ? generation : generation + 1;
  const kept = { uid, creationTimestamp, resourceVersion, generation: nextGeneration };
  const metadata = { ...wanted.metadata, ...withoutUndefined(kept) };
  return { ...wanted, metadata };
}

function withoutUndefined(values: object): object {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
}

/** Without a resource version, a write never conflicts. */
export function withoutResourceVersion(object: KubernetesObject): KubernetesObject {
  const { resourceVersion, ...metadata } = object.metadata;
  return resourceVersion === undefined ? object : { ...object, metadata };
}
