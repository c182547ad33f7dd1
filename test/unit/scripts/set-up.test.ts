import assert from "node:assert/strict";
import { cpSync, existsSync, readFileSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import { loadSetUp } from "../../../scripts/load-set-up";
import { projectRoot } from "../../../scripts/project-root";
import { quietProgress } from "../../../scripts/environment";
import { tempDirectory } from "../../support/temp-directory";
import { writeScript, writeText } from "./fixtures/write-files";

describe("set-up", () => {
  let root: string;

  // A tiny project with a fake compiler. The set-up itself is the real one.
  beforeEach(() => {
    root = tempDirectory();
    cpSync(join(projectRoot(), "scripts/set-up"), join(root, "scripts/set-up"), {
      recursive: true,
    });
    cpSync(join(projectRoot(), "scripts/set-up.mjs"), join(root, "scripts/set-up.mjs"));
    writeText(join(root, "package.json"), "{}");
    writeText(join(root, "package-lock.json"), "{}");
    for (const name of ["tsconfig.json", "tsconfig.build.json"]) {
      writeText(join(root, name), `{"include":["scripts"]}`);
    }
    writeText(join(root, "scripts/find-tools.ts"), "");
    writeText(
      join(root, "compiler.js"),
      `const fs = require("fs");
       fs.mkdirSync("dist/scripts", { recursive: true });
       fs.writeFileSync("dist/scripts/find-tools.js", "exports.getToolsFor = async (purpose) => require('fs').writeFileSync('purpose', purpose);");`,
    );
    writeScript(
      join(root, "bin/npm"),
      "mkdir -p node_modules/@typescript/native/bin",
      "cp compiler.js node_modules/@typescript/native/bin/tsc",
    );
  });

  const setUp = (...purpose: readonly string[]) =>
    execa(process.execPath, [join(root, "scripts/set-up.mjs"), ...purpose], {
      reject: false,
      cwd: root,
      env: { PATH: `${join(root, "bin")}:/bin:/usr/bin` },
    });

  it("prints its steps the first time, and nothing the second", async () => {
    const first = await setUp("bench");
    assert.equal(first.exitCode, 0, first.stderr);
    assert.equal(readFileSync(join(root, "purpose"), "utf8"), "bench");
    assert.match(first.stderr, /set-up: dependencies \(npm ci\) …\n.*done in/);
    assert.match(first.stderr, /set-up: build \(tsc\) …\n.*done in/);
    const second = await setUp("bench");
    assert.equal(second.exitCode, 0);
    assert.equal(second.stderr + second.stdout, "");
  });

  it("ends with a message and exit code 1 when a step fails", async () => {
    writeScript(join(root, "bin/npm"), "echo no network; exit 1");
    const { exitCode, stderr } = await setUp("test");
    assert.equal(exitCode, 1);
    assert.match(stderr, /set-up: npm ci .* failed:\nno network\n/);
    assert.doesNotMatch(stderr, /\n\s+at /);
  });

  it("lists the purposes for a wrong one, and the required version for an old Node.js", async () => {
    const wrong = await setUp("dmeo");
    assert.equal(wrong.exitCode, 1);
    assert.match(
      wrong.stderr,
      /<build\|prepare\|demo\|test\|integration\|all\|matrix\|bench\|simulate\|mutation>/,
    );
    const old = writeText(
      join(root, "old.cjs"),
      'Object.defineProperty(process, "versions", { value: { ...process.versions, node: "24.24.0" } });',
    );
    const argv = ["--require", old, join(root, "scripts/set-up.mjs"), "build"];
    const { exitCode, stderr } = await execa(process.execPath, argv, { reject: false });
    assert.equal(exitCode, 1);
    assert.match(stderr, /^This project needs Node\.js 26 or newer; this is 24\.24\.0\./);
  });
});

describe("installDependencies", () => {
  const manifest = { devDependencies: { whole: "file:whole" } };
  let install: () => Promise<void>;
  let root: string;
  let environment: NodeJS.ProcessEnv;

  beforeEach(async () => {
    const { installDependencies } = await loadSetUp("run-set-up");
    root = tempDirectory();
    writeText(join(root, "package-lock.json"), "{}");
    writeText(join(root, "package.json"), JSON.stringify(manifest));
    environment = { PATH: `${join(root, "bin")}:/bin:/usr/bin` };
    install = () => installDependencies({ root, progress: quietProgress, environment });
  });

  // Like npm ci, it first empties node_modules.
  function writeNpm(...lines: readonly string[]): void {
    const begin = [`echo "$@" >> ${root}/calls`, "rm -rf node_modules && mkdir node_modules"];
    writeScript(join(root, "bin", "npm"), ...begin, ...lines);
  }

  const calls = () => readFileSync(join(root, "calls"), "utf8").trim().split("\n");

  it("installs without install scripts, and again when it failed or the lock changed", async () => {
    writeNpm("exit 1");
    await assert.rejects(install(), /npm ci .* failed/);
    writeNpm("touch node_modules/whole");
    await install();
    await install();
    writeText(join(root, "package-lock.json"), '{"changed":1}');
    await install();
    assert.deepEqual(
      calls().map((call) => call.startsWith("ci --ignore-scripts")),
      [true, true, true],
    );
  });

  it("installs again if a development dependency is gone", async () => {
    writeNpm("touch node_modules/whole");
    await install();
    rmSync(join(root, "node_modules/whole"));
    await install();
    assert.equal(calls().length, 2);
  });

  it("installs development dependencies during a dry run, and in production", async () => {
    const packages = {
      "": manifest,
      "node_modules/whole": { resolved: "whole", link: true },
      whole: { dev: true },
    };
    writeText(join(root, "whole/package.json"), "{}");
    writeText(join(root, "package-lock.json"), JSON.stringify({ lockfileVersion: 3, packages }));
    environment = {
      PATH: process.env["PATH"],
      HOME: root,
      NODE_ENV: "production",
      npm_config_dry_run: "true",
      npm_config_offline: "true",
      npm_config_update_notifier: "false",
    };
    await install();
    assert.ok(existsSync(join(root, "node_modules/whole")));
  });
});

describe("build", function () {
  let build: (withTests?: boolean) => Promise<void>;
  let root: string;
  let steps: string[];

  beforeEach(async () => {
    const module = await loadSetUp("build");
    root = tempDirectory();
    steps = [];
    const progress = {
      note: () => undefined,
      step: <Result>(title: string, work: () => Promise<Result>) => {
        steps.push(title);
        return work();
      },
    };
    build = (withTests = true) => module.build({ root, progress, withTests });
    symlinkSync(join(projectRoot(), "node_modules"), join(root, "node_modules"));
    writeText(join(root, "package.json"), "{}");
    writeText(join(root, "package-lock.json"), "{}");
    const compilerOptions = {
      outDir: "dist",
      rootDir: ".",
      incremental: true,
      module: "nodenext",
      types: [],
      noLib: false,
      lib: ["ES2023"],
    };
    const settings = { compilerOptions, include: ["lib", "test"] };
    writeText(join(root, "tsconfig.json"), JSON.stringify(settings));
    const ofProgram = { extends: "./tsconfig.json", include: ["lib"] };
    writeText(join(root, "tsconfig.build.json"), JSON.stringify(ofProgram));
    writeText(join(root, "lib/one.ts"), "export const one = 1;\n");
    writeText(join(root, "test/one.test.ts"), 'import "../lib/one";\n');
  });

  const output = (file: string) => join(root, "dist", file);

  it("compiles only when the sources changed, and the tests only on request", async () => {
    await build(false);
    assert.equal(existsSync(output("test/one.test.js")), false);
    await build();
    assert.ok(existsSync(output("test/one.test.js")));
    await build(false);
    await build();
    assert.deepEqual(steps, ["build (tsc)", "build (tsc)"]);
    writeText(join(root, "lib/one.ts"), "export const one = 2;\n");
    rmSync(join(root, "test/one.test.ts"));
    await build();
    assert.match(readFileSync(output("lib/one.js"), "utf8"), /one = 2/);
    // A deleted test must not run any more.
    assert.equal(existsSync(output("test/one.test.js")), false);
  });

  it("does not count a failed or killed build as complete", async () => {
    writeText(join(root, "lib/one.ts"), 'export const one: number = "1";\n');
    await assert.rejects(build(), /do not compile:\nlib\/one\.ts\(1,14\): error TS2322/);
    writeText(join(root, "lib/one.ts"), "export const one = 1;\n");
    await build();
    // The state after a kill between two files: an output is missing, but the compiler believes it is there.
    rmSync(output(".stamp-tests"));
    rmSync(output("lib/one.js"));
    await build();
    assert.ok(statSync(output("lib/one.js")).size > 0);
  });
});
