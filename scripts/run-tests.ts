import { readdirSync, readFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join, relative } from "node:path";
import { parseArgs } from "node:util";
import Mocha, { type Runnable, type Runner } from "mocha";
import { projectRoot } from "./project-root";
import { purposeVariable } from "./find-tools";

/** The command line: `run-tests [--all | --integration] [--jobs <number>] [[--only] <directory, file or glob>]…`. */
async function main(commandLine: readonly string[], write: Write): Promise<boolean> {
  const { values, positionals } = parseArgs({
    args: [...commandLine],
    allowPositionals: true,
    options: {
      all: { type: "boolean", default: false },
      integration: { type: "boolean", default: false },
      only: { type: "string", multiple: true, default: [] },
      jobs: { type: "string", default: "4" },
    },
  });
  const jobs = Number(values.jobs);
  if (!Number.isInteger(jobs) || jobs < 1) throw new Error("--jobs must be a positive integer.");
  const root = projectRoot();
  const only = [...values.only, ...positionals];
  // Tests contact only servers that they have started.
  process.env["PULUMI_TALOS_UPGRADE_TALOS_RELEASES"] ??= "none";
  const tier = values.all ? "all" : values.integration ? "integration" : "test";
  if (only.length === 0) process.env[purposeVariable] = tier;
  if (only.length === 0 && tier === "test") tuneForShortRun(jobs);
  const files = selectSpecFiles(listSpecFiles(root), { tier, only });
  return runTests({ root, files, jobs }, write);
}

/** Cuts the fixed costs of the processes that `npm test` starts. */
function tuneForShortRun(jobs: number): void {
  // Node.js 20 parses this file at every start, for longer than the start itself. These tests download nothing.
  delete process.env["NODE_EXTRA_CA_CERTS"];
  // Mocha passes these on to its workers. Without a free core, V8's optimising compiler costs more than it saves.
  // V8's flags differ between versions, and Node.js refuses unknown ones.
  if (jobs >= availableParallelism() && process.versions.node.startsWith("20."))
    process.execArgv.push(...lessOptimisation);
}

const lessOptimisation = [
  "--no-turbo-inlining",
  "--interrupt-budget=1000000",
  "--min-semi-space-size=32",
  "--max-semi-space-size=32",
];

/** The compiled spec files to run, and how many in parallel. */
interface TestRun {
  readonly root: string;
  readonly files: readonly string[];
  readonly jobs: number;
}

type Write = (line: string) => void;

/**
 * Runs spec files, each in its own process, and reports. A file that cannot be loaded, or that ends its process,
 * counts as a failure. Returns true if nothing failed and something passed.
 */
export async function runTests({ root, files, jobs }: TestRun, write: Write): Promise<boolean> {
  // A failure until proven otherwise: if all processes die, Mocha exits silently.
  process.exitCode = 1;
  let specs: readonly SpecFile[] = [];
  if (files.length > 0) {
    const limits = JSON.parse(readFileSync(join(root, ".mocharc.json"), "utf8")) as object;
    const mocha = new Mocha({ ...limits, reporter: "base", jobs });
    // With one job Mocha would run everything in this process, and ignore `require`.
    mocha.parallelMode(true);
    for (const file of files) mocha.addFile(join(root, file));
    specs = await follow(mocha.run(), root, write);
  }
  const count = (state: "failed" | "skipped") => specs.flatMap((spec) => spec[state]).length;
  const passed = specs.reduce((sum, spec) => sum + spec.passed, 0);
  if (specs.length === 0) write(`No test ran: ${files.length} spec files were selected.`);
  for (const part of reportParts(specs)) write(`\n${part}`);
  write(`\n${passed} passed, ${count("failed")} failed, ${count("skipped")} skipped`);
  return passed > 0 && count("failed") === 0;
}

/** The results of one spec file. */
interface SpecFile {
  readonly file: string;
  passed: number;
  durationMs: number;
  /** The report lines of each failure. */
  readonly failed: string[];
  readonly skipped: string[];
}

// A parallel run reports the tests of one file together, when all of them have ended.
function follow(runner: Runner, root: string, write: Write): Promise<readonly SpecFile[]> {
  const specs: SpecFile[] = [];
  // Includes the reasons. They are repeated at the end, because a long output may be cut off.
  const print = (spec: SpecFile): void => {
    write([describeSpec(spec), ...spec.failed].join("\n"));
  };
  const specOf = (runnable: Runnable): SpecFile => {
    const file = runnable.file ? relative(root, runnable.file) : "(no file)";
    const last = specs.at(-1);
    if (last?.file === file) return last;
    if (last) print(last);
    const spec = { file, passed: 0, durationMs: 0, failed: [], skipped: [] };
    specs.push(spec);
    return spec;
  };
  const addTime = (runnable: Runnable) => {
    specOf(runnable).durationMs += runnable.duration ?? 0;
  };
  runner.on("hook end", (hook) => {
    if (hook.file) addTime(hook);
  });
  runner.on("test end", addTime);
  runner.on("pass", (test) => {
    specOf(test).passed += 1;
  });
  runner.on("fail", (test, error: unknown) => {
    const spec = specOf(test);
    const reason = describeError(error).replace(/^/gm, "    ");
    spec.failed.push(`FAILED  ${spec.file}\n  ${test.fullTitle()}\n${reason}`);
  });
  runner.on("pending", (test) => {
    // test/support/skip-because puts the reason into the title.
    const [, title, reason] = /^(.*?)(?: \(skipped: (.*)\))?$/s.exec(test.fullTitle()) ?? [];
    specOf(test).skipped.push(`  ${title}: ${reason ?? "no reason given"}`);
  });
  return new Promise((resolve) => {
    runner.once("end", () => {
      const last = specs.at(-1);
      if (last) print(last);
      resolve(specs);
    });
  });
}

function describeSpec({ file, passed, failed, skipped, durationMs }: SpecFile): string {
  const tests = passed + failed.length + skipped.length;
  const counts = [
    `${tests} ${tests === 1 ? "test" : "tests"}`,
    ...(failed.length > 0 ? [`${failed.length} failed`] : []),
    ...(skipped.length > 0 ? [`${skipped.length} skipped`] : []),
  ];
  const state = failed.length > 0 ? "FAIL" : "ok  ";
  return `${state} ${file}  ${counts.join(", ")}, ${describeDuration(durationMs)}`;
}

function reportParts(specs: readonly SpecFile[]): readonly string[] {
  const skipped = specs.flatMap((spec) => spec.skipped);
  const slowest = specs
    .toSorted((a, b) => b.durationMs - a.durationMs)
    .slice(0, 10)
    .map(({ file, durationMs }) => `  ${describeDuration(durationMs).padStart(8)}  ${file}`);
  return [
    ...(skipped.length > 0 ? [["Skipped:", ...skipped].join("\n")] : []),
    ...(slowest.length > 0 ? [["Slowest:", ...slowest].join("\n")] : []),
    ...specs.flatMap((spec) => spec.failed),
  ];
}

function describeError(error: unknown): string {
  if (!(error instanceof Object)) return String(error);
  const { stack = "", message = "" } = error as { stack?: string; message?: string };
  // A stack from another process may lack the values that assert compared.
  return stack.includes(message) ? stack || JSON.stringify(error) : `${message}\n${stack}`;
}

function describeDuration(milliseconds: number): string {
  if (milliseconds < 1000) return `${Math.round(milliseconds)} ms`;
  return `${(milliseconds / 1000).toFixed(1)} s`;
}

// Specs with real binaries come first: they take longest, and must not compete with the others for the processor.
// The real nodes come before the emulated machine, because they show a fault sooner.
const first = [
  "integration/engine",
  "integration/wire",
  "integration/quorum",
  "unit/scripts/demo",
  "e2e/real/nodes.test.js",
];
// These only compute and have no deadlines. The simulations come last, because they use every free core.
// The longest of them start first, so that none of those runs alone at the end.
const last = [
  "unit/parsers",
  "simulation/gate",
  "simulation/retries.test.js",
  "simulation/conditions.test.js",
  "simulation/seeds.test.js",
  "simulation/fleet",
  "simulation/cases",
  "simulation",
];

/** All compiled spec files below `dist/test`, as paths from the project's root, in the order in which they start. */
function listSpecFiles(root: string): string[] {
  const below = readdirSync(join(root, "dist", "test"), { recursive: true, encoding: "utf8" });
  const files = below
    .filter((file) => file.endsWith(".test.js"))
    .map((file) => file.split("\\").join("/"));
  return files.sort(byTurn).map((file) => `dist/test/${file}`);
}

/** The spec files to run. */
interface Selection {
  /** Directories, files or globs of sources. These run regardless of the other settings. */
  readonly only: readonly string[];
  /** `test` and `integration` share the quick specs between them. `all` has both, and `*.slow.test.ts`. */
  readonly tier: "test" | "integration" | "all";
}

// Quick specs that start pulumi or talosctl. Any other that looks for one does not find it, even if it is installed.
const needBinaries = [
  "dist/test/integration/contract/talos.test.js",
  "dist/test/integration/engine/",
  "dist/test/integration/wire/",
  "dist/test/unit/provider/adapters/system/supervisor.test.js",
  "dist/test/unit/provider/adapters/talosctl/",
  "dist/test/unit/scripts/demo/",
];

// Quick specs that need no binary, but would take `npm test` beyond three minutes on two cores.
const longSimulations = [
  "dist/test/simulation/fixed-seeds.test.js",
  "dist/test/simulation/interrupts/",
  "dist/test/simulation/planted-faults.test.js",
  "dist/test/simulation/record.test.js",
  "dist/test/simulation/reference-clusters/",
];

// Too slow even for --all. Each has its own command in package.json.
const onlyWhenNamed = [
  "dist/test/integration/matrix/",
  "dist/test/integration/interrupt/",
  "dist/test/e2e/real/",
];

/** The spec files that are selected. */
export function selectSpecFiles(files: readonly string[], { only, tier }: Selection): string[] {
  if (only.length > 0) {
    const patterns = only.map(patternOf);
    return files.filter((file) => patterns.some((pattern) => pattern.test(file)));
  }
  const regular = files.filter((file) => !onlyWhenNamed.some((path) => file.startsWith(path)));
  if (tier === "all") return regular;
  const integration = [...needBinaries, ...longSimulations];
  return regular.filter(
    (file) =>
      !file.endsWith(".slow.test.js") &&
      integration.some((path) => file.startsWith(path)) === (tier === "integration"),
  );
}

function byTurn(a: string, b: string): number {
  return rank(a) - rank(b) || a.localeCompare(b);
}

function rank(file: string): number {
  const holds = (path: string): boolean => `${file}/`.startsWith(`${path}/`);
  return first.some(holds) ? first.findIndex(holds) - first.length : last.findIndex(holds) + 1;
}

// Developers name sources (`test/unit/scripts`, `test/**/lock.test.ts`). This gives the compiled files.
function patternOf(only: string): RegExp {
  const path = only
    .replace(/^\.\//, "")
    .replace(/^dist\//, "")
    .replace(/\/$/, "")
    .replace(/\.ts$/, ".js");
  const source = path
    .split(/(\*\*\/|\*\*|\*|\?)/)
    .map((part) => wildcards[part] ?? part.replace(/[.+^${}()|[\]\\]/g, "\\$&"))
    .join("");
  return new RegExp(`^dist/${source}(?:/.*)?$`);
}

const wildcards: Readonly<Record<string, string>> = {
  "**/": "(?:.*/)?",
  "**": ".*",
  "*": "[^/]*",
  "?": "[^/]",
};

if (require.main === module) {
  main(process.argv.slice(2), console.log).then(
    (isGreen) => {
      process.exitCode = isGreen ? 0 : 1;
    },
    (error: unknown) => {
      console.log(error instanceof Error ? error.message : String(error));
      process.exitCode = 1;
    },
  );
}
