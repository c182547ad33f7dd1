import { accessSync, constants, existsSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join, resolve } from "node:path";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { execa } from "execa";
import { type HostEnvironment, toolDirectory } from "./environment";
import {
  found,
  type Installation,
  missing,
  type Outcome,
  type PathVariable,
  type Tool,
  type ToolSource,
} from "./tool";

/** A path from an environment variable. An invalid path is an error, because it was set on purpose. */
export const environmentSource: ToolSource = { name: "environment", resolve: findInEnvironment };

async function findInEnvironment(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const { environment } = host;
  const variable = tool.variables.find(({ name }) => environment[name]);
  if (!variable) return missing(`${tool.variables.map(({ name }) => name).join(", ")} not set`);
  return findByVariable(variable, tool, environment);
}

async function findByVariable(
  variable: PathVariable,
  tool: Tool,
  environment: NodeJS.ProcessEnv,
): Promise<Outcome> {
  const binary = resolve(environment[variable.name] ?? "");
  const examined = await examine(binary, tool, environment);
  if (examined.kind === "fits") return found(examined.installation);
  // A variable that applies to all versions may point to another version, which is not an error.
  if (examined.kind === "unfit" && !variable.isExact) {
    return missing(`${variable.name}: ${examined.reason}`);
  }
  throw new Error(
    `${variable.name} is wrong: ${examined.reason}. ` +
      `Set it to the path of ${tool.name} ${tool.wanted}, or unset it.`,
  );
}

/** The first suitable binary on PATH. */
export const pathSource: ToolSource = { name: "PATH", resolve: findOnPath };

async function findOnPath(tool: Tool, { environment }: HostEnvironment): Promise<Outcome> {
  const binaries = findExecutables(tool.name, environment);
  if (binaries.length === 0) return missing(`no ${tool.name} on PATH`);
  const examined = await Promise.all(binaries.map((binary) => examine(binary, tool, environment)));
  const fitting = examined.find((each) => each.kind === "fits");
  return fitting ? found(fitting.installation) : missing(reasonsOf(examined));
}

function reasonsOf(examined: readonly Examined[]): string {
  return examined.flatMap((each) => (each.kind === "fits" ? [] : [each.reason])).join("; ");
}

/** Earlier downloads and builds in the cache. */
export const cacheSource: ToolSource = { name: "cache", resolve: findInCache };

async function findInCache(
  tool: Tool,
  { cache, platform, environment }: HostEnvironment,
): Promise<Outcome> {
  const directory = toolDirectory(cache, tool, platform);
  const binary = join(directory, tool.name);
  if (!existsSync(binary)) return missing(`nothing in ${directory}`);
  if (isInstalled(directory, tool)) return found({ binary, directory, version: tool.version });
  const examined = await examine(binary, tool, environment);
  return examined.kind === "fits" ? found(examined.installation) : missing(examined.reason);
}

/** A suitable binary, or why it is unsuitable. */
type Examined =
  | { readonly kind: "fits"; readonly installation: Installation }
  | { readonly kind: "unfit"; readonly version: string; readonly reason: string }
  | { readonly kind: "broken"; readonly reason: string };

/** Checks a binary's version and that its companions exist. */
export async function examine(
  binary: string,
  tool: Tool,
  environment: NodeJS.ProcessEnv,
): Promise<Examined> {
  if (!isExecutable(binary)) return { kind: "broken", reason: `${binary} is not executable` };
  const result = await readVersion(binary, tool);
  if ("problem" in result) {
    return { kind: "broken", reason: `${binary} cannot be used: ${result.problem}` };
  }
  const { version } = result;
  if (!tool.accepts(version)) {
    const reason = `${binary} is version ${version}, expected ${tool.wanted}`;
    return { kind: "unfit", version, reason };
  }
  const directory = dirname(binary);
  const missing = missingCompanions(directory, tool, environment);
  if (missing.length > 0) {
    const reason = `${binary} requires ${missing.join(" and ")} in the same directory or on PATH`;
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
    (name) =>
      !isExecutable(join(directory, name)) && findExecutables(name, environment).length === 0,
  );
}

/** The version that a binary reports, or why it could not be read. */
type VersionResult = { readonly version: string } | { readonly problem: string };

/** Uses a temporary home directory, so that nothing is left behind. */
async function readVersion(binary: string, tool: Tool): Promise<VersionResult> {
  if (tool.versionCommand === undefined) return { version: tool.version };
  const home = await mkdtemp(join(tmpdir(), "version-"));
  try {
    const { arguments: args, pattern } = tool.versionCommand;
    const result = await execa(binary, args, {
      reject: false,
      timeout: 30_000,
      env: { PULUMI_HOME: home, PULUMI_SKIP_UPDATE_CHECK: "true" },
    });
    if (result.failed)
      return { problem: firstLine(result.stderr) || firstLine(result.shortMessage ?? "") };
    const version = pattern.exec(result.stdout)?.[1];
    return version === undefined ? { problem: "it printed no version" } : { version };
  } finally {
    await rm(home, { recursive: true, force: true });
  }
}

function firstLine(text: string): string {
  return text.trim().split("\n")[0] ?? "";
}

/** All executable files with this name on PATH, in order. */
export function findExecutables(name: string, environment: NodeJS.ProcessEnv): string[] {
  const directories = (environment.PATH ?? "").split(delimiter).filter(Boolean);
  return directories.map((directory) => join(directory, name)).filter(isExecutable);
}

function isExecutable(path: string): boolean {
  if (!statSync(path, { throwIfNoEntry: false })?.isFile()) return false;
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

const recordFileName = "installed.json";

/** Records the sizes of the verified binaries, so that later lookups need not run them. */
export function markInstalled(directory: string, tool: Tool): void {
  writeFileSync(
    join(directory, recordFileName),
    `${JSON.stringify(binarySizes(directory, tool))}\n`,
  );
}

/** Whether the binaries in a directory still have the recorded sizes. */
function isInstalled(directory: string, tool: Tool): boolean {
  try {
    const record = readFileSync(join(directory, recordFileName), "utf8");
    return record.trim() === JSON.stringify(binarySizes(directory, tool));
  } catch {
    return false;
  }
}

function binarySizes(directory: string, tool: Tool): Record<string, number> {
  const binaries = [tool.name, ...tool.companions];
  return Object.fromEntries(binaries.map((name) => [name, statSync(join(directory, name)).size]));
}
