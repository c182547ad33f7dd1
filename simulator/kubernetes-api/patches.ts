import { isDeepStrictEqual } from "node:util";
import { isJsonObject, type JsonObject } from "../cluster/json";
import { ApiError, badRequest } from "./api-error";
import { mergeKeys } from "../cluster/kubernetes/managed-fields";

interface Step {
  readonly op: string;
  readonly path: string;
  readonly from?: string;
  readonly value?: unknown;
}

/**
 * Applies a JSON patch (RFC 6902).
 *
 * @throws ApiError Invalid when a test fails or a path does not exist.
 */
export function jsonPatch(target: unknown, patch: unknown): unknown {
  if (!Array.isArray(patch)) throw badRequest("a JSON patch is a list of operations");
  return (patch as Step[]).reduce(applyStep, structuredClone(target));
}

function applyStep(target: unknown, step: Step): unknown {
  switch (step.op) {
    case "add":
      return put(target, step.path, { value: step.value, isInsert: true });
    case "replace":
      find(target, step.path);
      return put(target, step.path, { value: step.value, isInsert: false });
    case "remove":
      return remove(target, step.path);
    case "copy":
      return put(target, step.path, {
        value: structuredClone(find(target, step.from ?? "")),
        isInsert: true,
      });
    case "move": {
      const value = find(target, step.from ?? "");
      return put(remove(target, step.from ?? ""), step.path, { value, isInsert: true });
    }
    case "test":
      if (isDeepStrictEqual(find(target, step.path), step.value)) return target;
      throw invalid(`testing value ${step.path} failed`);
    default:
      throw badRequest(`unknown JSON patch operation: ${step.op}`);
  }
}

function put(
  target: unknown,
  path: string,
  { value, isInsert }: { value: unknown; isInsert: boolean },
): unknown {
  if (path === "") return value;
  const { parent, key } = parentOf(target, path);
  if (Array.isArray(parent)) {
    const index = key === "-" ? parent.length : Number(key);
    parent.splice(index, isInsert ? 0 : 1, value);
    return target;
  }
  (parent as Record<string, unknown>)[key] = value;
  return target;
}

function parentOf(target: unknown, path: string): { parent: object; key: string } {
  const keys = keysOf(path);
  const key = keys.at(-1) ?? "";
  const parent = find(target, path.slice(0, path.lastIndexOf("/")));
  if (typeof parent !== "object" || parent === null) throw invalid(`path does not exist: ${path}`);
  return { parent, key };
}

function keysOf(path: string): string[] {
  return path
    .split("/")
    .slice(1)
    .map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"));
}

function find(target: unknown, path: string): unknown {
  return keysOf(path).reduce((value: unknown, key) => {
    if (typeof value !== "object" || value === null || !(key in value)) {
      throw invalid(`path does not exist: ${path}`);
    }
    return (value as Record<string, unknown>)[key];
  }, target);
}

function invalid(message: string): ApiError {
  return new ApiError({ code: 422, reason: "Invalid" }, message);
}

function remove(target: unknown, path: string): unknown {
  find(target, path);
  const { parent, key } = parentOf(target, path);
  if (Array.isArray(parent)) {
    parent.splice(Number(key), 1);
    return target;
  }
  Reflect.deleteProperty(parent, key);
  return target;
}

/** Lists of plain values that merge as sets. */
const sets: ReadonlySet<string> = new Set(["finalizers"]);

/** Returns the function that identifies items of the list in this field, or undefined if it has no merge key. */
function identityIn(field: string): ((item: unknown) => string) | undefined {
  if (sets.has(field)) return (item) => JSON.stringify(item);
  const keys = mergeKeys.get(field);
  return keys && ((item) => identityOf(isJsonObject(item) ? item : {}, keys));
}

function identityOf(item: JsonObject, keys: readonly string[]): string {
  return JSON.stringify(keys.map((key) => item[key] ?? (key === "protocol" ? "TCP" : null)));
}

/** Merges a JSON merge patch (RFC 7396): null removes, objects merge, all else replaces. */
export function mergePatch(target: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch;
  const merged: Record<string, unknown> = isJsonObject(target) ? { ...target } : {};
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) {
      Reflect.deleteProperty(merged, key);
    } else {
      merged[key] = mergePatch(merged[key], value);
    }
  }
  return merged;
}

/** Merges a strategic merge patch: like a merge patch, but lists with identities merge item by item. */
export function strategicMergePatch(target: unknown, patch: unknown): unknown {
  if (!isJsonObject(patch)) return patch;
  if (patch.$patch === "replace") return withoutDirectives(patch);
  const merged: Record<string, unknown> = isJsonObject(target) ? { ...target } : {};
  for (const [key, value] of Object.entries(patch)) {
    if (key.startsWith("$deleteFromPrimitiveList/")) {
      const field = key.slice(key.indexOf("/") + 1);
      merged[field] = without(merged[field], value);
    }
    if (key.startsWith("$")) continue;
    if (value === null) {
      Reflect.deleteProperty(merged, key);
      continue;
    }
    merged[key] = Array.isArray(value)
      ? mergeList(key, merged[key], value)
      : strategicMergePatch(merged[key], value);
  }
  return merged;
}

function withoutDirectives(patch: JsonObject): JsonObject {
  return Object.fromEntries(Object.entries(patch).filter(([key]) => !key.startsWith("$")));
}

function without(list: unknown, removed: unknown): unknown[] {
  const gone = Array.isArray(removed) ? (removed as unknown[]) : [];
  return Array.isArray(list) ? (list as unknown[]).filter((item) => !gone.includes(item)) : [];
}

function mergeList(field: string, target: unknown, patch: readonly unknown[]): unknown[] {
  const identity = identityIn(field);
  const isReplacement = patch.some((item) => isJsonObject(item) && item.$patch === "replace");
  if (identity === undefined || isReplacement) return patch.filter(isNoDirective);
  const items = new Map<string, unknown>();
  for (const item of Array.isArray(target) ? (target as unknown[]) : []) {
    items.set(identity(item), item);
  }
  for (const item of patch) {
    const key = identity(item);
    if (isJsonObject(item) && item.$patch === "delete") {
      items.delete(key);
      continue;
    }
    items.set(key, isJsonObject(item) ? strategicMergePatch(items.get(key), item) : item);
  }
  return [...items.values()];
}

function isNoDirective(item: unknown): boolean {
  return !isJsonObject(item) || item.$patch === undefined;
}
