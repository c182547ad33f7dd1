import { createReadStream, createWriteStream, existsSync } from "node:fs";
import { chmod, copyFile, mkdir, readdir, readFile, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { extract, type Extract } from "tar-stream";
import { execa } from "execa";
import { coerce, gte } from "semver";
import { downloadChecked, releasesAt } from "../provider/adapters/system/download";
import { goProcessor, type HostEnvironment, toolDirectory } from "./environment";
import {
  found,
  type GoBuild,
  type Installation,
  missing,
  type Outcome,
  type Release,
  type Tool,
  type ToolSource,
} from "./tool";
import { cacheSource, examine, findExecutables, markInstalled } from "./look-up";
import { loadSetUp } from "./load-set-up";

/** Downloads the official release. Accepts it only with the published SHA-256. */
export const downloadSource: ToolSource = { name: "download", resolve: downloadRelease };

async function downloadRelease(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const { release } = tool;
  if (release === undefined) {
    return missing(`no release of ${tool.name} is published with its SHA-256`);
  }
  const { addressVariable } = release;
  const address = releasesAt(host.environment[addressVariable], release.address);
  if (address === undefined) return missing(`${addressVariable}=none disables downloads`);
  const title = `download of ${tool.name} ${tool.version} from ${new URL(address).host || address}`;
  try {
    const installation = await install(tool, host, (directory) =>
      host.progress.step(title, () => downloadInto({ tool, release, host, address, directory })),
    );
    return found(installation);
  } catch (error) {
    return missing(error instanceof Error ? error.message : String(error));
  }
}

interface Download {
  readonly tool: Tool;
  readonly release: Release;
  readonly host: HostEnvironment;
  readonly address: string;
  readonly directory: string;
}

async function downloadInto({ tool, release, host, address, directory }: Download): Promise<void> {
  const path = release.file(host.platform);
  const { checksums } = release;
  const list = typeof checksums === "string" ? checksums : checksums(host.platform);
  // After an interruption, the next attempt resumes this partial download.
  const partialDirectory = `${toolDirectory(host.cache, tool, host.platform)}.download`;
  await mkdir(partialDirectory, { recursive: true });
  const file = join(partialDirectory, basename(path));
  const published = { url: `${address}/${path}`, checksums: `${address}/${list}` };
  await downloadChecked(published, file, host);
  if (release.form === "program") return rename(file, join(directory, tool.name));
  await unpackBinaries(file, directory);
  await rm(file);
}

/** Unpacks the files of a .tar.gz into one flat directory, as executables. */
async function unpackBinaries(archive: string, directory: string): Promise<void> {
  const entries = extract();
  await Promise.all([
    pipeline(createReadStream(archive), createGunzip(), entries),
    writeEntries(entries, directory),
  ]);
}

async function writeEntries(entries: Extract, directory: string): Promise<void> {
  for await (const entry of entries) {
    // Only the base name is used, so that an archive cannot write outside the directory.
    const name = basename(entry.header.name);
    if (entry.header.type === "file" && name) {
      await pipeline(entry, createWriteStream(join(directory, name), { mode: 0o755 }));
    } else {
      entry.resume();
    }
  }
}

/** Takes the binaries from a package of conda-forge. micromamba verifies it against the channel's SHA-256. */
export const condaSource: ToolSource = { name: "conda-forge", resolve: installFromConda };

async function installFromConda(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const { condaPackage } = tool;
  if (condaPackage === undefined) return missing(`no package is known for ${tool.name}`);
  const [micromamba] = findExecutables("micromamba", host.environment);
  if (micromamba === undefined) return missing("no micromamba on PATH");
  const spec = `${condaPackage}=${tool.version}`;
  const fill = async (directory: string): Promise<void> => {
    const prefix = join(directory, "environment");
    const flags = ["--yes", "--quiet", "--no-deps", "--override-channels", "--channel=conda-forge"];
    const result = await execa(micromamba, ["create", ...flags, "--prefix", prefix, spec], {
      reject: false,
      extendEnv: false,
      env: host.environment,
    });
    if (result.failed) throw new Error(`micromamba failed: ${lastLine(result.stderr)}`);
    for (const name of [tool.name, ...tool.companions])
      await copyFile(join(prefix, "bin", name), join(directory, name));
    await rm(prefix, { recursive: true });
  };
  try {
    const title = `installation of ${spec} from conda-forge`;
    return found(
      await install(tool, host, (directory) => host.progress.step(title, () => fill(directory))),
    );
  } catch (error) {
    return missing(error instanceof Error ? error.message : String(error));
  }
}

/** Builds the Go module below `scripts/tools/`. Its go.sum pins every source. */
export const goBuildSource: ToolSource = { name: "go build", resolve: buildTool };

async function buildTool(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const [first] = tool.builds;
  if (!first)
    return missing(`there is no Go module of ${tool.name} ${tool.version} in scripts/tools/`);
  try {
    await expectGo(first, host);
    const installation = await install(tool, host, async (directory) => {
      for (const build of tool.builds) await buildBinary(build, directory, host);
    });
    return found(installation);
  } catch (error) {
    return missing(error instanceof Error ? error.message : String(error));
  }
}

// Runs in the module's directory, where Go may switch to the toolchain that go.mod requires.
async function expectGo(build: GoBuild, host: HostEnvironment): Promise<void> {
  const directory = moduleDirectory(build, host);
  const wanted = /^go (\S+)$/m.exec(await readFile(join(directory, "go.mod"), "utf8"))?.[1] ?? "";
  const result = await runGo(["version"], directory, host);
  if (result.code === "ENOENT")
    throw new Error(`go is not on PATH (Go ${wanted} or newer is required)`);
  const version = coerce(/\bgo version go(\S+)/.exec(result.stdout)?.[1]);
  const isEnough = version !== null && gte(version, coerce(wanted) ?? wanted);
  if (!result.failed && isEnough) return;
  const actual = version ? `Go ${version.version}` : lastLine(result.stderr);
  throw new Error(`scripts/tools/${build.module} requires Go ${wanted} or newer; found: ${actual}`);
}

async function buildBinary(
  build: GoBuild,
  directory: string,
  host: HostEnvironment,
): Promise<void> {
  const title = `go build of ${build.program} in scripts/tools/${build.module} (takes up to an hour)`;
  await host.progress.step(title, async () => {
    const cwd = moduleDirectory(build, host);
    const result = await runGo(buildArguments(build, directory), cwd, host);
    if (result.failed) throw new Error(`go build failed: ${lastLine(result.stderr)}`);
  });
}

// These arguments override GOFLAGS.
function buildArguments(build: GoBuild, directory: string): readonly string[] {
  return [
    "build",
    "-mod=readonly",
    "-buildvcs=false",
    "-trimpath",
    // Without inlining and debug information, compiling takes a third less CPU time. The standard library keeps inlining,
    // because it does the cryptography. Of several patterns that match a package, the last one applies.
    "-gcflags=all=-l -dwarf=false",
    "-gcflags=std=-dwarf=false",
    "-tags",
    build.tags,
    "-ldflags",
    build.linkerFlags,
    "-o",
    join(directory, build.program),
    build.package,
  ];
}

async function runGo(
  argumentList: readonly string[],
  directory: string,
  { environment, platform }: HostEnvironment,
) {
  return execa("go", argumentList, {
    cwd: directory,
    reject: false,
    extendEnv: false,
    env: {
      ...environment,
      GOWORK: "off",
      CGO_ENABLED: "0",
      GOOS: platform.system,
      GOARCH: goProcessor(platform),
    },
  });
}

function moduleDirectory(build: GoBuild, host: HostEnvironment): string {
  return join(host.projectRoot, "scripts/tools", build.module);
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) ?? "";
}

/**
 * Fills a staging directory, verifies the binaries by running them, and renames the directory into the cache. If
 * several processes do so at once, one installs and the others use its result.
 */
export async function install(
  tool: Tool,
  host: HostEnvironment,
  fill: (directory: string) => Promise<void>,
): Promise<Installation> {
  const destination = toolDirectory(host.cache, tool, host.platform);
  const { withLock } = await loadSetUp("with-lock");
  const onWait = (holder: string) => {
    host.progress.note(
      `waiting for ${holder}, which is also installing ${tool.name} ${tool.version}`,
    );
  };
  return withLock(`${destination}.lock`, () => installLocked({ tool, host, fill, destination }), {
    onWait,
  });
}

interface Installing {
  readonly tool: Tool;
  readonly host: HostEnvironment;
  readonly fill: (directory: string) => Promise<void>;
  readonly destination: string;
}

async function installLocked(installing: Installing): Promise<Installation> {
  const { tool, host, destination } = installing;
  const already = await cacheSource.resolve(tool, host);
  if (already.kind === "found") return already.installation;
  const directory = `${destination}.new`;
  await rm(directory, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  await installing.fill(directory);
  await addPackageFiles(directory, installing);
  await check(directory, installing);
  await rm(destination, { recursive: true, force: true });
  await mkdir(dirname(destination), { recursive: true });
  await rename(directory, destination);
  return { binary: join(destination, tool.name), directory: destination, version: tool.version };
}

async function addPackageFiles(directory: string, { tool, host }: Installing): Promise<void> {
  for (const { file, from } of tool.packageFiles) {
    const target = join(directory, file);
    if (!existsSync(target)) await copyFile(join(host.projectRoot, from), target);
  }
  for (const file of await readdir(directory)) await chmod(join(directory, file), 0o755);
}

async function check(directory: string, { tool, host }: Installing): Promise<void> {
  const examined = await examine(join(directory, tool.name), tool, host.environment);
  if (examined.kind !== "fits")
    throw new Error(`the installed binary is unusable: ${examined.reason}`);
  if (examined.installation.version !== tool.version) {
    throw new Error(
      `the installed binary is version ${examined.installation.version}, expected ${tool.version}`,
    );
  }
  markInstalled(directory, tool);
}
