import { dirname, isAbsolute, join, resolve } from "node:path";
import { z } from "zod";
import { argumentNames } from "../../provider/inputs/arguments-schema";
import { argumentsOfComponent, suggestArgument } from "../../provider/inputs/schema-errors";
import { fieldsOf, isFields, parseJson } from "../../provider/model/fields";
import { readSetting } from "../../provider/settings/read-setting";
import type { SettingsUse } from "../../provider/settings/settings-use";
import {
  fromYaml,
  maxFileLength,
  unreadableYaml,
  rejectCircular,
  yamlDocument,
  yamlValue,
} from "../../provider/model/parse-yaml";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { Files } from "../../provider/ports";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { resolvePath } from "../../provider/model/home-directory";
import { invisibleInYamlSyntax, trimInvisible } from "../../provider/model/invisible-characters";

/** Settings for cluster access. Commands need them even if the program gets its credentials elsewhere. */
export const accessSettings: readonly string[] = ["talosconfig", "talosconfigPath", "clusterStack"];

/**
 * Whether the program passes on the setting `<namespace>:<name>`, judging by its last update. If it passes on the whole
 * namespace, a misspelt name counts too, so that a command reports it as a preview would.
 */
export function isArgumentSetting(key: string, use: SettingsUse | undefined): boolean {
  const [namespace = "", name = ""] = key.split(":");
  if (use?.own.includes(key) === true) return false;
  if ([...accessSettings, ...argumentsOfComponent].includes(name)) return true;
  if (argumentNames[""]?.includes(name) === true) return use?.unused.includes(key) !== true;
  return use?.namespaces.includes(namespace) === true && isMisspelt(name);
}

/** Whether the name is close to that of an argument, or is a path within one, such as `after.stacks`. */
export function isMisspelt(name: string): boolean {
  return suggestArgument(name.replace(/\..*/, "")) !== undefined;
}

/** The Pulumi project that a stack belongs to. */
export interface Project {
  /** Settings without a namespace are in this one. */
  readonly name: string;
  /** Absolute path of the program's directory, against which relative paths in settings are resolved. */
  readonly directory: string;
}

const schema = z.object({ name: z.string(), main: z.string().optional() });

/**
 * Finds the nearest Pulumi.yaml in the stack file's directory or a parent, as Pulumi does
 * (docs/iac/concepts/projects). Throws STACK_FILE_UNUSABLE.
 */
export async function findProject(
  stackFile: string,
  files: Pick<Files, "readText">,
): Promise<Project> {
  const found = await nearestProjectFile(dirname(stackFile), files);
  if (found === undefined) {
    throw unusable(stackFile, "there is no Pulumi.yaml in its directory or any parent directory");
  }
  const project = schema.safeParse(readYaml(found.text));
  if (!project.success) throw unusable(found.path, "it is not a Pulumi project: it has no name");
  const { name, main } = project.data;
  const directory = programDirectory(dirname(found.path), main);
  return { name, directory };
}

/** Whether the project has installed this package. */
export async function dependsOnPackage(
  { directory }: Project,
  files: Pick<Files, "readText">,
): Promise<boolean> {
  const text = await files.readText(join(directory, "package.json")).catch(() => undefined);
  const { dependencies, devDependencies } = fieldsOf(parseJson(text ?? ""));
  return [dependencies, devDependencies].some((each) => "pulumi-talos-upgrade" in fieldsOf(each));
}

interface ProjectFile {
  readonly path: string;
  readonly text: string;
}

/** The Pulumi.yaml in this directory or the nearest one above it. */
export async function nearestProjectFile(
  directory: string,
  files: Pick<Files, "readText">,
): Promise<ProjectFile | undefined> {
  for (const name of ["Pulumi.yaml", "Pulumi.yml"]) {
    const path = join(directory, name);
    const text = await files.readText(path);
    if (text !== undefined) return { path, text };
  }
  const parent = dirname(directory);
  return parent === directory ? undefined : nearestProjectFile(parent, files);
}

/** Pulumi runs the program in the directory of `main`, or in `main` if that is a directory (project file reference). */
function programDirectory(root: string, main: string | undefined): string {
  if (main === undefined || main === "") return root;
  const path = isAbsolute(main) ? main : resolve(root, main);
  return /\.(?:[cm]?[jt]s|py)$/.test(path) ? dirname(path) : path;
}

function readYaml(text: string): unknown {
  const read = fromYaml(text, maxFileLength, (yaml) => yamlValue(yaml));
  return read.kind === "value" ? read.value : undefined;
}

function unusable(path: string, problem: string): UpgradeError {
  return new UpgradeError("STACK_FILE_UNUSABLE", { values: { path, problem } });
}

/** Arguments of the resource by their names. */
export type Arguments = Readonly<Record<string, unknown>>;

/** The arguments that a stack sets, and an error for each setting that cannot be read without Pulumi. */
export interface StackArguments {
  readonly given: Arguments;
  readonly validationErrors: readonly ValidationError[];
}

/** Arguments whose value is a path. */
const paths = ["talosconfigPath", "kubeconfigPath", "profile", "supportMatrix"];

/** What to pass instead of an argument that only Pulumi can read. */
const substitutes: Readonly<Record<string, string>> = {
  talosconfig: "--talosconfig <file>",
  talosconfigPath: "--talosconfig <file>",
  clusterStack: "--talosconfig <file>",
  kubeconfig: "--kubeconfig <file>",
  kubeconfigPath: "--kubeconfig <file>",
  context: "--context <name>",
  talosVersion: "--talos <version>",
  kubernetesVersion: "--kubernetes <version>",
  upgradeType: "--upgrade-type <type>",
  nodes: "--nodes <names>",
  allow: "--allow <hazard>",
  schematic: "--schematic-id <id>",
  schematicId: "--schematic-id <id>",
  installerImage: "--installer-image <image>",
  factory: "--factory <host>",
  profile: "--profile <file>",
  supportMatrix: "--matrix <file>",
};

/**
 * Converts a stack's settings to arguments. Secrets and stack references yield validation errors that name the flag
 * to pass instead. Settings that a flag overrides (`isReplaced`) are skipped.
 */
export function stackArguments(
  settings: ReadonlyMap<string, StackSetting>,
  programDirectory: string,
  isReplaced: (name: string) => boolean,
): StackArguments {
  const relevant = [...settings].filter(([name]) => !isReplaced(name));
  const given = relevant.flatMap(([name, setting]) => {
    if (setting.kind === "secure" || argumentsOfComponent.includes(name)) return [];
    return [[name, valueOf(name, setting.value, programDirectory)] as const];
  });
  return {
    given: Object.fromEntries(given),
    validationErrors: relevant.flatMap(([name, setting]) => unreadable(name, setting)),
  };
}

function unreadable(name: string, { kind }: StackSetting): ValidationError[] {
  const instead = Object.hasOwn(substitutes, name) ? substitutes[name] : undefined;
  const pass = instead === undefined ? "pass a copy of the file without it" : `pass ${instead}`;
  if (name === "clusterStack") {
    return [
      { property: name, reason: `names a stack, whose outputs only Pulumi can read: ${pass}` },
    ];
  }
  if (kind === "plain") return [];
  return [{ property: name, reason: `is a secret, which only Pulumi can read: ${pass}` }];
}

function valueOf(name: string, value: unknown, programDirectory: string): unknown {
  if (typeof value !== "string") return value;
  if (paths.includes(name) && value.trim() !== "")
    return resolvePath(programDirectory, trimInvisible(value));
  return readSetting(name, value);
}

/** A setting of a stack: its value as the program gets it, or a secret that only Pulumi can read. */
export type StackSetting =
  { readonly kind: "plain"; readonly value: unknown } | { readonly kind: "secure" };

type StackSettings =
  | {
      readonly kind: "settings";
      readonly settings: ReadonlyMap<string, StackSetting>;
      /** The namespace of `settings`. */
      readonly namespace: string;
      /** The values of all namespaces, by `<namespace>:<name>`; undefined for a secret. */
      readonly all: ReadonlyMap<string, unknown>;
    }
  /** `problem` is a clause without a full stop. */
  | { readonly kind: "unusable"; readonly problem: string };

/**
 * Parses Pulumi.<stack>.yaml. Returns the settings in the namespace `named`, or else in the one that sets the
 * versions, preferably the project's. They are keyed by name. Scalars stay strings, so that 1.30 does not become 1.3. A key without a namespace belongs to
 * the project (pulumi v3.259.0 sdk/go/common/workspace/loaders.go).
 */
export function readStackSettings(text: string, project: string, named?: string): StackSettings {
  const read = fromYaml(text, maxFileLength, (yaml) => ({
    error: yamlDocument(yaml).errors[0],
    typed: configOf(yaml, "core"),
    written: configOf(yaml, "failsafe"),
  }));
  if (read.kind === "problem") return { kind: "unusable", problem: `it ${read.problem}` };
  const { error, typed, written } = read.value;
  if (error !== undefined) {
    return { kind: "unusable", problem: `it ${unreadableYaml(text, error)}` };
  }
  // Pulumi would ignore the setting in that line without a warning.
  const invisible = invisibleInYamlSyntax(text);
  if (invisible !== undefined) return { kind: "unusable", problem: invisible };
  if (typed === undefined || written === undefined) {
    return { kind: "unusable", problem: "it has no config section with settings" };
  }
  const settings = Object.entries(typed).map(([key, value]) => {
    const name = key.replace(/^.*:/, "");
    const namespace = name === key ? project : key.replace(/:.*/, "");
    return { name, namespace, setting: settingOf(value, written[key]) };
  });
  const naming = settings.filter(({ name }) => /^(?:talos|kubernetes)Version$/.test(name));
  const isProjects = naming.some(({ namespace }) => namespace === project);
  const chosen = named ?? (isProjects ? project : (naming[0]?.namespace ?? project));
  const ours = settings.filter(({ namespace }) => namespace === chosen);
  return {
    kind: "settings",
    namespace: chosen,
    settings: new Map(ours.map(({ name, setting }) => [name, setting])),
    all: new Map(
      settings.map(({ name, namespace, setting }) => [
        `${namespace}:${name}`,
        setting.kind === "plain" ? setting.value : undefined,
      ]),
    ),
  };
}

function configOf(text: string, schema: "core" | "failsafe"): Record<string, unknown> | undefined {
  const document = yamlDocument(text, { schema });
  const root: unknown = rejectCircular(document.toJS({ maxAliasCount: 100 }));
  if (!isFields(root) || !isFields(root["config"])) return undefined;
  return root["config"];
}

function settingOf(typed: unknown, written: unknown): StackSetting {
  if (containsSecret(typed)) return { kind: "secure" };
  return { kind: "plain", value: typeof written === "string" ? written : typed };
}

/** Pulumi writes a secret as an object with the one key `secure`, also within lists and objects. */
function containsSecret(value: unknown): boolean {
  if (Array.isArray(value)) return value.some(containsSecret);
  if (!isFields(value)) return false;
  const names = Object.keys(value);
  return (names.length === 1 && names[0] === "secure") || Object.values(value).some(containsSecret);
}
