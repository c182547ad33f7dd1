import type { z } from "zod";
import { describeInvisible } from "../model/invisible-characters";
import { closestName, type ValidationError, nameOfKey } from "./validation-error";
import { argumentNames } from "./arguments-schema";
import { selectorForms } from "./label-selector";

/** Converts schema issues to validation errors. */
export function schemaErrors(issues: readonly z.core.$ZodIssue[]): ValidationError[] {
  return issues.flatMap((issue) =>
    issue.code === "unrecognized_keys"
      ? issue.keys.map((key) => unknownName(issue.path, key))
      : [{ property: propertyPath(issue.path), reason: issue.message }],
  );
}

function unknownName(path: readonly PropertyKey[], key: string): ValidationError {
  const group = propertyPath(path.filter((part) => typeof part !== "number"));
  const name = nameOfKey(key);
  const invisible = describeInvisible(key);
  return {
    property: propertyPath([...path, name]),
    reason: `is not an argument${invisible === undefined ? hintFor(group, name) : `: its name contains ${invisible}`}`,
  };
}

/** Arguments of the ClusterUpgrade component, which converts them to credentials. */
export const argumentsOfComponent: readonly string[] = ["clusterStack", "clusterStackOutputs"];

function hintFor(group: string, name: string): string {
  const names = argumentNames[group] ?? [];
  if (group === "" && argumentsOfComponent.includes(name))
    return " of this resource, but of ClusterUpgrade from pulumi-talos-upgrade/components";
  if (/(?:Selector|brokenPods|leave)$/.test(group)) return `: ${selectorForms}`;
  const [first = ""] = name.split(".");
  if (name !== first && names.includes(first))
    return `, because of the dot in its name: set it with \`pulumi config set --path\`, so that it becomes a part of ${first}`;
  const suggestion = suggestArgument(name, group);
  if (suggestion === name) return ` in ${group}: set it at the top level, for the whole cluster`;
  if (suggestion !== undefined) return `: did you mean "${suggestion}"?`;
  // The arguments of a backup store depend on its kind.
  if (names.length === 0) return "";
  if (group !== "") return `: the arguments here are ${names.join(", ")}`;
  return `: if it is a setting of your own program, write stackSettings({ own: ["${name}"] }); docs/arguments.md in the package lists the arguments`;
}

/** Suggests the intended argument: a name in the same group, or the full path of one in another group. */
export function suggestArgument(name: string, group = ""): string | undefined {
  const elsewhere = Object.entries(argumentNames).flatMap(([parent, names]) =>
    names.map((each) => ({
      name: each,
      path: propertyPath(parent === "" ? [each] : [parent, each]),
    })),
  );
  const words = wordsOf(`${group}.${name}`);
  const reordered = elsewhere.find(({ path }) => wordsOf(path) === words);
  const [sameName, another] = elsewhere.filter((each) => each.name === name);
  const withoutUnit = (each: string): string => each.replace(/Seconds$/, "");
  return (
    argumentNames[group]?.find((each) => withoutUnit(each) === withoutUnit(name)) ??
    reordered?.path ??
    versionArgument(`${group}${name}`) ??
    closestName(name, argumentNames[group] ?? []) ??
    (another === undefined ? sameName?.path : undefined)
  );
}

/** For the names that upgrade scripts commonly use, such as `target_k8s_version`. */
function versionArgument(name: string): string | undefined {
  const [, component] = /^target_(talos|k8s|kubernetes)_version$/.exec(name) ?? [];
  if (component === undefined) return undefined;
  return component === "talos" ? "talosVersion" : "kubernetesVersion";
}

/** `timeouts.drainSeconds` has the words of `drain.timeoutSeconds`. */
function wordsOf(path: string): string {
  const words = path.split(/\W+|(?=[A-Z])/).map((word) => word.toLowerCase().replace(/s$/, ""));
  return words
    .filter((word) => word !== "")
    .toSorted()
    .join(" ");
}

/** `workers.parallel`, `nodes[0]`. */
export function propertyPath(path: readonly PropertyKey[]): string {
  return path.reduce<string>((written, part) => {
    if (typeof part === "number") return `${written}[${String(part)}]`;
    return written === "" ? String(part) : `${written}.${String(part)}`;
  }, "");
}
