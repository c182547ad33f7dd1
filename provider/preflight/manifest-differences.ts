import { type Fields, fieldsOf, isFields, listOf } from "../model/fields";
import { parseImageReference } from "../model/images";
import { parseQuantity } from "../model/kubernetes-objects";
import { isTalosManager } from "../model/managed-fields";

/** Field names from the root down. A list entry is identified by its name, if it has one. */
export type FieldPath = readonly string[];

/** Fields that the API server maintains. */
const skippedFields = ["apiVersion", "kind", "status"];
const comparedMetadata = ["labels", "annotations"];

/**
 * The fields that a manifest sets and that differ in the live object. Ignores fields that only the live object has,
 * empty values (the API server drops them), Secret data, and the kube-proxy version, which is part of the upgrade
 * itself.
 */
export function differencesOf(manifest: Fields, live: Fields): readonly FieldPath[] {
  const isSecret = manifest.kind === "Secret";
  return Object.keys(manifest)
    .filter((key) => !skippedFields.includes(key))
    .filter((key) => !(isSecret && /^(?:data|stringData)$/.test(key)))
    .flatMap((key) => {
      if (key !== "metadata") return differences(manifest[key], live[key], [key]);
      const metadata = fieldsOf(manifest.metadata);
      const liveMetadata = fieldsOf(live.metadata);
      return comparedMetadata.flatMap((name) =>
        differences(metadata[name], liveMetadata[name], [key, name]),
      );
    });
}

export function differences(wanted: unknown, live: unknown, path: FieldPath): readonly FieldPath[] {
  if (isEmpty(wanted)) return isEmpty(live) || !isScalar(wanted) ? [] : [path];
  if (Array.isArray(wanted)) return listDifferences(wanted, Array.isArray(live) ? live : [], path);
  if (isFields(wanted)) {
    const liveFields = fieldsOf(live);
    return Object.keys(wanted).flatMap((key) =>
      differences(wanted[key], liveFields[key], [...path, key]),
    );
  }
  return isSame(wanted, live, path) ? [] : [path];
}

function listDifferences(
  wanted: readonly unknown[],
  live: readonly unknown[],
  path: FieldPath,
): readonly FieldPath[] {
  const names = wanted.map(nameIn);
  if (names.every((name) => name !== undefined)) {
    return wanted.flatMap((entry, index) => {
      const name = names[index] ?? "";
      return differences(
        entry,
        live.find((other) => nameIn(other) === name),
        [...path, name],
      );
    });
  }
  if (wanted.length !== live.length) return [path];
  const differs = wanted.some(
    (entry, index) => differences(entry, live[index], [...path, String(index)]).length > 0,
  );
  return differs ? [path] : [];
}

function isSame(wanted: unknown, live: unknown, path: FieldPath): boolean {
  if (wanted === live) return true;
  if (!isScalar(wanted) || !isScalar(live)) return false;
  if (String(wanted) === String(live)) return true;
  if (path.includes("requests") || path.includes("limits")) return isSameQuantity(wanted, live);
  return path.at(-1) === "image" && isSameKubeProxy(String(wanted), String(live));
}

function isSameKubeProxy(wanted: string, live: string): boolean {
  const [left, right] = [parseImageReference(wanted), parseImageReference(live)];
  return (
    left?.repository.endsWith("kube-proxy") === true &&
    left.registry === right?.registry &&
    left.repository === right?.repository
  );
}

function isEmpty(value: unknown): boolean {
  if (value === undefined || value === null || value === "" || value === 0 || value === false) {
    return true;
  }
  return typeof value === "object" && Object.keys(value).length === 0;
}

function isScalar(value: unknown): value is string | number | boolean {
  return typeof value === "string" || typeof value === "number" || typeof value === "boolean";
}

function nameIn(value: unknown): string | undefined {
  const name = fieldsOf(value).name;
  return typeof name === "string" ? name : undefined;
}

/** Whether two quantities are equal, such as `1000m` and `1`. The API server stores them in canonical form. */
export function isSameQuantity(
  left: string | number | boolean,
  right: string | number | boolean,
): boolean {
  const amount = amountOf(String(left));
  return amount !== undefined && amount === amountOf(String(right));
}

/** In thousandths, so that fractions compare exactly. */
function amountOf(text: string): number | undefined {
  const amount = parseQuantity(text);
  return amount && Math.round(amount * 1_000);
}

/**
 * Whether Talos was the last to write a field, according to `metadata.managedFields`. False if the object has no
 * managed fields. An absent field has no owner and is assumed to be added by a newer Talos.
 */
export function wasWrittenByTalos(live: Fields, path: FieldPath): boolean {
  const entries = listOf(fieldsOf(live.metadata).managedFields);
  if (entries.length === 0) return false;
  const owners = entries.filter(({ fieldsV1 }) => owns(fieldsV1, path));
  return owners.every(({ manager }) => isTalosManager(String(manager)));
}

/** A field set that ends before the path does owns everything below it. */
function owns(fields: unknown, path: FieldPath): boolean {
  const [name, ...rest] = path;
  if (!isFields(fields)) return false;
  if (name === undefined) return true;
  const below = Object.keys(fields).filter((key) => key !== ".");
  const key = below.find((each) => each === `f:${name}` || isEntryNamed(each, name));
  if (key === undefined) return false;
  const inner = fieldsOf(fields[key]);
  return Object.keys(inner).length === 0 || owns(inner, rest);
}

/** `k:{"name":"coredns"}`. */
function isEntryNamed(key: string, name: string): boolean {
  return key.startsWith("k:") && key.includes(`"name":${JSON.stringify(name)}`);
}
