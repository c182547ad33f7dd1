import type { KubernetesObject, ObjectStore } from "../../cluster/object-store";
import { ApiError, badRequest } from "../api-error";
import { applyPatch, jsonPatch, mergePatch, strategicMergePatch } from "../patches";
import type { Body } from "../request";
import {
  asIfStored,
  createObject,
  type NamedRequest,
  objectOf,
  readObject,
  storeObject,
  updatedObject,
  withoutResourceVersion,
} from "./write-objects";

export interface PatchOptions {
  readonly body: Body;
  readonly isDryRun: boolean;
  /** `fieldManager` of the query. */
  readonly manager: string;
}

/** The last applied object, by field manager and object. Replaces managedFields. */
export type AppliedBefore = Map<string, unknown>;

const applyType = "application/apply-patch+yaml";

/** PATCH of an object, with any of the four patch types. @throws ApiError NotFound, Conflict, or UnsupportedMediaType. */
export function patchObject(
  { store, applied }: { store: ObjectStore; applied: AppliedBefore },
  request: NamedRequest,
  options: PatchOptions,
): KubernetesObject {
  if (options.body.mediaType === applyType)
    return applyObject({ store, applied }, request, options);
  const existing = readObject(store, request);
  const patched = mergeOf(options.body)(existing, options.body.value) as KubernetesObject;
  const named = withOwnResourceVersion(existing, patched);
  const wanted = updatedObject(existing, objectOf(named, request), request.subresource);
  return storeObject(store, { existing, wanted, isDryRun: options.isDryRun });
}

function applyObject(
  { store, applied }: { store: ObjectStore; applied: AppliedBefore },
  request: NamedRequest,
  options: PatchOptions,
): KubernetesObject {
  if (options.manager === "") throw badRequest("fieldManager is required for apply patch");
  const { resource, namespace, name } = request;
  const object = objectOf(options.body.value, request);
  const key = [options.manager, resource.kind, namespace ?? "", name].join("/");
  const existing = store.get(resource.kind, namespace, name);
  const stored =
    existing === undefined
      ? createObject(store, request, { body: object, isDryRun: options.isDryRun })
      : applyTo({ store, existing, object, before: applied.get(key) }, request, options.isDryRun);
  if (!options.isDryRun) applied.set(key, object);
  return stored;
}

function applyTo(
  apply: {
    store: ObjectStore;
    existing: KubernetesObject;
    object: KubernetesObject;
    before: unknown;
  },
  request: NamedRequest,
  isDryRun: boolean,
): KubernetesObject {
  const { store, existing, object, before } = apply;
  const merged = applyPatch(existing, object, before) as KubernetesObject;
  const wanted = updatedObject(existing, merged, request.subresource);
  return isDryRun
    ? asIfStored(existing, wanted)
    : storeObject(store, { existing, wanted, isDryRun });
}

function mergeOf({ mediaType }: Body): (target: unknown, patch: unknown) => unknown {
  switch (mediaType) {
    case "application/json-patch+json":
      return jsonPatch;
    case "application/merge-patch+json":
      return mergePatch;
    case "application/strategic-merge-patch+json":
      return strategicMergePatch;
    default:
      throw new ApiError(
        { code: 415, reason: "UnsupportedMediaType" },
        `the patch of media type ${mediaType} is not supported`,
      );
  }
}

/** A patch without a resource version of its own always applies. */
function withOwnResourceVersion(
  existing: KubernetesObject,
  patched: KubernetesObject,
): KubernetesObject {
  if (patched.metadata.resourceVersion !== existing.metadata.resourceVersion) return patched;
  return withoutResourceVersion(patched);
}
