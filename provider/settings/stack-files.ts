import { basename, join, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import type { CurrentStack, WrittenSetting } from "../errors/render";
import { argumentTraits } from "../inputs/argument-traits";
import { type Fields, fieldsOf, isFields, parseJson, textIn } from "../model/fields";
import { fromYaml, maxFileLength, rejectCircular, yamlValue } from "../model/parse-yaml";
import type { Files } from "../ports";

/** The settings as they are written in a stack's files, by `<namespace>:<name>`. Secrets are still encrypted. */
export interface StackFiles {
  readonly projectName: string;
  /** From Pulumi.<stack>.yaml. */
  readonly own: Fields;
  /** From Pulumi.yaml. */
  readonly inherited: Fields;
  /** A sentence for each argument that is written where Pulumi ignores it without a warning. */
  readonly misplaced: readonly string[];
}

interface YamlFile {
  readonly name: string;
  readonly fields: Fields;
}

/** Reads the files of a stack of the project in `directory`. A missing or invalid file has no settings. */
export async function readStackFiles(
  { directory, stack }: { readonly directory: string | undefined; readonly stack: string },
  files: Pick<Files, "readText">,
): Promise<StackFiles> {
  if (directory === undefined) return { projectName: "", own: {}, inherited: {}, misplaced: [] };
  const project = await readYamlFile(join(directory, "Pulumi"), files);
  const stackDirectory = resolve(directory, textIn(project.fields["stackConfigDir"]) ?? "");
  const own = await readYamlFile(
    join(stackDirectory, `Pulumi.${stack.replace(/^.*\//, "")}`),
    files,
  );
  const projectName = textIn(project.fields["name"]) ?? "";
  const settingsIn = ({ fields }: YamlFile): [string, unknown][] =>
    Object.entries(fieldsOf(fields["config"])).map(([key, value]) => [
      key.includes(":") ? key : `${projectName}:${key}`,
      value,
    ]);
  const inherited = settingsIn(project).map(([key, declared]): [string, unknown] => [
    key,
    isFields(declared) ? (declared["value"] ?? declared["default"]) : declared,
  ]);
  return {
    projectName,
    own: Object.fromEntries(settingsIn(own)),
    inherited: Object.fromEntries(inherited),
    misplaced: [project, own].flatMap((file) => findMisplaced(file, projectName)),
  };
}

/**
 * Pulumi ignores unknown top-level keys. Of a key with and without the project's prefix, it keeps either (pulumi
 * sdk/go/common/workspace/loaders.go, stackConfigNamespacedWithProject).
 */
function findMisplaced({ name, fields }: YamlFile, projectName: string): readonly string[] {
  const config = fieldsOf(fields["config"]);
  const isArgument = (key: string): boolean =>
    Object.hasOwn(argumentTraits, key.replace(/^.*:/, ""));
  // A top-level value may be a YAML anchor that `config` refers to.
  const isReferenced = (key: string): boolean =>
    [key, `${projectName}:${key}`].some((each) => isDeepStrictEqual(config[each], fields[key]));
  const outside = Object.keys(fields).filter((key) => isArgument(key) && !isReferenced(key));
  const twice = Object.keys(config).filter(
    (key) => isArgument(key) && `${projectName}:${key}` in config,
  );
  return [
    ...outside.map((key) => `${name} has ${key} outside config:, where Pulumi ignores it.`),
    ...twice.map((key) => `${name} has ${key} and ${projectName}:${key}, and Pulumi ignores one.`),
  ];
}

/** The cluster's settings, for commands that edit them. They are in the namespace `named`, or else in the one that has the versions. */
export function writtenSettings(
  { projectName, own, inherited }: StackFiles,
  named?: string,
): Pick<CurrentStack, "namespace" | "settings"> {
  const all = Object.entries({ ...inherited, ...own });
  const versioned = all.flatMap(
    ([key]) => /^(.+):(?:talos|kubernetes)Version$/.exec(key)?.[1] ?? [],
  );
  const [only = projectName, ...others] = new Set(versioned);
  const namespace = named ?? (others.length === 0 ? only : projectName);
  const settings = all
    .filter(([key]) => key.startsWith(`${namespace}:`))
    .map(([key, written]): [string, WrittenSetting] => {
      const value = isEncrypted(written) ? undefined : parseStructure(written);
      const isEditable = key in own && typeof written === "object" && !isEncrypted(written);
      return [key.slice(namespace.length + 1), { value, isEditable }];
    });
  return {
    namespace: namespace === projectName ? undefined : namespace,
    settings: new Map(settings),
  };
}

/** Pulumi writes a secret as an object with the one key `secure`. */
export function isEncrypted(written: unknown): boolean {
  return "secure" in fieldsOf(written);
}

/** A setting may be text, even if it holds a list or an object. */
export function parseStructure(value: unknown): unknown {
  return typeof value === "string" && /^\s*[[{]/.test(value) ? (parseJson(value) ?? value) : value;
}

async function readYamlFile(base: string, files: Pick<Files, "readText">): Promise<YamlFile> {
  for (const extension of ["yaml", "yml", "json"]) {
    const text = await files.readText(`${base}.${extension}`).catch(() => undefined);
    if (text === undefined) continue;
    const read = fromYaml(text, maxFileLength, (yaml) => rejectCircular(yamlValue(yaml)));
    const fields = read.kind === "value" ? fieldsOf(read.value) : {};
    return { name: `${basename(base)}.${extension}`, fields };
  }
  return { name: "", fields: {} };
}
