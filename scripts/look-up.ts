import { accessSync, constants, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { execa } from "execa";
import { type HostEnvironment, toolFolder } from "./environment";
import {
  found,
  type Installation,
  missing,
  type Outcome,
  type PathVariable,
  type Tool,
  type Way,
} from "./tool";

/** A path in the environment. A wrong path is an error, because it was set on purpose. */
export const environmentWay: Way = { name: "environment", look: lookInEnvironment };

async function lookInEnvironment(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const { environment } = host;
  const variable = tool.variables.find(({ name }) => environment[name]);
  if (!variable) return missing(`${tool.variables.map(({ name }) => name).join(", ")} not set`);
  return lookAtVariable(variable, tool, environment);
}

async function lookAtVariable(
  variable: PathVariable,
  tool: Tool,
  environment: NodeJS.ProcessEnv,
): Promise<Outcome> {
  const binary = resolve(environment[variable.name] ?? "");
  const examined = await examine(binary, tool, environment);
  if (examined.kind === "fits") return found(examined.installation);
  // A variable for all versions may name another version, which is no error.
  if (examined.kind === "unfit" && !variable.isExact) {
    return missing(`${variable.name}: ${examined.reason}`);
  }
  throw new Error(
    `${variable.name} is wrong: ${examined.reason}. ` +
      `Set it to the path of ${tool.name} ${tool.wanted}, or unset it.`,
  );
}

/** The first suitable program on PATH. */
export const pathWay: Way = { name: "PATH", look: lookOnPath };

async function lookOnPath(tool: Tool, { environment }: HostEnvironment): Promise<Outcome> {
  const binaries = findProgram(tool.name, environment);
  if (binaries.length === 0) return missing(`no ${tool.name} on PATH`);
  const examined = await Promise.all(binaries.map((binary) => examine(binary, tool, environment)));
  const fitting = examined.find((each) => each.kind === "fits");
  return fitting ? found(fitting.installation) : missing(reasonsOf(examined));
}

function reasonsOf(examined: readonly Examined[]): string {
  return examined.flatMap((each) => (each.kind === "fits" ? [] : [each.reason])).join("; ");
}

/** Earlier downloads and builds in the cache folder. */
export const cacheWay: Way = { name: "cache", look: lookInCache };

async function lookInCache(
  tool: Tool,
  { cache, platform, environment }: HostEnvironment,
): Promise<Outcome> {
  const directory = toolFolder(cache, tool, platform);
  const binary = join(directory, tool.name);
  if (!existsSync(binary)) return missing(`nothing in ${directory}`);
  if (isInstalled(directory, tool)) return found({ binary, directory, version: tool.version });
  const examined = await examine(binary, tool, environment);
  return examined.kind === "fits" ? found(examined.installation) : missing(examined.reason);
}

/** A suitable program, or why it is not suitable. */
type Examined =
  | { readonly kind: "fits"; readonly installation: Installation }
  | { readonly kind: "unfit"; readonly version: string; readonly reason: string }
  | { readonly kind: "broken"; readonly reason: string };

/** Asks a program for its version and looks for its companions. */
export async function examine(
  binary: string,
  tool: Tool,
  environment: NodeJS.ProcessEnv,
): Promise<Examined> {
  if (!isProgram(binary)) return { kind: "broken", reason: `${binary} is not a program` };
  const answer = await readVersion(binary, tool);
  if ("complaint" in answer) {
    return { kind: "broken", reason: `${binary} cannot be used: ${answer.complaint}` };
  }
  const { version } = answer;
  if (!tool.fits(version)) {
    const reason = `${binary} is ${version}, wanted is ${tool.wanted}`;
    return { kind: "unfit", version, reason };
  }
  const directory = dirname(binary);
  const missing = missingCompanions(directory, tool, environment);
  if (missing.length > 0) {
    const reason = `${binary} has no ${missing.join(" and no ")} beside it or on PATH`;
    return { kind: "broken", reason };
  }
  return { kind: "fits", installation: { binary, directory, version } };
}

function missingCompanions(
  directory: string,
  tool: Tool,
  environment: NodeJS.ProcessEnv,
): readonly string[] {
  return tool.companions.filter(
    (name) => !isProgram(join(directory, name)) && findProgram(name, environment).length === 0,
  );
}

/** The version that a program reports, or why there is none. */
type VersionAnswer = { readonly version: string } | { readonly complaint: string };

/** Runs a program for its version, with a temporary home so that nothing is left behind. */
async function readVersion(binary: string, tool: Tool): Promise<VersionAnswer> {
  const home = await mkdtemp(join(tmpdir(), "version-"));
  try {
    const { arguments: question, pattern } = tool.versionQuestion;
    const answer = await execa(binary, question, {
      reject: false,
      timeout: 30_000,
      env: { PULUMI_HOME: home, PULUMI_SKIP_UPDATE_CHECK: "true" },
    });
    if (answer.failed)
      return { complaint: firstLine(answer.stderr) || firstLine(answer.shortMessage ?? "") };
    const version = pattern.exec(answer.stdout)?.[1];
    return version === undefined ? { complaint: "it tells no version" } : { version };
  } finally {
    await rm(home, { recursive: true, force: true });
  }
}

function firstLine(text: string): string {
  return text.trim().split("\n")[0] ?? "";
}

/** All executable files with this name on PATH, in order. */
export function findProgram(name: string, environment: NodeJS.ProcessEnv): string[] {
  const folders = (environment.PATH ?? "").split(delimiter).filter(Boolean);
  return folders.map((folder) => join(folder, name)).filter(isProgram);
}

/** Whether a path is an executable file. */
function isProgram(path: string): boolean {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

const markName = "installed.json";

/** Records the sizes of the checked programs, so that later look-ups need not run them. */
export function markInstalled(directory: string, tool: Tool): void {
  writeFileSync(join(directory, markName), `${JSON.stringify(programSizes(directory, tool))}\n`);
}

/** Whether the programs in a folder are still those that were checked. */
function isInstalled(directory: string, tool: Tool): boolean {
  try {
    const mark = readFileSync(join(directory, markName), "utf8");
    return mark.trim() === JSON.stringify(programSizes(directory, tool));
  } catch {
    return false;
  }
}

function programSizes(directory: string, tool: Tool): Record<string, number> {
  const programs = [tool.name, ...tool.companions];
  return Object.fromEntries(programs.map((name) => [name, statSync(join(directory, name)).size]));
}
