// Field ownership, as in kubernetes.io/docs/reference/using-api/server-side-apply. Applies are always forced.
import { isDeepStrictEqual } from "node:util";
import { isJsonObject, type JsonObject } from "../json";
import type { KubernetesObject } from "../object-store";

/** What identifies the items of a list, by its field (`x-kubernetes-patch-merge-key`). Other lists are replaced. */
export const mergeKeys: ReadonlyMap<string, readonly string[]> = new Map([
  ["addresses", ["type"]],
  ["conditions", ["type"]],
  ["containers", ["name"]],
  ["env", ["name"]],
  ["ephemeralContainers", ["name"]],
  ["imagePullSecrets", ["name"]],
  ["initContainers", ["name"]],
  ["ownerReferences", ["uid"]],
  ["ports", ["containerPort", "port", "protocol"]],
  ["volumeMounts", ["mountPath"]],
  ["volumes", ["name"]],
]);

/** Maps that have a single owner. */
const atomicMaps: ReadonlySet<string> = new Set(["f:selector", "f:nodeSelector", "f:roleRef"]);

/** The keys of a field set, from the root down. A last key `.` stands for the list entry itself. */
type Path = readonly string[];

interface Owner {
  readonly manager: string;
  readonly operation: string;
  readonly paths: readonly Path[];
}

/** A new object, with `manager` as the owner of all its fields. */
export function createdBy(manager: string, object: KubernetesObject): KubernetesObject {
  return withOwners(object, [{ manager, operation: "Update", paths: pathsOf(object) }]);
}

/** The result of a PUT or a patch: the manager takes the fields that it changes. An object without owners gets none. */
export function updatedBy(
  manager: string,
  live: KubernetesObject,
  updated: KubernetesObject,
): KubernetesObject {
  if (ownersOf(live).length === 0) return updated;
  // A client may rewrite the owners.
  const claimed = ownersOf(updated).length > 0 ? withOwners(live, ownersOf(updated)) : live;
  const owners = ownersAfter(claimed, updated);
  const own = owners.find((each) => each.manager === manager && each.operation === "Update");
  const changed = pathsOf(updated).filter((path) => !isUnchanged(path, live, updated));
  const paths = [...(own?.paths ?? []), ...changed];
  return withOwners(updated, [
    ...owners.filter((each) => each !== own),
    { manager, operation: "Update", paths },
  ]);
}

/** The result of a server-side apply. It removes the fields that only this manager had applied, and no longer does. */
export function appliedBy(
  manager: string,
  live: KubernetesObject | undefined,
  applied: KubernetesObject,
): KubernetesObject {
  const own = { manager, operation: "Apply", paths: pathsOf(applied) };
  if (live === undefined) return withOwners(applied, [own]);
  const isOther = (each: Owner): boolean => each.manager !== manager || each.operation !== "Apply";
  const owners = ownersOf(live);
  const wanted = new Set(
    [own, ...owners.filter(isOther)].flatMap(({ paths }) => paths.map(String)),
  );
  const dropped = owners.flatMap(({ paths }) => paths).filter((path) => !wanted.has(String(path)));
  const merged = merge(dropped.reduce(without, live), applied, "") as KubernetesObject;
  return withOwners(merged, [...ownersAfter(live, merged).filter(isOther), own]);
}

/** The parts of a value that can have their own owners, by their key in a field set. Undefined for an atomic value. */
function partsOf(value: unknown, key: string): Map<string, unknown> | undefined {
  if (isJsonObject(value) && !atomicMaps.has(key))
    return new Map(Object.entries(value).map(([name, inner]) => [`f:${name}`, inner]));
  const names = mergeKeys.get(key.slice(2));
  if (!Array.isArray(value) || names === undefined) return undefined;
  const entries: unknown[] = value;
  if (!entries.every(isJsonObject)) return undefined;
  return new Map(
    entries.map((entry) => [
      `k:${JSON.stringify({ protocol: "TCP", ...entry }, [...names])}`,
      entry,
    ]),
  );
}

function fromParts(parts: ReadonlyMap<string, unknown>, like: unknown): unknown {
  if (Array.isArray(like)) return [...parts.values()];
  return Object.fromEntries([...parts].map(([key, value]) => [key.slice(2), value]));
}

function merge(live: unknown, applied: unknown, key: string): unknown {
  const [parts, wanted] = [partsOf(live, key), partsOf(applied, key)];
  if (parts === undefined || wanted === undefined) return applied;
  for (const [name, value] of wanted) parts.set(name, merge(parts.get(name), value, name));
  return fromParts(parts, applied);
}

function without(object: unknown, path: Path): unknown {
  const remove = (value: unknown, key: string, [next, ...rest]: Path): unknown => {
    if (next === undefined || next === ".") return undefined;
    const parts = partsOf(value, key);
    if (parts === undefined) return value;
    const left = remove(parts.get(next), next, rest);
    if (left === undefined) parts.delete(next);
    else parts.set(next, left);
    return parts.size === 0 ? undefined : fromParts(parts, value);
  };
  return remove(object, "", path);
}

function pathsOf(object: KubernetesObject): readonly Path[] {
  const { apiVersion: _apiVersion, kind: _kind, status: _status, metadata, ...content } = object;
  const { labels, annotations } = metadata;
  return pathsBelow({ ...content, metadata: { labels, annotations } }, []);
}

function pathsBelow(value: unknown, path: Path): readonly Path[] {
  const key = path.at(-1) ?? "";
  const parts = partsOf(value, key);
  if (parts === undefined) return value === undefined ? [] : [path];
  const below = [...parts].flatMap(([name, inner]) => pathsBelow(inner, [...path, name]));
  return key.startsWith("k:") ? [[...path, "."], ...below] : below;
}

function isUnchanged(path: Path, before: KubernetesObject, after: KubernetesObject): boolean {
  const valueIn = (object: unknown): unknown =>
    path.reduce(
      (value, key, index) =>
        key === "." ? value && true : partsOf(value, path[index - 1] ?? "")?.get(key),
      object,
    );
  return isDeepStrictEqual(valueIn(before), valueIn(after));
}

/** The owners of an object, without the fields that a write changes. */
function ownersAfter(before: KubernetesObject, after: KubernetesObject): readonly Owner[] {
  return ownersOf(before).map((owner) => ({
    ...owner,
    paths: owner.paths.filter((path) => isUnchanged(path, before, after)),
  }));
}

function ownersOf({ metadata }: KubernetesObject): readonly Owner[] {
  const entries = (metadata.managedFields ?? []) as readonly (Owner & { fieldsV1: JsonObject })[];
  return entries.map(({ manager, operation, fieldsV1 }) => ({
    manager,
    operation,
    paths: leavesOf(fieldsV1),
  }));
}

function leavesOf(fields: JsonObject): readonly Path[] {
  return Object.entries(fields).flatMap(([key, inner]) => {
    const below = leavesOf(inner as JsonObject);
    return below.length === 0 ? [[key]] : below.map((path) => [key, ...path]);
  });
}

interface FieldSet {
  [key: string]: FieldSet;
}

function withOwners(object: KubernetesObject, owners: readonly Owner[]): KubernetesObject {
  const managedFields = owners
    .filter(({ paths }) => paths.length > 0)
    .toSorted((a, b) => `${a.operation} ${a.manager}`.localeCompare(`${b.operation} ${b.manager}`))
    .map(({ manager, operation, paths }) => {
      const fieldsV1: FieldSet = {};
      for (const path of paths) path.reduce((set, key) => (set[key] ??= {}), fieldsV1);
      return {
        manager,
        operation,
        apiVersion: object.apiVersion,
        fieldsType: "FieldsV1",
        fieldsV1,
      };
    });
  return { ...object, metadata: { ...object.metadata, managedFields } };
}
