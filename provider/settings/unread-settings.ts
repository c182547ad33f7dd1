import { createRequire } from "node:module";
import { isDeepStrictEqual } from "node:util";
import { argumentTraits, safetyArguments } from "../inputs/argument-traits";
import type * as schema from "../inputs/arguments-schema";
import type { Fields } from "../model/fields";
import { isOlder, parseVersion } from "../model/version";
import { readSetting } from "./read-setting";
import type { SettingsUse } from "./settings-use";

interface StackProgram extends Pick<SettingsUse, "namespaces" | "own"> {
  readonly project: string;
  /** The arguments of each of its clusters. */
  readonly clusters: readonly Fields[];
}

/** The keys of settings that would be valid arguments, but have reached no cluster. */
export interface UnreadSettings {
  /** Safety settings, which refuse an upgrade. */
  readonly refused: readonly string[];
  /** The others, and those that the program may use for something else. They get a warning. */
  readonly ignored: readonly string[];
}

interface Setting {
  readonly key: string;
  readonly namespace: string;
  readonly name: string;
  /** Undefined for a secret that cannot be read. */
  readonly value: unknown;
  readonly isProject: boolean;
  /** Whether its namespace sets a Talos or Kubernetes version. */
  readonly hasVersions: boolean;
}

const versions = ["talosVersion", "kubernetesVersion"];

/** Credentials are alternatives, so one that is not read is no problem. */
const credentials = /^(?:talosconfig|kubeconfig)/;

/** A program that also creates machines or workloads may well have settings of its own with these names. */
const commonNames = ["nodes", "nodeSelector"];

/** Values that restrict nothing. A number is a count of somebody else's nodes, not a name. */
const unrestrictive = /^(?:\[\]|\{\}|null|"?(?:false|both|warn|off|\d*)"?)$/;

/** Compares the stack's settings, keyed by `<namespace>:<name>`, with the arguments that the clusters have received. */
export function findUnreadSettings(
  written: ReadonlyMap<string, unknown>,
  program: StackProgram,
): UnreadSettings {
  const settings = parseSettings(written, program.project);
  const unread = settings
    .filter((setting) => mayBeForCluster(setting, program))
    .filter((setting) => !program.clusters.some((given) => hasArrived(setting, given, settings)))
    .filter(({ name, value }) => value === undefined || isValidArgument(name, value));
  const keysOf = (isRefused: boolean): readonly string[] =>
    unread.filter((each) => refusesUpgrade(each, program) === isRefused).map(({ key }) => key);
  return { refused: keysOf(true), ignored: keysOf(false) };
}

function parseSettings(written: ReadonlyMap<string, unknown>, project: string): readonly Setting[] {
  return [...written].map(([key, text]) => {
    const [namespace = "", name = ""] = key.split(":");
    const value = typeof text === "string" ? readSetting(name, text) : text;
    const hasVersions = versions.some((each) => written.has(`${namespace}:${each}`));
    return { key, namespace, name, value, hasVersions, isProject: namespace === project };
  });
}

function mayBeForCluster(setting: Setting, { project, namespaces, own }: StackProgram): boolean {
  const { key, namespace, name, value, isProject, hasVersions } = setting;
  if (!Object.hasOwn(argumentTraits, name) || credentials.test(name)) return false;
  if (namespaces.includes(namespace) || own.includes(key)) return false;
  // A program with a namespace for each cluster may create the others later.
  if (hasVersions && !isProject && namespaces.some((each) => each !== project)) return false;
  // Other namespaces belong to providers, whose settings may have the same names.
  if (!safetyArguments.includes(name)) return isProject || hasVersions;
  return !unrestrictive.test(JSON.stringify(value));
}

/** An argument that equals no setting of its name may have been computed from any of them. */
function hasArrived({ name, value }: Setting, given: Fields, all: readonly Setting[]): boolean {
  const argument = given[name];
  if (argument === undefined) return false;
  if (isDeepStrictEqual(argument, value)) return true;
  if (versions.includes(name) && !isNewer(value, argument)) return true;
  return !all.some((other) => other.name === name && isDeepStrictEqual(argument, other.value));
}

/** An older version without the prefix is usually the one with which the program creates its machines. */
function isNewer(setting: unknown, argument: unknown): boolean {
  const [left, right] = [setting, argument].map((each) =>
    typeof each === "string" ? parseVersion(each) : undefined,
  );
  return left !== undefined && right !== undefined && isOlder(right, left);
}

function refusesUpgrade(
  { name, isProject, hasVersions }: Setting,
  { namespaces }: StackProgram,
): boolean {
  if (!safetyArguments.includes(name)) return false;
  // A program that reads its settings one by one may leave some out on purpose.
  if (namespaces.length === 0 && (isProject || hasVersions)) return false;
  return !commonNames.includes(name) || (hasVersions && !isProject);
}

/** The warning for `refused` settings, whether or not an upgrade is pending. */
export function describeUnreadSettings(keys: readonly string[]): string {
  return `The program does not read ${keys.join(", ")}. Upgrades are refused until you correct the prefix or remove the setting.`;
}

/** The warning for `ignored` settings. */
export function describeIgnoredSettings(
  keys: readonly string[],
  { namespaces: [namespace] }: Pick<SettingsUse, "namespaces">,
): string {
  const advice =
    namespace === undefined
      ? "To pass on all settings, give the resource stackSettings() from pulumi-talos-upgrade as its arguments, or settingsNamespace in other languages."
      : `It takes the settings with the prefix "${namespace}:". Correct the prefix in Pulumi.<stack>.yaml or Pulumi.yaml. In TypeScript, list a setting of your own: stackSettings({ own: ["${keys[0] ?? ""}"] }).`;
  return `The upgrade ignores ${keys.join(", ")}. ${advice}`;
}

/** The warning for a sentence of `StackFiles.misplaced`. */
export function describeMisplaced(problem: string): string {
  return `${problem} Upgrades are refused until it is set once, under config:.`;
}

/** Loads the schema lazily: it needs zod and yaml, and most programs pass on every setting. */
function isValidArgument(name: string, value: unknown): boolean {
  const loaded = createRequire(__filename)("../inputs/arguments-schema") as typeof schema;
  const { error } = loaded.argumentsSchema.safeParse(loaded.coerceArguments({ [name]: value }));
  return error?.issues.every(({ path }) => path[0] !== name) ?? true;
}
