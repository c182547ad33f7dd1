import { createRequire } from "node:module";
import { setImmediate } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import * as pulumi from "@pulumi/pulumi";
import type * as schemaErrors from "./inputs/schema-errors";
import { passAllSettingsAdvice, readProgramSources, readSetting } from "./settings/program-sources";
import { namespaceOf } from "./settings/settings-namespace";
import {
  describeUnprefixed,
  describeUnreadSettings,
  findUnreadSafetySettings,
} from "./settings/unread-settings";

/** Warns about stack settings that are meant for a cluster but that the program never reads. */
export function warnOfIgnoredSettings(cluster: string, given: object): void {
  if (namespaceOf(given) !== undefined) warnOfUnprefixedSettings();
  const ignored = ignoredSettings(given, process.cwd());
  if (ignored.length === 0) return;
  // Not logged to the cluster's row, which does not exist if validation fails, perhaps because of such a setting.
  void pulumi.log.warn(
    `The upgrade of "${cluster}" ignores settings of the stack that this program does not read: ${ignored.join(", ")}. ${passAllSettingsAdvice}`,
  );
}

function warnOfUnprefixedSettings(): void {
  const warning = describeUnprefixed(Object.keys(pulumi.runtime.allConfig()), {
    project: pulumi.getProject(),
    readSources: () => readProgramSources(process.cwd()),
  });
  if (warning !== undefined) void pulumi.log.warn(warning);
}

/** The arguments of the clusters that the program is creating. A setting may be meant for any of them. */
let clusters: object[] = [];

/** The keys of safety settings that no cluster receives; undefined if there are none. Warns about them. */
export async function unreadSafetySettings(given: object): Promise<readonly string[] | undefined> {
  const batch = clusters;
  batch.push(given);
  await setImmediate();
  if (clusters === batch) clusters = [];
  const keys = findUnreadSafetySettings(new Map(Object.entries(pulumi.runtime.allConfig())), {
    project: pulumi.getProject(),
    readSources: () => readProgramSources(process.cwd()),
    clusters: batch as Record<string, unknown>[],
  });
  if (keys.length === 0) return undefined;
  if (batch[0] === given) void pulumi.log.warn(describeUnreadSettings(keys));
  return keys;
}

/** Names of settings that look like arguments but are neither passed on nor read by the program. */
export function ignoredSettings(given: object, programDirectory: string): readonly string[] {
  const settings = Object.entries(pulumi.runtime.allConfig()).map(([key, text]) => {
    const [namespace = "", name = ""] = key.split(":");
    return { namespace, name, value: readSetting(name, text) };
  });
  const isOurs = (namespace: string): boolean =>
    namespace === pulumi.getProject() ||
    settings.some((each) => each.namespace === namespace && versions.includes(each.name));
  const missing = settings
    .filter(({ namespace, name }) => isOurs(namespace) && !access.includes(name))
    .filter(({ name, value }) => !isSame((given as Record<string, unknown>)[name], value))
    .flatMap(({ name }) => (resemblesArgument(name) ? name : []));
  const program = missing.length === 0 ? undefined : readProgramSources(programDirectory);
  if (program === undefined || program.takesAll) return [];
  return missing.filter((name) => !program.names(name));
}

/** Loads the schema lazily: it needs zod and yaml, and most programs pass on every setting. */
function resemblesArgument(name: string): boolean {
  const loaded = createRequire(__filename)("./inputs/schema-errors") as typeof schemaErrors;
  return loaded.suggestArgument(name) !== undefined;
}

/** An output cannot be compared, so assume that it comes from the setting. */
function isSame(argument: unknown, setting: unknown): boolean {
  return pulumi.Output.isInstance(argument) || isDeepStrictEqual(argument, setting);
}

/** Identifies our namespaces. Others belong to providers, whose settings may have the same names. */
const versions = ["talosVersion", "kubernetesVersion"];

/** These are alternatives, so one that is not read is no problem. */
const access = ["talosconfig", "talosconfigPath"];
