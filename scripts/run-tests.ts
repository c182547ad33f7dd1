// run-tests [--unit | --integration | --all] [--shard <i>/<n>] [<directory, file or glob>]… [<Mocha's flags>]
// Starts Mocha's command line on the compiled specs of a tier, or on those that are named.
import { spawn } from "node:child_process";
import { availableParallelism } from "node:os";
import { matchesGlob, relative, resolve } from "node:path";
import { purposeVariable } from "./find-tools";
import { projectRoot } from "./project-root";
import { isInTier, isSimulation, listSpecs, type Tier } from "./test-tiers";

interface Shard {
  /** From 1 to `count`. */
  readonly index: number;
  readonly count: number;
}

interface TestRun {
  readonly shard: Shard;
  readonly tier: Tier;
  readonly paths: readonly string[];
  readonly mochaFlags: readonly string[];
}

const root = projectRoot();
const defaultJobs = 4;

/** .mocharc.json is for the sources. Compiled specs load faster, and the processes that they start need the build. */
const compiledSettings = [
  "--no-config",
  "--require=./dist/test/support/seeded.js",
  "--require=./dist/test/support/private-home.js",
  "--reporter=./dist/test/support/summary-reporter.js",
  "--timeout=30m",
  "--exit",
];

/** A word after one of Mocha's flags is its value, unless it is a path in test/. */
export function parseTestRun(args: readonly string[]): TestRun {
  let tier: Tier = "test";
  const paths: string[] = [];
  const mochaFlags: string[] = [];
  let mayBeValue = false;
  let shard: Shard = { index: 1, count: 1 };
  const remaining = [...args];
  for (let arg = remaining.shift(); arg !== undefined; arg = remaining.shift()) {
    if (/^--shard(?:=|$)/.test(arg)) {
      shard = parseShard(arg.split("=")[1] ?? remaining.shift());
      continue;
    }
    // --only before a path is optional.
    const word = arg.replace(/^--only(?:=|$)/, "");
    const named = (["unit", "integration", "all"] as const).find((each) => word === `--${each}`);
    const isValue = mayBeValue && !sourcePath(word).startsWith("test/");
    mayBeValue = named === undefined && /^-[^=]+$/.test(word);
    if (word === "") continue;
    if (named !== undefined) tier = named;
    else if (word.startsWith("-") || isValue) mochaFlags.push(word);
    else paths.push(sourcePath(word));
  }
  return { tier, shard, paths, mochaFlags };
}

function parseShard(text = ""): Shard {
  const [index = 0, count = 0] = /^\d+\/\d+$/.test(text) ? text.split("/").map(Number) : [];
  if (index < 1 || index > count)
    throw new Error(`--shard needs a value such as 2/8, not "${text}".`);
  return { index, count };
}

function sourcePath(path: string): string {
  return relative(root, resolve(root, path))
    .replace(/^dist\//, "")
    .replace(/\.js$/, ".ts");
}

/** A shard is a slice of the sorted specs, so it is the same on every machine. */
export function selectSpecs(specs: readonly string[], run: TestRun): string[] {
  const matching = matchingSpecs(specs, run);
  const sorted = run.tier === "all" ? simulationsFirst(matching).flat() : matching;
  const { index, count } = run.shard;
  if (count > sorted.length)
    throw new Error(`--shard can divide these specs into at most ${sorted.length} parts.`);
  const endOf = (shard: number): number => Math.floor((sorted.length * shard) / count);
  return sorted.slice(endOf(index - 1), endOf(index));
}

function simulationsFirst(specs: readonly string[]): string[][] {
  const groups = [specs.filter(isSimulation), specs.filter((spec) => !isSimulation(spec))];
  return groups.filter((group) => group.length > 0);
}

/** Named specs run whatever their tier. Throws if a path has none, which Mocha would only warn about. */
function matchingSpecs(specs: readonly string[], { tier, paths }: TestRun): string[] {
  if (paths.length === 0) return specs.filter((spec) => isInTier(spec, tier));
  const unmatched = paths.filter((path) => !specs.some((spec) => matches(spec, path)));
  if (unmatched.length > 0) throw new Error(`No spec matches ${unmatched.join(", ")}.`);
  return specs.filter((spec) => paths.some((path) => matches(spec, path)));
}

function matches(spec: string, path: string): boolean {
  if (/[*?]/.test(path)) return matchesGlob(spec, `${path}{,/**}`);
  return `${spec}/`.startsWith(`${path}/`);
}

/** With --all, the simulations must pass before any tool is built, which can take an hour. */
async function runTests(args: readonly string[]): Promise<boolean> {
  const run = parseTestRun(args);
  const { tier, mochaFlags } = run;
  if (mochaFlags.includes("--watch") || mochaFlags.includes("-w"))
    throw new Error("This runs the build. To watch the sources, run: npx mocha --watch <path>");
  const specs = selectSpecs(listSpecs(root), run);
  if (tier !== "all") return runMocha(specs, run);
  // A filter may leave a group without tests, which would count as a failure.
  const isFiltered = mochaFlags.some((flag) => /^(?:-[fg]$|--f?grep)/.test(flag));
  for (const group of isFiltered ? [specs] : simulationsFirst(specs)) {
    const isSetUp = group.every(isSimulation) || (await runNode(["scripts/set-up.mjs", "all"]));
    if (!isSetUp || !(await runMocha(group, run))) return false;
  }
  return true;
}

function runMocha(
  specs: readonly string[],
  { tier, paths, mochaFlags }: TestRun,
): Promise<boolean> {
  const env = { ...process.env };
  // Tests contact only servers that they have started.
  env["PULUMI_TALOS_UPGRADE_TALOS_RELEASES"] ??= "none";
  const flags = [...compiledSettings];
  // Unit specs seldom wait, so a worker without a core would only add its start-up time.
  const jobs = tier === "unit" && availableParallelism() < defaultJobs ? 2 : defaultJobs;
  // Parallel mode does not support it.only.
  if (specs.length > 1) flags.push("--parallel", `--jobs=${jobs}`);
  if (paths.length === 0) {
    env[purposeVariable] = tier === "unit" ? "test" : tier;
    flags.push("--forbid-only");
  }
  const files = specs.map((spec) => `dist/${spec.replace(/\.ts$/, ".js")}`);
  const args = ["node_modules/mocha/bin/mocha.js", ...files, ...flags, ...mochaFlags];
  return runNode(args, env);
}

/** Returns whether the process has succeeded. */
function runNode(args: readonly string[], env = process.env): Promise<boolean> {
  const child = spawn(process.execPath, args, { cwd: root, env, stdio: "inherit" });
  process.on("SIGTERM", () => child.kill());
  return new Promise((resolve) =>
    child.on("exit", (code) => {
      resolve(code === 0);
    }),
  );
}

if (require.main === module) {
  runTests(process.argv.slice(2)).then(
    (hasPassed) => process.exit(hasPassed ? 0 : 1),
    (error: unknown) => {
      console.error(error instanceof Error ? error.message : String(error));
      process.exitCode = 1;
    },
  );
}
