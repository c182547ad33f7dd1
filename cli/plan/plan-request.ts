import { join, relative } from "node:path";
import { rememberSecrets } from "../../provider/errors/redact";
import { UpgradeError } from "../../provider/errors/upgrade-error";
import type { Mistake } from "../../provider/inputs/mistake";
import { parseRequest } from "../../provider/inputs/parse-request";
import { completedByProfile } from "../../provider/lifecycle/connect/profile-file";
import type { Request } from "../../provider/model/request";
import type { Files } from "../../provider/ports";
import { passAllOn, readProgramSources } from "../../provider/settings/program-sources";
import type { Given } from "../command-line/command";
import type { Telling } from "../command-line/telling";
import { askPulumi } from "./ask-pulumi";
import { flagArguments, flagOf, replacedArguments } from "./flag-arguments";
import {
  type Arguments,
  findProject,
  readStackSettings,
  stackArguments,
  type StackArguments,
  useOf,
} from "./stack-file";
import { resolvePath } from "../../provider/model/home-directory";

export type ReadRequest =
  | {
      readonly kind: "request";
      readonly request: Request;
      /** The arguments from which it was made. */
      readonly given: Arguments;
    }
  | { readonly kind: "mistakes"; readonly mistakes: readonly Mistake[] };

interface Place {
  /** Relative paths of flags count from here. */
  readonly directory: string;
  readonly files: Pick<Files, "readText">;
  /** Where talosctl looks for its configuration; nowhere by default. */
  readonly variables?: Readonly<Record<string, string | undefined>>;
  /** Hears what the answer leaves out. */
  readonly telling?: Pick<Telling, "line">;
  /** Arguments that count where neither a flag nor the stack has them. */
  readonly defaults?: Arguments;
  /** The settings of the stack that count; others are ignored. All by default. */
  readonly settings?: readonly string[];
  /** Without flags for another one, the selected stack of the program in this folder counts, if there is one. */
  readonly isStackWanted?: boolean;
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
  const source = await findStack(given, place);
  const stack = source && (await readStack(source, given, place));
  const flags = flagArguments(given, place.directory);
  const needsAccess = stack === undefined && place.defaults?.["talosconfig"] === undefined;
  const usual = needsAccess ? await usualTalosconfig(place) : {};
  const raw = await completedByProfile(
    { ...place.defaults, ...usual, ...stack?.given, ...flags },
    place.files,
  );
  const unreadable = stack?.mistakes ?? [];
  // Nothing is said of the backup folder's fitness: this command takes no backup.
  const parsed = parseRequest(raw, {
    environment: {},
    programDirectory: stack?.programDirectory ?? place.directory,
    temporaryDirectories: [],
  });
  const wrong = parsed.kind === "mistakes" ? parsed.mistakes : [];
  const mistakes = [
    ...unreadable.map((mistake) => inFile(mistake, stack)),
    ...wrong
      .filter(({ property }) => !isToldOf(property, unreadable))
      .map((mistake) => named(mistake, { raw, flags, stack })),
  ];
  if (parsed.kind === "request" && mistakes.length === 0) return { ...parsed, given: raw };
  return { kind: "mistakes", mistakes };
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

/** Settings of a stack as text of a Pulumi.<stack>.yaml. */
interface StackSource {
  /** As its reader calls it. */
  readonly name: string;
  /** The project is looked for from here on upwards. */
  readonly path: string;
  readonly text: string;
}

async function findStack({ texts, lists }: Given, place: Place): Promise<StackSource | undefined> {
  const { directory, files, telling } = place;
  const file = texts.get("stack-file");
  const stack = texts.get("stack");
  if (file !== undefined && stack !== undefined)
    throw unusable(file, "--stack names another source of settings: write one of both");
  if (file !== undefined) return readStackFile(file, place);
  const path = join(directory, "Pulumi.yaml");
  if (stack !== undefined) return { name: stack, path, text: await askPulumi(stack, place) };
  const isElsewhere = texts.has("talosconfig") || texts.has("talos") || lists.size > 0;
  if (place.isStackWanted !== true || isElsewhere) return undefined;
  const hasProject = await findProject(path, files).then(
    () => true,
    () => false,
  );
  if (!hasProject) return undefined;
  try {
    return { name: "the stack", path, text: await askPulumi(undefined, place) };
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    telling?.line(`Without the stack of this folder: ${String(error.values["problem"])}`);
    return undefined;
  }
}

async function readStackFile(file: string, { directory, files }: Place): Promise<StackSource> {
  const path = resolvePath(directory, file);
  const name = relative(directory, path);
  const text = await files.readText(path).catch((error: unknown) => {
    throw unusable(name, error instanceof Error ? error.message : String(error), error);
  });
  if (text === undefined) throw unusable(name, "there is no such file");
  rememberSecrets(text);
  return { name, path, text };
}

async function readStack(
  { name, path, text }: StackSource,
  given: Given,
  { files, settings: counting, telling }: Place,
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
    telling?.line(
      `Left out, because the program of ${name} does not read it: ${ignored.join(", ")}. ${passAllOn}`,
    );
  return {
    name,
    programDirectory: project.directory,
    ...stackArguments(new Map(settings), project.directory, (argument) => replaced.has(argument)),
  };
}

/** An argument that could not be read is missing, too: that is no second mistake. */
function isToldOf(property: string, unreadable: readonly Mistake[]): boolean {
  return unreadable.some((told) => {
    const access = ["talosconfig", "talosconfigPath", "clusterStack"];
    return (
      told.property === property || (property === "talosconfig" && access.includes(told.property))
    );
  });
}

/** The mistake by the name of what its reader wrote: a flag, or a setting in the file. */
function named(
  mistake: Mistake,
  { raw, flags, stack }: { raw: object; flags: object; stack: Stack | undefined },
): Mistake {
  const argument = /^[^.[]*/.exec(mistake.property)?.[0] ?? "";
  if (!(argument in raw)) return missing(argument, mistake, stack);
  if (!(argument in flags)) return inFile(mistake, stack);
  return { ...mistake, property: flagOf(argument) ?? mistake.property };
}

function inFile({ property, reason }: Mistake, stack: Stack | undefined): Mistake {
  return { property: stack === undefined ? property : `${stack.name}: ${property}`, reason };
}

/** What is missing may be written as a flag or, where there is a stack's file, as a setting. */
function missing(argument: string, { reason }: Mistake, stack: Stack | undefined): Mistake {
  const needed = neededFlags[argument];
  if (needed === undefined) return inFile({ property: argument, reason }, stack);
  const elsewhere =
    stack === undefined ? "or --stack-file with a stack that has it" : `or set it in ${stack.name}`;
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
    write: "--talos 1.13.0",
  },
  kubernetesVersion: {
    flag: "--kubernetes",
    when: " unless --upgrade-type is os",
    write: "--kubernetes 1.35.1",
  },
};

function unusable(path: string, problem: string, cause?: unknown): UpgradeError {
  return new UpgradeError("STACK_FILE_UNUSABLE", { values: { path, problem }, cause });
}
