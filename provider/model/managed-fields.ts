import { createHash } from "node:crypto";
import { type Fields, fieldsOf, isFields, listOf, parseJson, textIn } from "./fields";

/** The keys of a field set in `metadata.managedFields`, from the root down: `f:<field>`, or `k:<JSON>` for a list entry. */
export type ManagedPath = readonly string[];

export interface FieldManager {
  readonly name: string;
  readonly fields: Fields;
}

/**
 * Server-side apply uses `talos` (v1.13.0 pkg/machinery/constants/constants.go, KubernetesFieldManagerName). Before
 * that, client-go used the name of the binary, such as `talosctl-linux-amd64`. Where talosctl 1.13 replaces objects, it
 * sends Go's default User-Agent (observed on kube-apiserver 1.34).
 */
const talosManager =
  /^(?:talos|talosctl.*|Go-http-client|machined|init|omni|terraform-provider-talos.*)$/;

/** Kubernetes writes these fields again by itself, or does not know who wrote them. */
const kubernetesManagers = [
  "before-first-apply",
  "clusterrole-aggregation-controller",
  "kube-apiserver",
  "kube-controller-manager",
  "kube-scheduler",
];

export function isTalosManager(name: string): boolean {
  return talosManager.test(name);
}

/** The managers of an object, without those of its status. */
export function fieldManagers({ metadata }: Fields): readonly FieldManager[] {
  return listOf(fieldsOf(metadata)["managedFields"])
    .filter(({ subresource }) => subresource !== "status")
    .map(({ manager, fieldsV1 }) => ({ name: textIn(manager) ?? "", fields: fieldsOf(fieldsV1) }));
}

/** The managers other than Talos and Kubernetes itself. */
export function foreignManagers(object: Fields): readonly FieldManager[] {
  return fieldManagers(object).filter(
    ({ name }) => !isTalosManager(name) && !kubernetesManagers.includes(name),
  );
}

export function ownsPath({ fields }: FieldManager, path: ManagedPath): boolean {
  return path.reduce<unknown>((set, key) => fieldsOf(set)[key], fields) !== undefined;
}

/** Undefined if the object has no such field. */
export function valueAt(object: unknown, path: ManagedPath): unknown {
  return path.reduce((parent, key) => {
    if (key.startsWith("k:")) return listOf(parent).find((entry) => hasKey(entry, key));
    return fieldsOf(parent)[key.slice(2)];
  }, object);
}

/** A manifest may omit a part of the key that has a default, such as a port's protocol. */
function hasKey(entry: Fields, key: string): boolean {
  const parts = Object.entries(entryKey(key)).filter(([name]) => name in entry);
  return parts.length > 0 && parts.every(([name, value]) => entry[name] === value);
}

function entryKey(key: string): Fields {
  return fieldsOf(parseJson(key.slice(2)));
}

/** A copy with this field set. Creates its parents as needed. */
export function withValueAt(parent: unknown, [key, ...rest]: ManagedPath, value: unknown): unknown {
  if (key === undefined) return value;
  const child = valueAt(parent, [key]);
  if (!key.startsWith("k:"))
    return { ...fieldsOf(parent), [key.slice(2)]: withValueAt(child, rest, value) };
  const entries = listOf(parent);
  if (!isFields(child)) return [...entries, withValueAt(entryKey(key), rest, value)];
  return entries.map((entry) => (entry === child ? withValueAt(child, rest, value) : entry));
}

/** Field names, and for a list entry the values of its key. */
export function fieldNames(path: ManagedPath): readonly string[] {
  return path.map((key) =>
    key.startsWith("k:") ? Object.values(entryKey(key)).join("/") : key.slice(2),
  );
}

/** The SHA-256 of each value of a Secret, so that it can be compared without being kept. */
export function digestSecret({ data, stringData }: Fields): Fields {
  const digests = (values: unknown, encoding: "base64" | "utf8"): [string, string][] =>
    Object.entries(fieldsOf(values)).map(([key, value]) => [
      key,
      createHash("sha256")
        .update(textIn(value) ?? "", encoding)
        .digest("hex"),
    ]);
  return Object.fromEntries([...digests(data, "base64"), ...digests(stringData, "utf8")]);
}

/**
 * The object with the fields of the manager's updates moved to its applies, so that its next apply removes those that
 * it lacks. Undefined unless the manager has done both.
 */
export function withUpdatesAsApplied(object: Fields, manager: string): Fields | undefined {
  const metadata = fieldsOf(object["metadata"]);
  const entries = listOf(metadata["managedFields"]);
  const own = entries.filter((each) => each["manager"] === manager && !each["subresource"]);
  const applied = own.find(({ operation }) => operation === "Apply");
  const updated = own.find(({ operation }) => operation === "Update");
  if (applied === undefined || updated === undefined) return undefined;
  const merged = { ...applied, fieldsV1: unionOf(applied["fieldsV1"], updated["fieldsV1"]) };
  const others = entries.filter((each) => each !== applied && each !== updated);
  return { ...object, metadata: { ...metadata, managedFields: [merged, ...others] } };
}

function unionOf(left: unknown, right: unknown): Fields {
  const keys = Object.keys({ ...fieldsOf(left), ...fieldsOf(right) });
  return Object.fromEntries(
    keys.map((key) => [key, unionOf(fieldsOf(left)[key], fieldsOf(right)[key])]),
  );
}
