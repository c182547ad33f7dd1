import { isDeepStrictEqual } from "node:util";
import { isAlias, isMap, isScalar, type Pair, type ParsedNode, type YAMLMap } from "yaml";
import { fieldsOf } from "../../provider/model/fields";
import { invisibleInYamlSyntax } from "../../provider/model/invisible-characters";
import {
  fromYaml,
  maxFileLength,
  unreadableYaml,
  yamlDocument,
  yamlValue,
} from "../../provider/model/parse-yaml";
import type { Version } from "../../provider/model/version";
import { versionInStyleOf } from "../../provider/model/version-scalar";
import { accessSettings } from "../plan/stack-file";

export const versionSettings = ["talosVersion", "kubernetesVersion"] as const;

export type VersionSetting = (typeof versionSettings)[number];

/** The settings to write. One that is absent stays as it is. */
export type StackVersions = Partial<Readonly<Record<VersionSetting, Version>>>;

/** `problem` is a clause without a full stop. */
type Refused = { readonly kind: "refused"; readonly problem: string };

export type Edited = { readonly kind: "edited"; readonly text: string } | Refused;

type Entry = Pair<ParsedNode, ParsedNode | null>;

/** Replaces the text between two offsets. */
interface Edit {
  readonly kind: "edit";
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

/** The text of a Pulumi.<stack>.yaml with these versions. Every other character stays. `namespace` is the one that the program names. */
export function withStackVersions(
  text: string,
  project: string,
  versions: StackVersions,
  namespace?: string,
): Edited {
  return versionSettings.reduce<Edited>(
    (edited, name) => {
      const version = versions[name];
      if (version === undefined || edited.kind === "refused") return edited;
      const setting = { project, namespace, name, version };
      const read = fromYaml(edited.text, maxFileLength, (yaml) => withSetting(yaml, setting));
      return read.kind === "value" ? read.value : refused(`it ${read.problem}`);
    },
    { kind: "edited", text },
  );
}

interface Setting {
  readonly project: string;
  readonly namespace: string | undefined;
  readonly name: VersionSetting;
  readonly version: Version;
}

function withSetting(text: string, setting: Setting): Edited {
  const { contents: root, errors } = yamlDocument(text);
  if (errors.length > 0) return refused(`it ${unreadableYaml(text, errors[0])}`);
  const ambiguous = invisibleInYamlSyntax(text) ?? unusualLineBreak(text);
  if (ambiguous !== undefined) return refused(ambiguous);
  const config = entriesOf(root).find((entry) => keyOf(entry) === "config");
  if (isAlias(config?.value)) return refused("config is a YAML alias");
  const entries = entriesOf(config?.value);
  const key = chooseKey(entries.map(keyOf), setting);
  if (typeof key !== "string") return key;
  const existing = entries.find((entry) => keyOf(entry) === key);
  const hasMergeKey = [...entriesOf(root), ...entries].some((entry) => keyOf(entry) === "<<");
  if (existing === undefined && hasMergeKey)
    return refused(`${setting.name} may come from a YAML merge key (<<)`);
  const edit = existing
    ? replaceValue(text, existing, setting)
    : addSetting(text, { root, config }, { key, version: setting.version });
  if (edit.kind === "refused") return edit;
  const updated = `${text.slice(0, edit.start)}${edit.text}${text.slice(edit.end)}`;
  return changesOnly(key, setting.version, text, updated)
    ? { kind: "edited", text: updated }
    : refused(`${setting.name} cannot be set without changing other content`);
}

/** Pulumi's parser follows YAML 1.1, where these end a line. For ours they do not. */
function unusualLineBreak(text: string): string | undefined {
  return /\r(?!\n)|[\u0085\u2028\u2029]/.test(text)
    ? "it has line breaks other than LF and CRLF"
    : undefined;
}

function entriesOf(node: ParsedNode | null | undefined): readonly Entry[] {
  return isMap(node) ? node.items : [];
}

function keyOf({ key }: Entry): string {
  return isScalar(key) ? String(key.value) : "";
}

/** The setting's key, or the one to add. The namespace is chosen as `readStackSettings` chooses it. */
function chooseKey(
  keys: readonly string[],
  { project, namespace, name }: Setting,
): string | Refused {
  if (namespace !== undefined && namespace !== project) return `${namespace}:${name}`;
  const nameOf = (key: string): string => key.replace(/^.*:/, "");
  const namespaceOf = (key: string): string => /^([^:]*):/.exec(key)?.[1] ?? project;
  const named = (names: readonly string[]): string[] =>
    keys.filter((key) => names.includes(nameOf(key)));
  const found = named(versionSettings);
  const own = found.filter((key) => namespaceOf(key) === project);
  // Unless the namespace is known, the project's versions may be those with which it creates its machines.
  const chosen = namespace === project && own.length > 0 ? own : found;
  const [sibling] = chosen;
  if (sibling === undefined) {
    const access = named(accessSettings).map(namespaceOf);
    return access.length === 0 || access.includes(project)
      ? `${project}:${name}`
      : refused(`it has no versions, and its settings are in the namespace ${access.join(", ")}`);
  }
  const same = chosen.filter((key) => nameOf(key) === name);
  if (same.length > 1 || new Set(chosen.map(namespaceOf)).size > 1)
    return refused(`it has several candidates for ${name}: ${chosen.join(", ")}`);
  return same[0] ?? sibling.replace(/[^:]*$/, name);
}

function replaceValue(text: string, entry: Entry, { name, version }: Setting): Edit | Refused {
  const { value } = entry;
  if (isAlias(value)) return refused(`${name} is a YAML alias`);
  if (entriesOf(value).some((each) => keyOf(each) === "secure"))
    return refused(`${name} is a secret`);
  if (isEmpty(value)) return insert(afterColon(text, entry), ` "${version}"`);
  const isText = isScalar(value) && (value.tag ?? ":str").endsWith(":str");
  const scalar = isText ? versionInStyleOf(value, version) : undefined;
  if (value === null || scalar === undefined)
    return refused(`${name} is not a plain or quoted string`);
  return { kind: "edit", start: value.range[0], end: value.range[1], text: scalar };
}

interface Parents {
  readonly root: ParsedNode | null;
  readonly config: Entry | undefined;
}

function addSetting(
  text: string,
  { root, config }: Parents,
  { key, version }: { readonly key: string; readonly version: Version },
): Edit | Refused {
  const eol = /\r?\n/.exec(text)?.[0] ?? "\n";
  const flow = `"${key}": "${version}"`;
  const block = `${key}: "${version}"`;
  const lineAfter = (offset: number, line: string): Edit =>
    insert(offset + text.slice(offset).search(/\r?\n|$/), `${eol}${line}`);
  if (!isMap(root) && !isEmpty(root)) return refused("it is not a YAML mapping");
  const isFlow = isMap(root) && root.flow === true;
  const indent = isMap(root) ? indentAt(text, root.range[0]) : "";
  if (config === undefined) {
    if (isFlow) return prepend(root, `"config": { ${flow} }`);
    const start = text === "" || text.endsWith("\n") ? "" : eol;
    return insert(text.length, `${start}${indent}config:${eol}${indent}  ${block}${eol}`);
  }
  const { value } = config;
  const colon = afterColon(text, config);
  if (isEmpty(value))
    return isFlow ? insert(colon, ` { ${flow} }`) : lineAfter(colon, `${indent}  ${block}`);
  if (isScalar(value) && value.value === null)
    return { kind: "edit", start: value.range[0], end: value.range[1], text: `{ ${flow} }` };
  if (!isMap(value)) return refused("config is not a YAML mapping");
  if (value.flow === true) return prepend(value, flow);
  // Next to the other version, or else first, where it separates no comment from its setting.
  const sibling = value.items.find((entry) => /(?:talos|kubernetes)Version$/.test(keyOf(entry)));
  const isOneLine = isScalar(sibling?.value) && versionInStyleOf(sibling.value, "") !== undefined;
  const offset = isOneLine ? sibling?.value?.range[1] : undefined;
  return lineAfter(offset ?? colon, `${indentAt(text, value.range[0])}${block}`);
}

function prepend({ range, items }: YAMLMap.Parsed, entry: string): Edit {
  return insert(range[0] + 1, items.length === 0 ? ` ${entry} ` : ` ${entry},`);
}

function insert(offset: number, text: string): Edit {
  return { kind: "edit", start: offset, end: offset, text };
}

function isEmpty(node: ParsedNode | null): boolean {
  return node === null || (isScalar(node) && node.range[0] === node.range[1]);
}

function afterColon(text: string, { key }: Entry): number {
  return text.indexOf(":", key.range[1]) + 1;
}

function indentAt(text: string, offset: number): string {
  return /^ */.exec(text.slice(text.lastIndexOf("\n", offset) + 1))?.[0] ?? "";
}

/** Catches what a text edit cannot foresee, such as an anchor that another setting refers to. */
function changesOnly(key: string, version: Version, before: string, after: string): boolean {
  const read = fromYaml(after, maxFileLength, (yaml) => yamlValue(yaml));
  if (read.kind === "problem") return false;
  const old = fieldsOf(yamlValue(before));
  return [version, `v${version}`].some((value) =>
    isDeepStrictEqual(read.value, { ...old, config: { ...fieldsOf(old["config"]), [key]: value } }),
  );
}

function refused(problem: string): Refused {
  return { kind: "refused", problem };
}
