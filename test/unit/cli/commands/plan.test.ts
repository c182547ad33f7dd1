import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { planCommand } from "../../../../cli/commands/plan";
import { assertLike } from "../../../support/assert-like";
import { bundledPatch } from "../../../support/releases";
import { tempDirectory } from "../../../support/temp-directory";
import { assertInert, hostile } from "../command-line/parse-markdown";

const directory = tempDirectory();
const request = ["--talos", "1.13.0", "--kubernetes", "1.35.1"];

const run = (...args: readonly string[]) =>
  executeCommandLine(
    ["plan", ...args],
    { commands: [planCommand], version: "1.2.3" },
    plainTerminal(directory),
  );

// The output for a live cluster is tested in plan-on-a-cluster.slow.test.ts.
describe("plan", () => {
  it("reports all validation errors at once", async () => {
    const args = ["--talos", "1.13", "--upgrade-type", "all"];
    const { exitCode, stdout, stderr } = await run(...args);
    assert.deepEqual({ exitCode, stdout }, { exitCode: 1, stdout: "" });
    assertLike(
      stderr.split("\n").filter((line) => /^ {2}(?!npx)/.test(line)),
      [
        `  --talos "1.13" … minor … "${bundledPatch("talos", "1.13")}"`,
        '  --upgrade-type must be "k8s", "os" or "both"',
        "  --talosconfig … required … --talosconfig <file> … --stack …",
      ],
    );
  });

  it("reports an unusable file", async () => {
    const { exitCode, stderr } = await run(...request, "--talosconfig", "nowhere");
    assert.equal(exitCode, 1);
    assert.match(stderr, /^The talosconfig cannot be used\.\nWhy: there is no file .*nowhere\.\n/);
    assert.match(stderr, /\nCode: TALOSCONFIG_UNUSABLE\n$/);
    const stack = await run(...request, "--stack-file", "Pulumi.dev.yaml");
    assert.match(stack.stderr, /\nWhy: Pulumi\.dev\.yaml: there is no such file\.\n/);
  });

  it("keeps the JSON shape on failure", async () => {
    const { exitCode, stdout } = await run(...request, "--talosconfig", "nowhere", "--json");
    assert.equal(exitCode, 1);
    const { verdict, refusals } = JSON.parse(stdout) as {
      verdict: string;
      refusals: { code: string }[];
    };
    assert.equal(verdict, "refused");
    assert.deepEqual(
      refusals.map(({ code }) => code),
      ["TALOSCONFIG_UNUSABLE"],
    );
  });

  it("prints a comment on failure, with the arguments as text", async () => {
    for (const args of [["--stack-file", hostile], [`--${hostile}`]]) {
      const { exitCode, stdout } = await run(...request, ...args, "--markdown");
      assert.equal(exitCode, 1);
      assert.match(stdout, /^### ❌/);
      await assertInert(stdout);
    }
  });

  it("refuses two output formats", async () => {
    const { stdout } = await run(...request, "--talosconfig", "nowhere", "--json", "--markdown");
    assert.match(stdout, /^\{.*COMMAND_LINE_WRONG/);
  });

  it("attributes an invalid setting to the stack file, by its whole key", async () => {
    writeFileSync(join(directory, "Pulumi.yaml"), "name: cluster\n");
    writeFileSync(
      join(directory, "Pulumi.dev.yaml"),
      "config:\n  cluster:after: { stack: canary }\n",
    );
    const { stderr } = await run(
      ...request,
      "--talosconfig",
      "nowhere",
      "--stack-file",
      "Pulumi.dev.yaml",
    );
    assert.match(stderr, /Pulumi\.dev\.yaml: after\b[^]*INPUTS_WRONG/);
  });

  it("never prints the contents of a talosconfig", async () => {
    const secret = "LS0tLS1CRUdJTiBQUklWQVRF";
    writeFileSync(
      join(directory, "talosconfig"),
      `context: a\ncontexts:\n  a:\n    endpoints: [127.0.0.1]\n    ca: ${secret}\n    crt: ${secret}\n    key: ${secret}\n`,
    );
    writeFileSync(join(directory, "Pulumi.yaml"), "name: cluster\n");
    writeFileSync(
      join(directory, "Pulumi.dev.yaml"),
      `config:\n  cluster:talosconfig: ${secret}\n  cluster:kubeconfig: ${secret}\n`,
    );
    for (const args of [
      ["--talosconfig", "talosconfig"],
      ["--stack-file", "Pulumi.dev.yaml"],
    ]) {
      const { exitCode, stdout, stderr } = await run(...request, ...args, "--json");
      assert.equal(exitCode, 1);
      assert.ok(!`${stdout}${stderr}`.includes(secret));
    }
  });
});
