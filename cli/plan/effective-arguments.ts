import { rememberSecrets } from "../../provider/errors/redact";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import { type Fields, listOf, textIn } from "../../provider/model/fields";
import { rememberPulumiSecrets } from "../../provider/settings/pulumi-secrets";
import { readSettingsUse, type SettingsUse } from "../../provider/settings/settings-use";
import {
  describeIgnoredSettings,
  describeMisplaced,
  describeUnreadSettings,
  findUnreadSettings,
} from "../../provider/settings/unread-settings";
import type { ParsedArguments } from "../command-line/command";
import { resolveClusterStack } from "./cluster-stack";
import type { StackSearch, StackSource } from "./find-stack";
import { replacedArguments } from "./flag-arguments";
import {
  type CurrentSettings,
  findProgramArguments,
  isFromClusterStack,
  latestInputs,
} from "./program-arguments";
import { hasCiphertext, readClusters } from "./read-clusters";
import {
  dependsOnPackage,
  findProject,
  isArgumentSetting,
  isMisspelt,
  readStackSettings,
  stackArguments,
  type StackArguments,
  type StackSetting,
} from "./stack-file";
import { expectedUids } from "./stored-cluster";

export interface ReadOptions extends StackSearch {
  /** The arguments to read; all by default. */
  readonly settings?: readonly string[];
  /** The command gives the stack its credentials, so talosctl's default talosconfig applies if it has none. */
  readonly isSetUp?: boolean;
}

/** The arguments with which `pulumi up` would run a stack. */
export interface EffectiveArguments extends StackArguments {
  /** The name of the stack or its file, for messages. */
  readonly name: string;
  readonly programDirectory: string;
  /** The namespace from which the arguments were read. */
  readonly namespace: string;
  /** The settings of all namespaces, as `<namespace>:<name>`. */
  readonly keys: readonly string[];
  /** The arguments that the program sets, including those that the command does not read. */
  readonly setByProgram: readonly string[];
  /** The UIDs of the stack's clusters. Empty if it accepts any. */
  readonly clusterUids: readonly string[];
  /** Neither the dependencies, the settings nor the state have to do with this package. */
  readonly isUnrelated: boolean;
}

type Settings = ReadonlyMap<string, StackSetting>;

interface StackQuery {
  readonly source: StackSource;
  readonly given: ParsedArguments;
  readonly options: ReadOptions;
}

/**
 * Combines a stack's current settings with the arguments that its program set in the last update. Leaves out those that
 * flags replace. Throws STACK_FILE_UNUSABLE.
 */
export async function readEffectiveArguments(query: StackQuery): Promise<EffectiveArguments> {
  const { source, given } = query;
  const { clusters = [] } = source;
  const [cluster] = clusters.length === 1 ? clusters : [];
  const inputs = cluster === undefined ? {} : latestInputs(cluster);
  const current = await readCurrentSettings(query, readSettingsUse(inputs["__settingsUse"]));
  const { names, uncertain } = findProgramArguments(inputs, current);
  const hasVersions = ["talosVersion", "kubernetesVersion"].some((name) =>
    current.settings.has(name),
  );
  const isUnrelated = clusters.length === 0 && !current.hasPackage && !hasVersions;
  if (!isUnrelated) logUnknownArguments(uncertain, query);
  if (source.clusters === undefined && current.hasPackage)
    query.options.progress?.line(
      "--stack-file reads no state, so the stack's cluster and the arguments that its program sets are not known. To use them, pass --stack.",
    );

  const stored = await readStoredValues(names, inputs, query);
  const settings = await resolveCredentials(overlay(current.settings, stored), query);
  const replaced = replacedArguments(given);
  const { directory: programDirectory } = current;
  const read = stackArguments(settings, programDirectory, (name) => replaced.has(name));
  const allow = names.includes("allow") ? inputs["allow"] : current.settings.get("allow");
  return {
    name: source.name,
    programDirectory,
    namespace: current.namespace,
    keys: [...current.all.keys()],
    given: { ...read.given, ...findIneffectiveSettings(current, read, query) },
    validationErrors: read.validationErrors,
    setByProgram: names,
    clusterUids: expectedUids(
      clusters,
      [allow, given.lists.get("allow")],
      [read.given["talosVersion"], read.given["kubernetesVersion"]],
    ),
    isUnrelated,
  };
}

interface ProjectSettings extends CurrentSettings {
  readonly project: string;
  readonly hasPackage: boolean;
  /** Of the last update. */
  readonly use: SettingsUse | undefined;
  /** Of the program. */
  readonly directory: string;
  /** The values of all namespaces. */
  readonly all: ReadonlyMap<string, unknown>;
}

async function readCurrentSettings(
  { source, options }: StackQuery,
  use: SettingsUse | undefined,
): Promise<ProjectSettings> {
  const project = await findProject(source.path, options.files);
  const read = readStackSettings(source.text, project.name, source.namespace);
  if (read.kind === "unusable") {
    const values = { path: source.name, problem: read.problem, cause: "content" };
    throw new UpgradeError("STACK_FILE_UNUSABLE", { values });
  }
  const { namespace, all } = read;
  const written = new Map([...projectDefaults(source, namespace), ...read.settings]);
  const settings = new Map(
    [...written].filter(([name]) => isArgumentSetting(`${namespace}:${name}`, use)),
  );
  // Without an update to judge by, such a name may as well be a setting of the program itself.
  const misspelt = [...written.keys()].filter((name) => !settings.has(name) && isMisspelt(name));
  if (use === undefined && options.settings === undefined && misspelt.length > 0)
    options.progress?.line(
      `Ignoring settings that are not arguments, and may be misspelt: ${misspelt.join(", ")}.`,
    );
  const hasPackage = await dependsOnPackage(project, options.files);
  return {
    project: project.name,
    directory: project.directory,
    hasPackage,
    use,
    namespace,
    all,
    settings,
  };
}

/** The settings in Pulumi.yaml. `pulumi config` includes them, but a stack's file does not. */
function projectDefaults({ written }: StackSource, namespace: string): Settings {
  const defaults = new Map<string, StackSetting>();
  for (const [key, value] of Object.entries(written?.inherited ?? {})) {
    if (value !== undefined && key.startsWith(`${namespace}:`))
      defaults.set(key.slice(namespace.length + 1), { kind: "plain", value });
  }
  return defaults;
}

function isWanted(name: string, { settings }: ReadOptions): boolean {
  return settings?.includes(name) ?? true;
}

function logUnknownArguments(uncertain: readonly string[], { source, options }: StackQuery): void {
  const { name, clusters } = source;
  if (clusters === undefined || options.isSetUp === true) return;
  if (clusters.length !== 1) {
    const count = clusters.length === 0 ? "no cluster yet" : "several clusters";
    options.progress?.line(
      `The state of ${name} has ${count}, so arguments that its program sets are not known.`,
    );
  }
  const omitted = uncertain.filter((each) => isWanted(each, options));
  if (omitted.length > 0)
    options.progress?.line(
      `Ignoring ${omitted.join(", ")} in the state of ${name}. The next update records whether the program sets them.`,
    );
}

/** Decrypts the state only if the command needs one of its secrets. */
async function readStoredValues(
  names: readonly string[],
  encrypted: Fields,
  query: StackQuery,
): Promise<Settings> {
  const { given, options } = query;
  const replaced = replacedArguments(given);
  const needed = names
    .filter((name) => isWanted(name, options) && !replaced.has(name))
    .filter((name) => !(replaced.has("clusterStack") && isFromClusterStack(name, encrypted)));
  if (needed.length === 0) return new Map();
  const hasSecrets = needed.some((name) => hasCiphertext(encrypted[name]));
  const inputs = hasSecrets ? await decryptInputs(query) : encrypted;
  options.progress?.line(`Using the program's arguments of the last update: ${needed.join(", ")}.`);
  const values = new Map<string, StackSetting>();
  for (const name of needed) {
    const value = inputs[name];
    if (value === undefined) continue;
    rememberSecrets(typeof value === "string" ? value : JSON.stringify(value));
    values.set(name, { kind: "plain", value });
  }
  if (values.has("talosconfig"))
    values.set("__credentialSources", { kind: "plain", value: inputs["__credentialSources"] });
  return values;
}

async function decryptInputs({ source, given, options }: StackQuery): Promise<Fields> {
  const stack = given.texts.get("stack");
  const [cluster] = await readClusters({ stack, showsSecrets: true }, options);
  if (cluster === undefined || cluster.urn !== source.clusters?.[0]?.urn) {
    const values = { path: source.name, problem: "it changed while it was read", cause: "change" };
    throw new UpgradeError("STACK_FILE_UNUSABLE", { values });
  }
  const inputs = latestInputs(cluster);
  const secrets = listOf(inputs["__secrets"]).map(({ name, value }) => ({
    name: textIn(name) ?? "",
    value,
  }));
  rememberPulumiSecrets(secrets, source.written ?? { own: {}, inherited: {} });
  return inputs;
}

/** The ways to give each credential. */
const alternatives = [
  ["talosconfig", "talosconfigPath", "clientConfiguration", "endpoints"],
  ["kubeconfig", "kubeconfigPath"],
];

function overlay(settings: Settings, stored: Settings): Settings {
  const superseded = alternatives.filter((names) => names.some((name) => stored.has(name))).flat();
  const remaining = [...settings].filter(([name]) => !superseded.includes(name));
  return new Map([...remaining, ...stored]);
}

/** Selects the command's settings, and follows `clusterStack`. */
async function resolveCredentials(
  all: Settings,
  { given, options }: StackQuery,
): Promise<Settings> {
  const companions = ["clusterStackOutputs", "__credentialSources"];
  const wanted = new Map(
    [...all].filter(([name]) => isWanted(name, options) || companions.includes(name)),
  );
  if (given.texts.has("stack-file") || given.texts.has("talosconfig")) return wanted;
  return resolveClusterStack(wanted, options);
}

/** Logs the settings that would refuse an upgrade because they have no effect, and returns their hidden inputs. */
function findIneffectiveSettings(
  { project, namespace, use, all }: ProjectSettings,
  { given }: StackArguments,
  { source, options }: StackQuery,
): Fields {
  // A command that reads only some settings plans nothing.
  const checked = options.settings === undefined ? all : new Map<string, unknown>();
  const program = {
    project,
    namespaces: use?.namespaces ?? (namespace === project ? [] : [namespace]),
    own: use?.own ?? [],
    clusters: [given],
  };
  // An argument that the command cannot read, or that a flag replaces, has still reached the cluster.
  const others = [...checked].filter(
    ([key]) =>
      !(
        key.startsWith(`${namespace}:`) &&
        isArgumentSetting(key, use) &&
        given[key.slice(namespace.length + 1)] === undefined
      ),
  );
  const { refused: unread, ignored } = findUnreadSettings(new Map(others), program);
  if (ignored.length > 0) options.progress?.line(describeIgnoredSettings(ignored, program));
  const misplaced = source.written?.misplaced ?? [];
  if (unread.length > 0) options.progress?.line(describeUnreadSettings(unread));
  for (const problem of misplaced) options.progress?.line(describeMisplaced(problem));
  return {
    ...(unread.length > 0 && { __unreadSettings: unread }),
    ...(misplaced.length > 0 && { __misplacedSettings: misplaced }),
  };
}
