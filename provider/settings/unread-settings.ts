import { createRequire } from "node:module";
import { isDeepStrictEqual } from "node:util";
import { argumentTraits, safetyArguments } from "../inputs/argument-traits";
import type * as schema from "../inputs/arguments-schema";
import { type ProgramSources, readSetting } from "./program-sources";

/** Values that restrict nothing. A number is a count of somebody else's nodes, not a name. */
const unrestrictive = /^(?:\[\]|\{\}|null|"?(?:false|both|warn|off|\d*)"?)$/;

interface StackProgram {
  readonly project: string;
  /** Called only if needed. Returns undefined if the program leaves the upgrade to a library. */
  readonly readSources: () => ProgramSources | undefined;
  /** The arguments of each of its clusters. */
  readonly clusters: readonly Readonly<Record<string, unknown>>[];
}

/**
 * The keys of valid safety settings that the program does not read, such as `after` under another project's prefix.
 * `settings` is keyed by `<namespace>:<name>`. An undefined value is a secret that cannot be read.
 */
export function findUnreadSafetySettings(
  settings: ReadonlyMap<string, unknown>,
  { project, readSources, clusters }: StackProgram,
): readonly string[] {
  const candidates = [...settings]
    .map(([key, written]) => {
      const [namespace = "", name = ""] = key.split(":");
      const value = typeof written === "string" ? readSetting(name, written) : written;
      const hasVersions = ["talos", "kubernetes"].some((side) =>
        settings.has(`${namespace}:${side}Version`),
      );
      return { key, namespace, name, value, hasVersions, isProject: namespace === project };
    })
    .filter(
      ({ name, value }) =>
        safetyArguments.includes(name) && !unrestrictive.test(JSON.stringify(value)),
    )
    .filter(
      ({ name, value }) =>
        !clusters.some((given) => value !== undefined && isDeepStrictEqual(given[name], value)),
    );
  if (candidates.length === 0) return [];
  const program = readSources();
  return (
    candidates
      .filter((setting) => !(program?.reads(setting) ?? (setting.isProject || setting.hasVersions)))
      // Code that we cannot see may have computed the argument from the setting.
      .filter(
        ({ name }) =>
          program?.takesAll === true || clusters.every((given) => given[name] === undefined),
      )
      .filter(({ name, value }) => value === undefined || isValidArgument(name, value))
      .map(({ key }) => key)
  );
}

/**
 * A warning about arguments that are set without the prefix that the program reads; undefined if there are none. Safety
 * settings are left to `findUnreadSafetySettings`.
 */
export function describeUnprefixed(
  keys: readonly string[],
  { project, readSources }: Omit<StackProgram, "clusters">,
): string | undefined {
  const names = Object.keys(argumentTraits).filter(
    (name) => keys.includes(`${project}:${name}`) && !safetyArguments.includes(name),
  );
  const program = names.length === 0 ? undefined : readSources();
  if (program?.namespace === undefined) return undefined;
  const unread = names.filter(
    (name) => !program.reads({ namespace: project, name, isProject: true, hasVersions: true }),
  );
  if (unread.length === 0) return undefined;
  return `The upgrade ignores settings without the prefix "${program.namespace}:": ${unread.join(", ")}. Add it in Pulumi.<stack>.yaml or Pulumi.yaml.`;
}

/** The warning for a stack that has such settings, whether or not an upgrade is pending. */
export function describeUnreadSettings(keys: readonly string[]): string {
  return `The program does not read ${keys.join(", ")}. Upgrades are refused until you correct the prefix or remove the setting.`;
}

/** The same for a sentence of `StackFiles.misplaced`. */
export function describeMisplaced(problem: string): string {
  return `${problem} Upgrades are refused until it is set once, under config:.`;
}

/** Loads the schema lazily: it needs zod and yaml, and most programs pass on every setting. */
function isValidArgument(name: string, value: unknown): boolean {
  const loaded = createRequire(__filename)("../inputs/arguments-schema") as typeof schema;
  const { error } = loaded.argumentsSchema.safeParse(loaded.coerceArguments({ [name]: value }));
  return error?.issues.every(({ path }) => path[0] !== name) ?? true;
}
