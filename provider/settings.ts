import { isDeepStrictEqual } from "node:util";
import * as pulumi from "@pulumi/pulumi";
import { meantArgument } from "./inputs/schema-errors";
import { passAllOn, readProgramSources, readSetting } from "./settings/program-sources";

/** Warns of settings that are meant for a cluster and that the program never reads. */
export function warnOfIgnoredSettings(cluster: string, given: object): void {
  const ignored = ignoredSettings(given, process.cwd());
  if (ignored.length === 0) return;
  // Not in the row of the cluster: that has none where its arguments are refused, maybe for want of such a setting.
  void pulumi.log.warn(
    `The upgrade of "${cluster}" ignores settings of the stack that this program does not read: ${ignored.join(", ")}. ${passAllOn}`,
  );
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
    .flatMap(({ name }) => (meantArgument(name) === undefined ? [] : name));
  const program = missing.length === 0 ? undefined : readProgramSources(programDirectory);
  if (program === undefined || program.takesAll) return [];
  return missing.filter((name) => !program.names(name));
}

/** What an output holds cannot be compared: it may come from the setting. */
function isSame(argument: unknown, setting: unknown): boolean {
  return pulumi.Output.isInstance(argument) || isDeepStrictEqual(argument, setting);
}

/** Other namespaces belong to providers, whose settings may be called alike. */
const versions = ["talosVersion", "kubernetesVersion"];

/** A program that has one of them needs no other. */
const access = ["talosconfig", "talosconfigPath"];
