import { type Fields, fieldsOf } from "../model/fields";
import {
  digestSecret,
  fieldManagers,
  fieldNames,
  foreignManagers,
  isTalosManager,
  type ManagedPath,
  ownsPath,
  valueAt,
} from "../model/managed-fields";
import type { ManifestPair } from "./facts";
import { differences, type FieldPath } from "./manifest-differences";

/** A field of a bootstrap manifest's object to which another manager has given another value. */
export interface Edit {
  readonly manager: string;
  readonly path: ManagedPath;
  /** For a Secret, a digest. */
  readonly value: unknown;
  /** The manifest's value; undefined if it lacks the field. */
  readonly shipped: unknown;
}

/** A field that Talos owns too has the value of an earlier manifest. */
export function findEdits({ manifest, live = {} }: ManifestPair): readonly Edit[] {
  const objects: ComparedObjects =
    manifest.kind === "Secret"
      ? {
          live: { metadata: live["metadata"], data: digestSecret(live) },
          manifest: { metadata: manifest.object["metadata"], data: manifest.secretDigests },
        }
      : { live, manifest: manifest.object };
  if (fieldManagers(live).length === 0) return untrackedAdditions(objects);
  const talos = fieldManagers(live).filter(({ name }) => isTalosManager(name));
  return foreignManagers(live).flatMap(({ name, fields }) =>
    differingFields(objects, fields, [])
      .filter(({ path }) => !talos.some((manager) => ownsPath(manager, path)))
      .map((field) => ({ ...field, manager: name })),
  );
}

type ComparedObjects = Readonly<Record<"live" | "manifest", Fields>>;

/**
 * An object that was created without any field, such as a plain ServiceAccount, has no managers, and updates add none.
 * Its `spec` is omitted, because additions are indistinguishable from defaults there.
 */
function untrackedAdditions(objects: ComparedObjects): readonly Edit[] {
  const { metadata, data, binaryData, imagePullSecrets, automountServiceAccountToken } =
    objects.live;
  const fields = { metadata, data, binaryData, imagePullSecrets, automountServiceAccountToken };
  return differingFields(objects, fieldSetOf(fields), [])
    .filter(({ shipped }) => shipped === undefined)
    .map((field) => ({ ...field, manager: "an unknown client" }));
}

function fieldSetOf(value: unknown): Fields {
  return Object.fromEntries(
    Object.entries(fieldsOf(value)).map(([name, inner]) => [`f:${name}`, fieldSetOf(inner)]),
  );
}

function differingFields(
  objects: ComparedObjects,
  owned: Fields,
  parent: ManagedPath,
): readonly Omit<Edit, "manager">[] {
  return childKeys(owned).flatMap((key) => {
    const path = [...parent, key];
    if (isBookkeeping(path)) return [];
    const value = valueAt(objects.live, path);
    if (value === undefined) return [];
    const shipped = valueAt(objects.manifest, path);
    const below = fieldsOf(owned[key]);
    const isNewEntry = shipped === undefined && key.startsWith("k:") && "." in below;
    if (!isNewEntry && childKeys(below).length > 0) return differingFields(objects, below, path);
    const field = { path, value, shipped };
    // Owning the map of labels is no edit of its entries.
    if (isMetadata(field)) return typeof value === "string" && value !== shipped ? [field] : [];
    // Even an added `false` or 0 may override a default.
    if (shipped === undefined && typeof value !== "object") return [field];
    return differingPaths(field).length > 0 ? [field] : [];
  });
}

export function differingPaths({
  path,
  value,
  shipped,
}: Omit<Edit, "manager">): readonly FieldPath[] {
  const names = fieldNames(path);
  return [...differences(shipped, value, names), ...differences(value, shipped, names)];
}

/** Whether the edit is of a label or an annotation, of the object or of its template. */
export function isMetadata({ path }: Pick<Edit, "path">): boolean {
  return path[0] !== "f:data" && path.includes("f:metadata");
}

/** These describe an earlier state of the object, hold a copy of it, or are set by Kubernetes or Talos. */
const generatedKeys: ReadonlySet<string> = new Set([
  "config.k8s.io/owning-inventory",
  "deployment.kubernetes.io/revision",
  "deprecated.daemonset.template.generation",
  "kapp.k14s.io/original",
  "kubectl.kubernetes.io/last-applied-configuration",
  "kubectl.kubernetes.io/restartedAt",
  "kubernetes.io/metadata.name",
  "objectset.rio.cattle.io/applied",
]);

function isBookkeeping(path: ManagedPath): boolean {
  if (!isMetadata({ path })) return path[0] === "f:status";
  const [section = "f:labels", key = ""] = path.slice(path.indexOf("f:metadata") + 1);
  return !["f:labels", "f:annotations"].includes(section) || generatedKeys.has(key.slice(2));
}

function childKeys(owned: Fields): readonly string[] {
  return Object.keys(owned).filter((key) => /^[fk]:/.test(key));
}

export function fieldOf({ path }: Pick<Edit, "path">): string {
  return fieldNames(path).join(".");
}
