import { createHash, randomUUID } from "node:crypto";
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { bundleRuntime } from "./bundle.mjs";
import { runCommand, shorten } from "./run-command.mjs";
import { withLock } from "./with-lock.mjs";

/** TypeScript projects: without and with the tests. */
const projects = { build: "tsconfig.build.json", tests: "tsconfig.json" };

/** Compiles the sources into dist/ and bundles the runtime, unless it is up to date. */
export async function build({ root, progress, withTests = false }) {
  const kind = withTests ? "tests" : "build";
  if (isBuilt(root, kind)) return;
  const onWait = (holder) => progress.note(`waiting for ${holder}, which is setting up too`);
  await withLock(
    join(root, "scratch", "set-up.lock"),
    async (lock) => {
      if (isBuilt(root, kind)) return;
      await progress.step("build (tsc)", () => compileAll({ root, kind, lock }));
    },
    { onWait },
  );
}

/** Whether dist/ was built from the current sources. */
export function isBuilt(root, kind = "build") {
  return readStamp(stampFile(root, kind)) === sourceStamp(root, kind);
}

// The stamps are absent during the build, so that a killed build never counts as complete.
async function compileAll({ root, kind, lock }) {
  // The build with tests includes the one without.
  const made = kind === "tests" ? ["build", "tests"] : ["build"];
  const stamps = made.map((each) => [stampFile(root, each), sourceStamp(root, each)]);
  const sources = sourceFiles(root, projects[kind]);
  const outputFolder = join(root, "dist");
  for (const each of Object.keys(projects)) rmSync(stampFile(root, each), { force: true });
  await compile({ root, kind, lock });
  if (missingOutputs(outputFolder, sources).length > 0) {
    // The incremental build does not notice deleted outputs. Without its state file, it writes all of them.
    rmSync(memoryFile(root, kind), { force: true });
    await compile({ root, kind, lock });
  }
  removeStaleOutputs(outputFolder, sourceFiles(root, projects.tests));
  await bundleRuntime(root);
  for (const [file, stamp] of stamps) writeStamp(file, stamp);
}

export function canBuild(root) {
  return existsSync(compilerIn(root));
}

function compilerIn(root) {
  return join(root, "node_modules", "@typescript", "native", "bin", "tsc");
}

async function compile({ root, kind, lock }) {
  const argv = [
    compilerIn(root),
    "-p",
    projects[kind],
    "--tsBuildInfoFile",
    memoryFile(root, kind),
  ];
  const { code, output } = await runCommand(process.execPath, argv, {
    directory: root,
    onStart: lock.keepFor,
  });
  if (code === 0) return;
  throw new Error(`the sources do not compile:\n${shorten(output)}`);
}

function memoryFile(root, kind) {
  return join(root, "dist", `.tsbuildinfo-${kind}`);
}

function stampFile(root, kind) {
  return join(root, "dist", `.stamp-${kind}`);
}

/** The stamp of a build from the current sources. */
export function sourceStamp(root, kind) {
  const settings = ["tsconfig.json", projects.build, "package.json", "package-lock.json"];
  // The compiler copies the JSON files that sources import.
  const data = ["provider", "plugin"]
    .flatMap((directory) => filesBelow(root, directory))
    .filter((path) => path.endsWith(".json"));
  return hashFiles(root, [...sourceFiles(root, projects[kind]), ...data, ...settings]);
}

const outputPattern = /\.(?:d\.[cm]?ts|[cm]?js)(?:\.map)?$/;

/** Removes compiled files whose source is gone, so that a deleted test no longer runs. */
function removeStaleOutputs(outputFolder, sources) {
  const kept = new Set(sources.filter(isCompiled).map(stem));
  for (const path of listFiles(outputFolder, "")) {
    const isStale = outputPattern.test(path) && !kept.has(stem(path));
    if (isStale) rmSync(join(outputFolder, path));
  }
}

function missingOutputs(outputFolder, sources) {
  return sources.filter(isCompiled).filter((source) => !existsSync(outputOf(outputFolder, source)));
}

function outputOf(outputFolder, source) {
  return join(outputFolder, source.replace(/\.([cm]?)ts$/, ".$1js"));
}

function isCompiled(source) {
  return !/\.d\.[cm]?ts$/.test(source);
}

function stem(path) {
  return path.replace(outputPattern, "").replace(/\.[cm]?ts$/, "");
}

function listFiles(directory, below) {
  if (!existsSync(join(directory, below))) return [];
  return readdirSync(join(directory, below), { withFileTypes: true }).flatMap((entry) => {
    const path = below ? `${below}/${entry.name}` : entry.name;
    return entry.isDirectory() ? listFiles(directory, path) : [path];
  });
}

const foldersLeftOut = new Set(["node_modules", "dist", "scratch"]);

/** Every TypeScript file that a tsconfig includes, as paths below `root` with forward slashes. */
function sourceFiles(root, project) {
  const { include } = JSON.parse(readFileSync(join(root, project), "utf8"));
  return include
    .flatMap((entry) => filesBelow(root, entry))
    .filter(isSource)
    .sort();
}

function filesBelow(root, path) {
  const found = statSync(join(root, path), { throwIfNoEntry: false });
  if (!found) return [];
  if (found.isFile()) return [path];
  return readdirSync(join(root, path))
    .filter((name) => !foldersLeftOut.has(name))
    .flatMap((name) => filesBelow(root, `${path}/${name}`));
}

function isSource(path) {
  return /\.[cm]?ts$/.test(path);
}

/** Undefined if the file cannot be read. */
export function readStamp(file) {
  try {
    return readFileSync(file, "utf8").trim();
  } catch {
    return undefined;
  }
}

/** Writes atomically. */
export function writeStamp(file, stamp) {
  mkdirSync(dirname(file), { recursive: true });
  const written = `${file}.${randomUUID()}`;
  writeFileSync(written, `${stamp}\n`);
  renameSync(written, file);
}

/** One hash of the names and contents of files below `root`, independent of their order. */
export function hashFiles(root, paths, ...alsoHashed) {
  const hash = createHash("sha256");
  for (const path of [...paths].sort()) {
    hash
      .update(`${path}\0`)
      .update(readFileSync(join(root, path)))
      .update("\0");
  }
  for (const text of alsoHashed) hash.update(`${text}\0`);
  return hash.digest("hex");
}
