import { join } from "node:path";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { ValidationError } from "../../provider/inputs/validation-error";
import { parseRequest } from "../../provider/inputs/parse-request";
import { completedByProfile } from "../../provider/lifecycle/connect/profile-file";
import type { Request } from "../../provider/model/request";
import { passAllOn, readProgramSources } from "../../provider/settings/program-sources";
import type { Given } from "../command-line/command";
import { findStack, type StackSearch, type StackSource } from "./find-stack";
import { flagArguments, flagOf, replacedArguments } from "./flag-arguments";
import {
  accessSettings,
  type Arguments,
  findProject,
  nearestProjectFile,
  readStackSettings,
  stackArguments,
  type StackArguments,
  useOf,
} from "./stack-file";

export type ReadRequest =
  | {
      readonly kind: "request";
      readonly request: Request;
      /** The arguments from which it was made. */
      readonly given: Arguments;
    }
  | { readonly kind: "invalid"; readonly validationErrors: readonly ValidationError[] };

interface Place extends StackSearch {
  /** The settings of the stack that count; others are ignored. All by default. */
  readonly settings?: readonly string[];
}

/** A stack's configuration file, as far as it was read. */
interface Stack extends StackArguments {
  /** The file as it is named to its reader. */
  readonly name: string;
  readonly programDirectory: string;
}

/**
 * The request that the flags and the stack's file come to; a flag stands above a setting. Every mistake comes back,
 * named by its flag or by its setting in the file. Throws STACK_FILE_UNUSABLE.
 */
export async function readRequest(given: Given, place: Place): Promise<ReadRequest> {
  return readRequestFrom(await findStack(given, place), given, place);
}

/** `readRequest` for a stack that was already looked up; undefined stands for none. */
export async function readRequestFrom(
  source: StackSource | undefined,
  given: Given,
  place: Place,
): Promise<ReadRequest> {
  const stack = source && (await readStack(source, given, place));
  const flags = flagArguments(given, place.directory);
  const isDefaultAllowed =
    stack === undefined || (source?.isSelected === true && !namesCluster(stack));
  const hasAccess = (place.defaults?.["talosconfig"] ?? flags["talosconfigPath"]) !== undefined;
  const usual = isDefaultAllowed && !hasAccess ? await usualTalosconfig(place) : {};
  const raw = await completedByProfile(
    { ...place.defaults, ...usual, ...stack?.given, ...flags },
    place.files,
  );
  const unreadable = stack?.validationErrors ?? [];
  // Nothing is said of the backup folder's fitness: this command takes no backup.
  const parsed = parseRequest(raw, {
    environment: {},
    programDirectory: stack?.programDirectory ?? place.directory,
    temporaryDirectories: [],
  });
  const wrong = parsed.kind === "invalid" ? parsed.validationErrors : [];
  const validationErrors = [
    ...unreadable.map((invalid) => inFile(invalid, stack)),
    ...wrong
      .filter(({ property }) => !isToldOf(property, unreadable))
      .map((invalid) => named(invalid, { raw, flags, stack })),
  ];
  if (parsed.kind !== "request" || validationErrors.length > 0)
    return { kind: "invalid", validationErrors };
  await noteDefaultTalosconfig(usual, place);
  return { ...parsed, given: raw };
}

/** False for a program that gets its talosconfig from somewhere other than the stack's settings. */
function namesCluster({ given, validationErrors }: Stack): boolean {
  const names = [...Object.keys(given), ...validationErrors.map(({ property }) => property)];
  return names.some((name) => accessSettings.includes(name));
}

/** Inside a project, users expect the cluster of their stack. */
async function noteDefaultTalosconfig({ talosconfigPath }: Arguments, place: Place): Promise<void> {
  if (typeof talosconfigPath !== "string") return;
  const project = await nearestProjectFile(place.directory, place.files).catch(() => undefined);
  if (project === undefined) return;
  place.progress?.line(
    `Using the talosconfig ${talosconfigPath}, not that of a stack. To choose the cluster, pass --stack or --talosconfig.`,
  );
}

/** The talosconfig that talosctl takes when none is named (Talos, pkg/machinery/client/config/path.go). */
async function usualTalosconfig({ variables = {}, files }: Place): Promise<Arguments> {
  const { TALOSCONFIG: named, HOME, USERPROFILE } = variables;
  // Unlike talosctl, which takes another cluster's when this file is missing.
  if (named) return { talosconfigPath: named };
  const home = HOME || USERPROFILE;
  const places = [
    ...(home ? [join(home, ".talos/config")] : []),
    "/var/run/secrets/talos.dev/config",
  ];
  for (const talosconfigPath of places) {
    const text = await files.readText(talosconfigPath).catch(() => undefined);
    if (text !== undefined) return { talosconfigPath };
  }
  return {};
}

async function readStack(
  { name, path, text }: StackSource,
  given: Given,
  { files, settings: counting, progress }: Place,
): Promise<Stack> {
  const project = await findProject(path, files);
  const read = readStackSettings(text, project.name);
  if (read.kind === "unusable") {
    const values = { path: name, problem: read.problem, cause: "content" };
    throw new UpgradeError("STACK_FILE_UNUSABLE", { values });
  }
  const replaced = replacedArguments(given);
  const program = readProgramSources(project.directory);
  const asked = [...read.settings].filter(([setting]) => counting?.includes(setting) ?? true);
  const settings = asked.filter(([setting]) => useOf(setting, program) === "argument");
  const ignored = asked.flatMap(([setting]) => (useOf(setting, program) === "none" ? setting : []));
  if (ignored.length > 0)
    progress?.line(
      `Left out, because the program of ${name} does not read it: ${ignored.join(", ")}. ${passAllOn}`,
    );
  return {
    name,
    programDirectory: project.directory,
    ...stackArguments(new Map(settings), project.directory, (argument) => replaced.has(argument)),
  };
}

/** An argument that could not be read is missing, too: that is no second mistake. */
function isToldOf(property: string, unreadable: readonly ValidationError[]): boolean {
  return unreadable.some((told) => {
    return (
      told.property === property ||
      (property === "talosconfig" && accessSettings.includes(told.property))
    );
  });
}

/** The mistake by the name of what its reader wrote: a flag, or a setting in the file. */
function named(
  invalid: ValidationError,
  { raw, flags, stack }: { raw: object; flags: object; stack: Stack | undefined },
): ValidationError {
  const argument = /^[^.[]*/.exec(invalid.property)?.[0] ?? "";
  if (!(argument in raw)) return missing(argument, invalid, stack);
  if (!(argument in flags)) return inFile(invalid, stack);
  return { ...invalid, property: flagOf(argument) ?? invalid.property };
}

function inFile({ property, reason }: ValidationError, stack: Stack | undefined): ValidationError {
  return { property: stack === undefined ? property : `${stack.name}: ${property}`, reason };
}

/** What is missing may be written as a flag or, where there is a stack's file, as a setting. */
function missing(
  argument: string,
  { reason }: ValidationError,
  stack: Stack | undefined,
): ValidationError {
  const needed = neededFlags[argument];
  if (needed === undefined) return inFile({ property: argument, reason }, stack);
  const elsewhere =
    stack === undefined ? "or --stack with a stack that has it" : `or set it in ${stack.name}`;
  return {
    property: needed.flag,
    reason: `is required${needed.when}: write ${needed.write}, ${elsewhere}`,
  };
}

const neededFlags: Readonly<Record<string, { flag: string; when: string; write: string }>> = {
  talosconfig: { flag: "--talosconfig", when: "", write: "--talosconfig <file>" },
  talosVersion: {
    flag: "--talos",
    when: " unless --upgrade-type is k8s",
    write: "--talos <version>",
  },
  kubernetesVersion: {
    flag: "--kubernetes",
    when: " unless --upgrade-type is os",
    write: "--kubernetes <version>",
  },
};
