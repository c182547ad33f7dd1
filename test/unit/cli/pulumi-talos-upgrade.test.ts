import assert from "node:assert/strict";
import { execa } from "execa";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { tempDirectory } from "../../support/temp-directory";
import { program, refusal, runProgram, version } from "./run-program";

const directory = tempDirectory();
const run = (...args: readonly string[]) => runProgram({ cwd: directory }, ...args);

const pathSchema = z.strictObject({
  hops: z.array(z.strictObject({ talos: version, kubernetes: version, reason: z.string() })),
  hazards: z.array(z.string()),
  refusals: z.array(refusal),
  advisories: z.array(
    z.strictObject({
      code: z.string(),
      severity: z.enum(["blocker", "warning", "note"]),
      hop: z.int().positive(),
      conditional: z.boolean(),
      message: z.string(),
      remedy: z.string(),
      source: z.url(),
    }),
  ),
});

describe("the pulumi-talos-upgrade executable", () => {
  it("prints a path as JSON", async () => {
    const line = ["path", "--from", "1.9.5/1.30.4", "--to", "1.13.0/1.36.1", "--json"];
    const { exitCode, stdout, stderr, durationMs } = await run(...line);
    console.log(`      path took ${durationMs.toFixed(0)} ms, including Node.js startup`);
    assert.deepEqual([exitCode, stderr], [2, ""]);
    const { hops } = pathSchema.parse(JSON.parse(stdout));
    assert.deepEqual(hops[0], { talos: "1.9.5", kubernetes: "1.30.4", reason: "the start" });
    assert.equal(hops.at(-1)?.talos, "1.13.0");
    assert.equal(hops.at(-1)?.kubernetes, "1.36.1");
  });

  it("exits with 0, 1 or 2", async () => {
    const codeOf = async (from: string, to: string) =>
      (await run("path", "--from", from, "--to", to)).exitCode;
    assert.equal(await codeOf("1.13.0/1.35.1", "1.13.0/1.35.1"), 0);
    assert.equal(await codeOf("1.13.0/1.35.1", "1.13.0/1.34.1"), 1);
    assert.equal(await codeOf("1.12.0/1.35.1", "1.13.0/1.35.1"), 2);
  });

  it("prints validation errors to stderr, without colours in a pipe", async () => {
    const { exitCode, stdout, stderr } = await run("path", "--form", "1.12.0/1.34.1");
    assert.deepEqual([exitCode, stdout], [1, ""]);
    assert.match(stderr, /^Invalid command line\.\n/);
    assert.ok(!stderr.includes("\u001b"));
    assert.doesNotMatch(stderr, /\n\s+at /);
  });

  const loading = [
    {
      command: "path",
      line: ["path", "--from", "1.12.0/1.34.1", "--to", "1.13.0/1.35.1"],
      needed: /find-path\.js/,
      unneeded: /@pulumi|@grpc|client-node|cross-spawn|\/zod\//,
    },
    {
      command: "plan",
      line: ["plan", "--talosconfig", "missing", "--talos", "1.13.0", "--kubernetes", "1.35.1"],
      needed: /lifecycle\.js/,
      unneeded: /@pulumi|client-node|@aws-sdk/,
    },
  ];
  for (const { command, line, needed, unneeded } of loading) {
    it(`loads only the modules that ${command} needs`, async () => {
      const list = `process.on("exit", () => console.error(Object.keys(require.cache).join("\\n")))`;
      const preload = join(directory, "list-modules.js");
      writeFileSync(preload, list);
      const { stderr } = await execa("node", ["--require", preload, program, ...line], {
        reject: false,
      });
      assert.match(stderr, needed);
      assert.doesNotMatch(stderr, unneeded);
    });
  }

  it("completes commands, flags and hazards in bash", async () => {
    const script = join(directory, "completion.sh");
    writeFileSync(script, (await run("completion", "bash")).stdout);
    // The script calls the program by the name that was typed.
    const called = join(directory, "pulumi-talos-upgrade");
    const call = [process.execPath, program].map((path) => JSON.stringify(path)).join(" ");
    writeFileSync(called, `#!/bin/sh\nexec ${call} "$@"\n`, { mode: 0o755 });
    const complete = async (...args: readonly string[]) => {
      const quoted = [called, ...args].map((word) => `"${word}"`).join(" ");
      const lines = [
        `source "${script}"`,
        `COMP_WORDS=(${quoted})`,
        `COMP_CWORD=${String(args.length)}`,
        "_pulumi_talos_upgrade",
        'printf "%s\\n" "${COMPREPLY[@]}"',
      ];
      const { stdout } = await execa("bash", ["-c", lines.join("\n")]);
      return stdout.split("\n").filter((line) => line !== "");
    };
    assert.deepEqual(await complete("p"), ["plan", "pause", "path", "patch"]);
    assert.deepEqual(await complete("path", "--fr"), ["--from"]);
    assert.deepEqual(await complete("plan", "--allow", "skip"), ["skip-talos-minor"]);
    assert.deepEqual(await complete("path", "--matrix", ""), []);
  });
});
