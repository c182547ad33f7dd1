import { spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { projectRoot } from "../project-root";
import { type Selection, selectFiles } from "./select-files";
import { type MutationReport, summarize } from "./summarize";

const root = projectRoot();
const tools = join(root, "scripts/tools/stryker");
const strykerPackages = join(tools, "node_modules/@stryker-mutator");
const workDirectory = "scratch/mutation";
const reportFile = join(root, workDirectory, "report.json");

/** The command line: `run-mutation-tests [--jobs <number>] [<directory or file>]…`. */
function main(): boolean {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { jobs: { type: "string", default: "1" } },
  });
  const jobs = Number(values.jobs);
  if (!Number.isInteger(jobs) || jobs < 1) throw new Error("--jobs must be a positive integer.");
  runStryker(buildConfig(selectFiles(root, positionals), jobs));
  const report = JSON.parse(readFileSync(reportFile, "utf8")) as MutationReport;
  const { lines, hasPassed } = summarize(report);
  console.log(lines.join("\n"));
  return hasPassed;
}

/**
 * Stryker works on a copy of `dist/`, in which only the selected sources are compiled again, once, with all their
 * mutants. It then switches on one mutant at a time, and runs only the tests that reach it.
 */
function buildConfig({ sources, specs }: Selection, jobs: number): object {
  return {
    mutate: sources,
    ignorePatterns: ["/**", "!/dist/**/*.js", "!/dist/**/*.json", ...sources.map((s) => `!/${s}`)],
    buildCommand: `esbuild ${sources.join(" ")} --outbase=. --outdir=dist --format=cjs --target=node26 --log-level=error`,
    tempDirName: join(workDirectory, "copy"),
    cleanTempDir: "always",
    symlinkNodeModules: false,
    disableTypeChecks: false,
    plugins: [
      join(strykerPackages, "mocha-runner/dist/src/index.js"),
      join(tools, "ignore-wording.mjs"),
    ],
    ignorers: ["wording"],
    // Each of these would need a new process and all tests.
    ignoreStatic: true,
    testRunner: "mocha",
    mochaOptions: {
      spec: specs.map((spec) => `dist/${spec.replace(/\.ts$/, ".js")}`),
      require: ["./dist/test/support/seeded.js", "./dist/test/support/private-home.js"],
      "no-config": true,
      "no-package": true,
    },
    coverageAnalysis: "perTest",
    concurrency: jobs,
    // Every mutant that loops forever costs this much. It counts as detected, so a busy machine must stay below it.
    timeoutMS: 5_000,
    dryRunTimeoutMinutes: 30,
    reporters: ["json", process.stdout.isTTY ? "progress" : "progress-append-only"],
    jsonReporter: { fileName: reportFile },
  };
}

function runStryker(config: object): void {
  const configFile = join(root, workDirectory, "stryker.json");
  rmSync(join(root, workDirectory), { recursive: true, force: true });
  mkdirSync(join(root, workDirectory), { recursive: true });
  writeFileSync(configFile, JSON.stringify(config));
  const argv = [join(strykerPackages, "core/bin/stryker.js"), "run", configFile];
  const { status } = spawnSync(process.execPath, argv, { cwd: root, stdio: "inherit" });
  if (status !== 0) throw new Error("Stryker failed, for the reason above.");
}

try {
  process.exitCode = main() ? 0 : 1;
} catch (error) {
  console.error(error instanceof Error ? error.message : String(error));
  process.exitCode = 1;
}
