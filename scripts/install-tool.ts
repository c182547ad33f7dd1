import { createReadStream, createWriteStream, existsSync } from "node:fs";
import { chmod, copyFile, mkdir, readdir, readFile, rename, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { pipeline } from "node:stream/promises";
import { createGunzip } from "node:zlib";
import { extract, type Extract } from "tar-stream";
import { execa } from "execa";
import { coerce, gte } from "semver";
import { downloadChecked, releasesAt } from "../provider/adapters/system/download";
import { goProcessor, type HostEnvironment, toolFolder } from "./environment";
import {
  found,
  type GoBuild,
  type Installation,
  missing,
  type Outcome,
  type Release,
  type Tool,
  type Way,
} from "./tool";
import { cacheWay, examine, markInstalled } from "./look-up";
import { loadSetUp } from "./load-set-up";

/** Downloads the official release. Accepts it only with the published SHA-256. */
export const downloadWay: Way = { name: "download", look: takeRelease };

async function takeRelease(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const { release } = tool;
  if (release === undefined) {
    return missing(`no release of ${tool.name} is published with its SHA-256`);
  }
  const { addressVariable } = release;
  const address = releasesAt(host.environment[addressVariable], release.address);
  if (address === undefined) return missing(`${addressVariable}=none forbids it`);
  const title = `download of ${tool.name} ${tool.version} from ${new URL(address).host || address}`;
  try {
    const installation = await install(tool, host, (folder) =>
      host.progress.step(title, () => fill({ tool, release, host, address, folder })),
    );
    return found(installation);
  } catch (error) {
    return missing(error instanceof Error ? error.message : String(error));
  }
}

interface Filling {
  readonly tool: Tool;
  readonly release: Release;
  readonly host: HostEnvironment;
  readonly address: string;
  readonly folder: string;
}

async function fill({ tool, release, host, address, folder }: Filling): Promise<void> {
  const path = release.file(host.platform);
  const { checksums } = release;
  const list = typeof checksums === "string" ? checksums : checksums(host.platform);
  // After an interruption the next attempt continues this partial download.
  const begun = `${toolFolder(host.cache, tool, host.platform)}.download`;
  await mkdir(begun, { recursive: true });
  const file = join(begun, basename(path));
  const published = { url: `${address}/${path}`, checksums: `${address}/${list}` };
  await downloadChecked(published, file, host);
  if (release.form === "program") return rename(file, join(folder, tool.name));
  await unpackPrograms(file, folder);
  await rm(file);
}

/** Unpacks the files of a gzipped tar archive into one folder, as programs. */
async function unpackPrograms(archive: string, folder: string): Promise<void> {
  const entries = extract();
  await Promise.all([
    pipeline(createReadStream(archive), createGunzip(), entries),
    writeEntries(entries, folder),
  ]);
}

async function writeEntries(entries: Extract, folder: string): Promise<void> {
  for await (const entry of entries) {
    // Uses only the last part of the name, so that an archive cannot write outside the folder.
    const name = basename(entry.header.name);
    if (entry.header.type === "file" && name) {
      await pipeline(entry, createWriteStream(join(folder, name), { mode: 0o755 }));
    } else {
      entry.resume();
    }
  }
}

/** Builds the Go module below `scripts/tools/`. Its go.sum pins every source. */
export const goBuildWay: Way = { name: "go build", look: buildTool };

async function buildTool(tool: Tool, host: HostEnvironment): Promise<Outcome> {
  const [first] = tool.builds;
  if (!first)
    return missing(`there is no Go module of ${tool.name} ${tool.version} in scripts/tools/`);
  try {
    await expectGo(first, host);
    const installation = await install(tool, host, async (folder) => {
      for (const build of tool.builds) await buildProgram(build, folder, host);
    });
    return found(installation);
  } catch (error) {
    return missing(error instanceof Error ? error.message : String(error));
  }
}

// Runs in the module's folder, where Go may switch to the version that go.mod asks for.
async function expectGo(build: GoBuild, host: HostEnvironment): Promise<void> {
  const folder = moduleFolder(build, host);
  const wanted = /^go (\S+)$/m.exec(await readFile(join(folder, "go.mod"), "utf8"))?.[1] ?? "";
  const answer = await runGo(["version"], folder, host);
  if (answer.code === "ENOENT")
    throw new Error(`go is not on PATH (Go ${wanted} or newer would do)`);
  const version = coerce(/\bgo version go(\S+)/.exec(answer.stdout)?.[1]);
  const isEnough = version !== null && gte(version, coerce(wanted) ?? wanted);
  if (!answer.failed && isEnough) return;
  const actual = version ? `Go ${version.version}` : lastLine(answer.stderr);
  throw new Error(`scripts/tools/${build.module} wants Go ${wanted} or newer; here is: ${actual}`);
}

async function buildProgram(build: GoBuild, folder: string, host: HostEnvironment): Promise<void> {
  const title = `go build of ${build.program} in scripts/tools/${build.module} (takes up to an hour)`;
  await host.progress.step(title, async () => {
    const place = moduleFolder(build, host);
    const answer = await runGo(buildArguments(build, folder), place, host);
    if (answer.failed) throw new Error(`go build failed: ${lastLine(answer.stderr)}`);
  });
}

// These arguments override GOFLAGS.
function buildArguments(build: GoBuild, folder: string): readonly string[] {
  return [
    "build",
    "-mod=readonly",
    "-buildvcs=false",
    "-trimpath",
    "-tags",
    build.tags,
    "-ldflags",
    build.linkerFlags,
    "-o",
    join(folder, build.program),
    build.package,
  ];
}

async function runGo(
  argumentList: readonly string[],
  folder: string,
  { environment, platform }: HostEnvironment,
) {
  return execa("go", argumentList, {
    cwd: folder,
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

function moduleFolder(build: GoBuild, host: HostEnvironment): string {
  return join(host.projectRoot, "scripts/tools", build.module);
}

function lastLine(text: string): string {
  return text.trim().split("\n").at(-1) ?? "";
}

/**
 * Fills a folder beside the tool's place in the cache, checks the programs by running them, and renames the
 * folder. If several processes do so at once, one wins and the others use its result.
 */
export async function install(
  tool: Tool,
  host: HostEnvironment,
  fill: (folder: string) => Promise<void>,
): Promise<Installation> {
  const place = toolFolder(host.cache, tool, host.platform);
  const { withLock } = await loadSetUp("with-lock");
  const onWait = (holder: string) => {
    host.progress.note(`waiting for ${holder}, which is getting ${tool.name} ${tool.version} too`);
  };
  return withLock(`${place}.lock`, () => installLocked({ tool, host, fill, place }), {
    onWait,
  });
}

interface Installing {
  readonly tool: Tool;
  readonly host: HostEnvironment;
  readonly fill: (folder: string) => Promise<void>;
  readonly place: string;
}

async function installLocked(filling: Installing): Promise<Installation> {
  const { tool, host, place } = filling;
  const already = await cacheWay.look(tool, host);
  if (already.kind === "found") return already.installation;
  const folder = `${place}.new`;
  await rm(folder, { recursive: true, force: true });
  await mkdir(folder, { recursive: true });
  await filling.fill(folder);
  await addPackageFiles(folder, filling);
  await check(folder, filling);
  await rm(place, { recursive: true, force: true });
  await mkdir(dirname(place), { recursive: true });
  await rename(folder, place);
  return { binary: join(place, tool.name), directory: place, version: tool.version };
}

async function addPackageFiles(folder: string, { tool, host }: Installing): Promise<void> {
  for (const { file, from } of tool.packageFiles) {
    const target = join(folder, file);
    if (!existsSync(target)) await copyFile(join(host.projectRoot, from), target);
  }
  for (const file of await readdir(folder)) await chmod(join(folder, file), 0o755);
}

async function check(folder: string, { tool, host }: Installing): Promise<void> {
  const examined = await examine(join(folder, tool.name), tool, host.environment);
  if (examined.kind !== "fits") throw new Error(`what came is of no use: ${examined.reason}`);
  if (examined.installation.version !== tool.version) {
    throw new Error(`what came is ${examined.installation.version}, not ${tool.version}`);
  }
  markInstalled(folder, tool);
}
