import { dirname, extname, join, relative } from "node:path";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { resolveFile } from "../../provider/lifecycle/connect/profile-file";
import { type Fields, fieldsOf } from "../../provider/model/fields";
import { fromYaml, maxFileLength, yamlValue } from "../../provider/model/parse-yaml";
import { isOlder, parseVersion } from "../../provider/model/version";
import { FileError } from "../../provider/ports/file-error";
import { systemFiles } from "../../provider/adapters/system/files";
import type { StackSource } from "../plan/find-stack";
import {
  findProject,
  nearestProjectFile,
  type Project,
  readStackSettings,
  type StackSetting,
} from "../plan/stack-file";
import {
  type StackVersions,
  type VersionSetting,
  versionSettings,
  withStackVersions,
} from "./edit-stack-file";

export interface StackTarget {
  readonly source: StackSource;
  /** True if `source` is the file itself, false if it is the output of `pulumi config`. */
  readonly isFile: boolean;
  /** The stack's `profile`, which supplies the versions that the stack leaves out. */
  readonly profile: string | undefined;
  /** The arguments for which the program does not use the settings, according to the state. */
  readonly setByProgram?: readonly string[];
  /** The working directory. */
  readonly directory: string;
}

interface StackProject extends Project, Pick<StackSource, "namespace"> {}

export interface Written {
  /** Relative to the working directory. */
  readonly file: string;
  readonly versions: StackVersions;
  /** What the file had for those settings. One that was missing or invalid is absent. */
  readonly previous: StackVersions;
  /** False if the file already had these versions. */
  readonly changed: boolean;
}

/** Sets versions in a stack's file, atomically. Throws STACK_FILE_UNUSABLE, and then the file is unchanged. */
export async function writeStackVersions(
  target: StackTarget,
  versions: StackVersions,
): Promise<Written> {
  const { source, isFile, directory, setByProgram = [] } = target;
  const project = { ...(await findProject(source.path, systemFiles)), namespace: source.namespace };
  const projectFile = await nearestProjectFile(dirname(source.path), systemFiles);
  const projectFields = fieldsIn(projectFile?.text ?? "");
  const path = isFile
    ? source.path
    : stackFilePath(source.name, projectFile?.path ?? source.path, projectFields);
  const file = relative(directory, path);
  const refuse = (problem: string): UpgradeError =>
    new UpgradeError("STACK_FILE_UNUSABLE", {
      values: { path: file, problem, cause: "write", versions: describeSettings(versions) },
    });
  try {
    const text = await systemFiles.readText(path);
    if (text === undefined) throw refuse("there is no such file");
    const edited = withStackVersions(text, project.name, versions, source.namespace);
    if (edited.kind === "refused") throw refuse(edited.problem);
    for (const name of versionSettings.filter((each) => versions[each] !== undefined)) {
      if (setByProgram.includes(name))
        throw refuse(`the program does not take ${name} from the stack's settings`);
      const origin = otherOrigin(name, { ...target, text, project, projectFields });
      if (origin !== undefined) throw refuse(`${name} ${origin}`);
    }
    const previous = previousVersions(text, project, versions);
    if (edited.text === text) return { file, versions, previous, changed: false };
    const destination = await resolveFile(path);
    // An atomic rename would replace it regardless.
    if ((destination.mode & 0o222) === 0) throw refuse("it is read-only");
    await systemFiles.writeText(destination.path, edited.text, destination.mode);
    return { file, versions, previous, changed: true };
  } catch (error) {
    throw error instanceof FileError ? refuse(error.message) : error;
  }
}

function previousVersions(
  text: string,
  project: StackProject,
  versions: StackVersions,
): StackVersions {
  const entries = versionSettings.flatMap((name) => {
    const setting = versions[name] === undefined ? undefined : settingIn(text, project, name);
    const version = setting?.kind === "plain" ? parseVersion(String(setting.value)) : undefined;
    return version === undefined ? [] : [[name, version] as const];
  });
  return Object.fromEntries(entries);
}

/** What was written, with the old values, and a warning for each version that is now lower. */
export function describeWritten({ file, versions, previous, changed }: Written): readonly string[] {
  if (!changed) return [`${file} already has ${describeSettings(versions)}.`];
  const changes = versionSettings.flatMap((name) => {
    const [from, to] = [previous[name], versions[name]];
    return to === undefined || to === from ? [] : { name, from, to };
  });
  const list = changes.map(({ name, from = "unset", to }) => `${name}: ${from} → ${to}`);
  const warnings = changes.flatMap(({ name, from, to }) =>
    from !== undefined && isOlder(to, from)
      ? `warning: this lowers ${name}. The stack requested ${from}, and the rows start from the versions that the cluster runs.`
      : [],
  );
  return [`Wrote ${list.join(" and ") || describeSettings(versions)} to ${file}.`, ...warnings];
}

/** `talosVersion: 1.14.8 and kubernetesVersion: 1.37.4`. */
function describeSettings(versions: StackVersions): string {
  return versionSettings
    .flatMap((name) => (versions[name] === undefined ? [] : `${name}: ${versions[name]}`))
    .join(" and ");
}

/** Pulumi, sdk/go/common/workspace/paths.go, ProjectStackPath. `config` is the former name of `stackConfigDir`. */
export function stackFilePath(stack: string, projectPath: string, project: Fields): string {
  const directory = [project["stackConfigDir"], project["config"]].find(
    (each) => typeof each === "string",
  );
  const name = `Pulumi.${stack.replace(/^.*\//, "")}${extname(projectPath)}`;
  return join(dirname(projectPath), directory ?? "", name);
}

interface Origins extends StackTarget {
  /** Of the stack's file. */
  readonly text: string;
  readonly project: StackProject;
  /** The contents of Pulumi.yaml. */
  readonly projectFields: Fields;
}

/** Where else the setting is defined. A value in the stack's file would silently override that definition. */
function otherOrigin(name: VersionSetting, origins: Origins): string | undefined {
  const { source, isFile, profile, text, project, projectFields } = origins;
  const inFile = settingIn(text, project, name);
  if (inFile !== undefined) return undefined;
  const namespace = project.namespace ?? project.name;
  const isSetting = (key: string): boolean =>
    namespace === project.name ? key.split(":").at(-1) === name : key === `${namespace}:${name}`;
  if (Object.keys(fieldsOf(projectFields["config"])).some(isSetting))
    return "comes from Pulumi.yaml";
  if (settingIn(source.text, project, name) !== undefined)
    return "comes from outside this file, such as an ESC environment";
  if (profile !== undefined) return `comes from the profile ${profile}`;
  return isFile && fieldsIn(text)["environment"] !== undefined
    ? "may come from an ESC environment, which only --stack can read"
    : undefined;
}

function settingIn(text: string, project: StackProject, name: string): StackSetting | undefined {
  const read = readStackSettings(text, project.name, project.namespace);
  return read.kind === "settings" ? read.settings.get(name) : undefined;
}

function fieldsIn(text: string): Fields {
  const read = fromYaml(text, maxFileLength, (yaml) => yamlValue(yaml));
  return read.kind === "value" ? fieldsOf(read.value) : {};
}

/** The source with an empty `config` if it has none yet, so that it reads as a stack without settings. */
export function withConfigSection(source: StackSource): StackSource {
  const read = fromYaml(source.text, maxFileLength, (yaml) => yamlValue(yaml));
  const isMissing = read.kind === "value" && (fieldsOf(read.value)["config"] ?? null) === null;
  return isMissing ? { ...source, text: "config: {}" } : source;
}
