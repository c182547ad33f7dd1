import type { Flag, ParsedArguments } from "../command-line/command";
import { hazards } from "../../provider/model/request";
import type { Arguments } from "./stack-file";
import { resolvePath } from "../../provider/model/home-directory";

/** A flag that sets an argument of the resource. */
interface ArgumentFlag extends Flag {
  /** Name of the argument. */
  readonly argument: string;
  readonly isPath?: true;
  /** Other stack settings that it overrides. */
  readonly replaces?: readonly string[];
}

/** Keyed by flag name, without dashes. */
export const argumentFlags: Readonly<Record<string, ArgumentFlag>> = {
  talosconfig: {
    kind: "text",
    value: "file",
    description:
      "path of the talosconfig; default: the stack's, or without a stack that of talosctl",
    argument: "talosconfigPath",
    isPath: true,
    replaces: ["talosconfig", "clusterStack", "clusterStackOutputs"],
  },
  context: {
    kind: "text",
    description: "context of the talosconfig; default: its current one",
    argument: "context",
  },
  kubeconfig: {
    kind: "text",
    value: "file",
    description: "path of a kubeconfig; default: the one from Talos",
    argument: "kubeconfigPath",
    isPath: true,
    replaces: ["kubeconfig"],
  },
  talos: {
    kind: "text",
    value: "version",
    description: "requested Talos version",
    argument: "talosVersion",
  },
  kubernetes: {
    kind: "text",
    value: "version",
    description: "requested Kubernetes version",
    argument: "kubernetesVersion",
  },
  "upgrade-type": {
    kind: "text",
    value: "type",
    description: "what to upgrade: k8s, os or both; default both",
    choices: ["k8s", "os", "both"],
    argument: "upgradeType",
  },
  nodes: {
    kind: "list",
    description: "upgrade Talos only on these nodes (names or addresses), repeatable",
    argument: "nodes",
    replaces: ["nodeSelector"],
  },
  allow: {
    kind: "list",
    value: "hazard",
    description: `accept a hazard, repeatable: ${hazards.join(", ")}; or an entry that a refusal prints, such as force-drain:<namespace>/<pdb>, downgrade-from:<version>, repair-from:<version>, retry-fallback:<node> or overrule:<name>@<version>`,
    choices: hazards,
    argument: "allow",
  },
  "schematic-id": {
    kind: "text",
    value: "id",
    description: "Image Factory schematic for every node",
    argument: "schematicId",
    replaces: ["schematic", "installerImage"],
  },
  "installer-image": {
    kind: "text",
    value: "image",
    description: "installer image for every node, without tag",
    argument: "installerImage",
    replaces: ["schematic", "schematicId", "factory"],
  },
  factory: {
    kind: "text",
    value: "host",
    description: "host of the image factory",
    argument: "factory",
  },
  profile: {
    kind: "text",
    value: "file",
    description: "cluster profile to update after an upgrade",
    argument: "profile",
    isPath: true,
  },
  matrix: {
    kind: "text",
    value: "file",
    description: "file with additional support matrix entries",
    argument: "supportMatrix",
    isPath: true,
  },
};

/** Converts flags to resource arguments. Relative paths are resolved against `directory`. */
export function flagArguments({ texts, lists }: ParsedArguments, directory: string): Arguments {
  const given = Object.entries(argumentFlags).flatMap(([name, { argument, isPath }]) => {
    const value = texts.get(name) ?? lists.get(name);
    if (value === undefined) return [];
    return [
      [argument, isPath && typeof value === "string" ? resolvePath(directory, value) : value],
    ];
  });
  return Object.fromEntries(given) as Arguments;
}

/** The arguments that the given flags set or override. */
export function replacedArguments({ texts, lists }: ParsedArguments): ReadonlySet<string> {
  const given = Object.entries(argumentFlags).filter(
    ([name]) => texts.has(name) || lists.has(name),
  );
  return new Set(given.flatMap(([, { argument, replaces }]) => [argument, ...(replaces ?? [])]));
}

/** `--talos` for `talosVersion`; undefined for an argument without a flag. */
export function flagOf(argument: string): string | undefined {
  const found = Object.entries(argumentFlags).find(([, flag]) => flag.argument === argument);
  return found === undefined ? undefined : `--${found[0]}`;
}
