import { type Document, isAlias, isMap, isScalar, isSeq, type Scalar } from "yaml";
import { UpgradeError } from "../errors/upgrade-error";
import type { ValuesOf } from "../errors/catalogue";
import { isSchematicId, schematicIn } from "../model/images";
import { invisibleInYaml } from "../model/invisible-characters";
import {
  fromYaml,
  maxFileLength,
  unreadableYaml,
  yamlDocuments,
  yamlValue,
} from "../model/parse-yaml";
import type { ProfileVersions } from "../model/plan";
import { parseVersion, type Version } from "../model/version";
import { versionInStyleOf } from "../model/version-scalar";
import { type Fields, fieldsOf, listOf, textIn } from "../model/fields";
import { parseSchematic } from "./schematic/canonical-schematic";

/** A version in the profile's text, with its position and quoting style. */
interface WrittenVersion {
  readonly version: Version;
  /** Offsets of the scalar in the text, quotes included. */
  readonly start: number;
  readonly end: number;
  readonly node: Scalar;
}

/** One segment of a key path: a key, or a pattern if its spelling varies. */
type Key = string | RegExp;

/**
 * The key paths of each value; the first match wins. Covers a cluster profile, an Omni cluster template, and the
 * top-level keys of talhelper's `talconfig.yaml` and `talenv.yaml` or of a versions file for Renovate.
 */
const keyPaths: Readonly<Record<"talosVersion" | "kubernetesVersion" | "schematicId", Key[][]>> = {
  talosVersion: [["talos", "version"], [/^talos_?version$/i]],
  kubernetesVersion: [
    ["talos", "kubernetes_version"],
    ["kubernetes", "version"],
    [/^(?:kubernetes|k8s|kube)_?version$/i],
  ],
  schematicId: [["talos", "factory", "schematic_id"], [/^(?:talos_?)?schematic_?id$/i]],
};

/** A parsed profile. `path` is for error messages. */
interface Profile {
  readonly text: string;
  readonly path: string;
  readonly documents: readonly Document[];
}

/** Reads both versions. Throws PROFILE_UNUSABLE, which names `path`, if one is missing or not a full version. */
export function readProfile(text: string, path: string): ProfileVersions {
  const profile = parse(text, path);
  return {
    talosVersion: findVersion(profile, "talosVersion").version,
    kubernetesVersion: findVersion(profile, "kubernetesVersion").version,
  };
}

/** Whether both versions are placeholders such as `${talosVersion}`, with names that a profile can define. */
export function hasVersionPlaceholders(text: string, path: string): boolean {
  const profile = parse(text, path);
  return (["talosVersion", "kubernetesVersion"] as const).every((name) => {
    const [, variable = ""] = /^\$\{(\w+)\}$/.exec(String(find(profile, name)?.value)) ?? [];
    return keyPaths[name].some(([key]) => key instanceof RegExp && key.test(variable));
  });
}

/**
 * The image-factory schematic that a profile names. Undefined unless it is an ID: topf also accepts `@<file>`
 * (postfinance/topf 2a60138 docs/configuration.md). Throws PROFILE_UNUSABLE.
 */
export function readProfileSchematic(text: string, path: string): string | undefined {
  const id = find(parse(text, path), "schematicId")?.value;
  return typeof id === "string" && isSchematicId(id) ? id : undefined;
}

const nodeKeys = ["host", "ip", "talosVersion", "schematicId", "ipAddress"] as const;

/** An entry of `nodes`. `ipAddress` is talhelper's key. The others are topf's, where they override the top-level ones. */
export type ProfileNode = Readonly<Partial<Record<(typeof nodeKeys)[number], string>>>;

/** Throws PROFILE_UNUSABLE. */
export function readProfileNodes(text: string, path: string): readonly ProfileNode[] {
  return parse(text, path).documents.flatMap((document) => {
    const nodes: unknown = document.get("nodes");
    return (isSeq(nodes) ? nodes.items : []).map((node) =>
      Object.fromEntries(
        nodeKeys.flatMap((key) => {
          const found = valueAt(document, [key], node) ?? valueAt(document, ["<<", key], node);
          return typeof found?.value === "string" && found.value ? [[key, found.value]] : [];
        }),
      ),
    );
  });
}

/** The schematic that a profile names for one of its nodes, and the names and addresses by which it knows that node. */
export interface NodeSchematic {
  readonly identifiers: readonly string[];
  readonly schematicId: string;
}

/**
 * From topf's `schematicId`, or talhelper's `talosImageURL` or `schematic`, which a node inherits from its role.
 * Throws PROFILE_UNUSABLE.
 */
export function readNodeSchematics(text: string, path: string): readonly NodeSchematic[] {
  const common = readProfileSchematic(text, path);
  const read = fromYaml(text, maxFileLength, yamlValue);
  const root = fieldsOf(read.kind === "value" ? read.value : undefined);
  return listOf(root["nodes"]).flatMap((entry) => {
    const node = { ...fieldsOf(entry["<<"]), ...entry };
    const role = fieldsOf(root[node["controlPlane"] === true ? "controlPlane" : "worker"]);
    const schematicId = schematicOf({ schematicId: common, ...role, ...node });
    const identifiers = ["host", "hostname", "ip", "ipAddress"].flatMap(
      (key) => textIn(node[key])?.match(/[^\s,]+/g) ?? [],
    );
    return schematicId === undefined ? [] : [{ identifiers, schematicId }];
  });
}

function schematicOf({ schematicId, talosImageURL, schematic }: Fields): string | undefined {
  if (typeof schematicId === "string") return isSchematicId(schematicId) ? schematicId : undefined;
  if (typeof talosImageURL === "string") return schematicIn(talosImageURL);
  const parsed = schematic === undefined ? "" : parseSchematic(schematic);
  return typeof parsed === "string" ? undefined : parsed.id;
}

/**
 * Replaces the versions in a profile's text and preserves everything else: comments, layout, quotes and a leading `v`.
 * An omitted version is unchanged. Throws PROFILE_UNUSABLE like `readProfile`.
 */
export function updateProfile(
  text: string,
  versions: Partial<ProfileVersions>,
  path: string,
): string {
  const profile = parse(text, path);
  return (["talosVersion", "kubernetesVersion"] as const)
    .map((name) => ({ requested: versions[name], written: findVersion(profile, name) }))
    .toSorted((left, right) => right.written.start - left.written.start)
    .reduce((updated, { requested, written }) => {
      const { start, end, node } = written;
      const scalar = requested && versionInStyleOf(node, requested);
      return scalar ? `${updated.slice(0, start)}${scalar}${updated.slice(end)}` : updated;
    }, text);
}

function parse(text: string, path: string): Profile {
  const read = fromYaml(text, maxFileLength, (yaml) => yamlDocuments(yaml));
  if (read.kind === "problem") throw unusable(path, `it ${read.problem}`, { cause: "syntax" });
  const documents = read.value;
  const error = documents.flatMap(({ errors }) => errors)[0];
  if (error !== undefined)
    throw unusable(path, `it ${unreadableYaml(text, error)}`, { cause: "syntax" });
  return { text, path, documents };
}

const productNames = { talosVersion: "Talos", kubernetesVersion: "Kubernetes" } as const;

function findVersion(profile: Profile, name: keyof typeof productNames): WrittenVersion {
  const { text, path } = profile;
  const node = find(profile, name);
  const written = node && readWritten(node, text);
  if (written !== undefined) return written;
  const keys = versionKeys(profile);
  const key = name === "talosVersion" ? keys.talosKey : keys.kubernetesKey;
  const problem =
    node === undefined
      ? `it has no ${productNames[name]} version: write ${key}`
      : String(node.value).includes("$")
        ? `its ${productNames[name]} version is a variable: use the file that defines it`
        : `its ${productNames[name]} version is not a full version such as v1.13.0`;
  const invisible = invisibleInYaml(text);
  const advice = String(node?.value).includes("$") ? { cause: "variable" } : keys;
  throw unusable(path, invisible === undefined ? problem : `${problem}; ${invisible}`, advice);
}

/** The keys that this kind of file uses for its versions, so that advice fits the tool that owns it. */
function versionKeys({ path, documents }: Profile): Record<"talosKey" | "kubernetesKey", string> {
  const has = (key: Key): boolean => documents.some((each) => valueAt(each, [key]) !== undefined);
  if (has(/^(?:TALOS|KUBERNETES)_VERSION$/))
    return { talosKey: "TALOS_VERSION", kubernetesKey: "KUBERNETES_VERSION" };
  if (/tal(?:config|env)[^/\\]*$/.test(path) || has(/^(?:talos|kubernetes)Version$|^clusterName$/))
    return { talosKey: "talosVersion", kubernetesKey: "kubernetesVersion" };
  const isOmni = documents.some((each) => valueAt(each, ["kind"])?.value === "Cluster");
  const kubernetesKey = isOmni ? "kubernetes.version" : "talos.kubernetes_version";
  return { talosKey: "talos.version", kubernetesKey };
}

/** The value at the first key path that exists in the profile. */
function find({ documents }: Profile, name: keyof typeof keyPaths): Scalar | undefined {
  for (const keyPath of keyPaths[name]) {
    for (const document of documents) {
      const found = valueAt(document, keyPath);
      if (found !== undefined) return found;
    }
  }
  return undefined;
}

function valueAt(
  document: Document,
  keyPath: readonly Key[],
  start: unknown = document.contents,
): Scalar | undefined {
  let node = start;
  for (const key of keyPath) {
    if (!isMap(node)) return undefined;
    const pair = node.items.find(
      ({ key: name }) => isScalar(name) && matchesKey(String(name.value), key),
    );
    // A version behind an alias is updated at its anchor.
    node = isAlias(pair?.value) ? pair.value.resolve(document) : pair?.value;
  }
  return isScalar(node) ? node : undefined;
}

function matchesKey(name: string, key: Key): boolean {
  return typeof key === "string" ? name === key : key.test(name);
}

function readWritten(node: Scalar, text: string): WrittenVersion | undefined {
  if (!node.range || typeof node.value !== "string") return undefined;
  const [start, end] = node.range;
  const version = parseVersion(node.value);
  if (version === undefined) return undefined;
  // A scalar that uses escapes or line breaks cannot be replaced in the same style.
  if (text.slice(start, end) !== versionInStyleOf(node, version)) return undefined;
  return { version, start, end, node };
}

function unusable(
  path: string,
  problem: string,
  advice: Partial<ValuesOf<"PROFILE_UNUSABLE">>,
): UpgradeError {
  return new UpgradeError("PROFILE_UNUSABLE", { values: { path, problem, ...advice } });
}
