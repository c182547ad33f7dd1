import type { KubernetesObject, ObjectStore } from "../../cluster/object-store";
import { ApiError, badRequest } from "../api-error";
import { jsonPatch, mergePatch, strategicMergePatch } from "../patches";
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
import { appliedBy, updatedBy } from "../../cluster/kubernetes/managed-fields";

export interface PatchOptions {
  readonly body: Body;
  readonly isDryRun: boolean;
  /** `fieldManager` of the query. */
  readonly manager: string;
}

const applyType = "application/apply-patch+yaml";

/** PATCH of an object, with any of the four patch types. @throws ApiError NotFound, Conflict, or UnsupportedMediaType. */
export function patchObject(
  store: ObjectStore,
  request: NamedRequest,
  options: PatchOptions,
): KubernetesObject {
  if (options.body.mediaType === applyType) return applyObject(store, request, options);
  const existing = readObject(store, request);
  const patched = mergeOf(options.body)(existing, options.body.value) as KubernetesObject;
  const named = withOwnResourceVersion(existing, patched);
  const updated = updatedObject(existing, objectOf(named, request), request.subresource);
  const wanted = updatedBy(options.manager, existing, updated);
  return storeObject(store, { existing, wanted, isDryRun: options.isDryRun });
}

function applyObject(
  store: ObjectStore,
  request: NamedRequest,
  options: PatchOptions,
): KubernetesObject {
  if (options.manager === "") throw badRequest("fieldManager is required for apply patch");
  const { resource, namespace, name } = request;
  const object = objectOf(options.body.value, request);
  const existing = store.get(resource.kind, namespace, name);
  const merged = appliedBy(options.manager, existing, object);
  const { isDryRun } = options;
  if (existing === undefined) return createObject(store, request, { body: merged, isDryRun });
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
