import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { configSetCommand } from "../../../../provider/errors/commands";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import type { CommandResult, Command, PreparedCommand } from "../../../../cli/command-line/command";
import { openTerminal, plainTerminal } from "../../../../cli/command-line/terminal";
import { stackFlags } from "../../../../cli/plan/stack-flags";
import { rememberSecrets } from "../../../../provider/errors/redact";
import { UpgradeError } from "../../../../provider/errors/upgrade-error";
import { assertLike } from "../../../support/assert-like";
import { tempDirectory } from "../../../support/temp-directory";

const built = resolve(__dirname, "../../../../cli/command-line/run-command-line.js");

/** Three commands: one prints a lot and leaks a timer, one hangs until a deadline, and one crashes. */
const program = `
const { runCommandLine } = require(${JSON.stringify(built)});
const answer = { exitCode: 2, stdout: "x".repeat(1_000_000) + "\\n", stderr: "beside\\n" };
const command = {
  name: "long", summary: "say much", flags: {}, examples: [],
  prepare: () => {
    setTimeout(() => undefined, 600_000);
    return Promise.resolve({ kind: "ready", run: () => Promise.resolve(answer) });
  },
};
const hanging = {
  ...command,
  name: "hang",
  prepare: () =>
    new Promise((resolve) => {
      const answer = () => Promise.resolve({ exitCode: 1, stdout: "", stderr: "no answer\\n" });
      setTimeout(() => resolve({ kind: "ready", run: answer }), 100).unref();
    }),
};
const crashing = {
  ...command,
  name: "crash",
  prepare: () => {
    const cause = new Error("token: abcdefghijklmnopqrst");
    void Promise.reject(new Error("no answer from https://me:hunter-two@example.org", { cause }));
    return new Promise(() => undefined);
  },
};
void runCommandLine([command, hanging, crashing]);
`;

describe("runCommandLine", () => {
  const directory = tempDirectory();
  const path = join(directory, "program.js");

  before(() => {
    writeFileSync(path, program);
  });

  const ends: readonly [string, string, number, RegExp][] = [
    ["flushes all output and exits despite a pending timer", "long", 2, /^beside$/],
    ["waits for the deadline of a command that hangs", "hang", 1, /^no answer$/],
    [
      "reports an unhandled rejection without secrets",
      "crash",
      1,
      /^The command crashed\.\nWhy: no answer from https:..\[redacted\]@example(?![^]*(?:hunter|abcdef))/,
    ],
  ];
  for (const [title, name, code, words] of ends) {
    it(title, async () => {
      const { exitCode, stdout, stderr } = await execa("node", [path, name], { reject: false });
      assert.equal(exitCode, code);
      assert.equal(stdout.length, name === "long" ? 1_000_000 : 0);
      assert.match(stderr, words);
    });
  }

  it("exits quietly when the pipe is closed", async () => {
    const line = `${JSON.stringify(process.execPath)} ${JSON.stringify(path)} long | head -c 10`;
    const { stdout, stderr } = await execa("sh", ["-c", line]);
    assert.equal(stdout, "xxxxxxxxxx");
    assert.equal(stderr, "beside");
  });
});

function commandWith(prepare: () => Promise<PreparedCommand>): Command {
  return {
    name: "look",
    summary: "look at it",
    flags: {
      from: { kind: "text", description: "what runs" },
      json: { kind: "switch", description: "print JSON" },
    },
    examples: [],
    prepare,
    failureAsJson: (failure) => ({ refusals: [failure] }),
  };
}

const returning = (result: Partial<CommandResult>) =>
  commandWith(() =>
    Promise.resolve({
      kind: "ready",
      run: () => Promise.resolve({ exitCode: 0, stdout: "", stderr: "", ...result }),
    }),
  );

const failing = (error: Error) =>
  commandWith(() => Promise.resolve({ kind: "ready", run: () => Promise.reject(error) }));

const two = returning({ exitCode: 2, stdout: "two\n" });
const wrong = commandWith(() =>
  Promise.resolve({
    kind: "invalid",
    validationErrors: ["--to", "--from"].map((property) => ({ property, reason: "is required" })),
  }),
);
const unusable = new UpgradeError("STACK_FILE_UNUSABLE", {
  values: { path: "Pulumi.dev.yaml", problem: "there is no such file" },
});

const run = (command: Command, line: string) =>
  executeCommandLine(
    line.split(" "),
    { commands: [command], version: "1.2.3" },
    plainTerminal("/"),
  );

describe("executeCommandLine", () => {
  it("adds the stack of the command line to advice, in text and in JSON", async () => {
    const remedy = configSetCommand("upgradeType", "os");
    const error = new UpgradeError("QUORUM_AT_RISK", {
      values: { node: "", obstacles: "", remedy },
    });
    const command = returning({});
    const failing: Command = {
      ...command,
      flags: { ...command.flags, ...stackFlags },
      prepare: () => Promise.reject(error),
      failureAsJson: (failure) => failure,
    };
    const [eu, us, none] = await Promise.all([
      run(failing, "look --stack eu"),
      run(failing, "look --stack us --json"),
      run(failing, "look"),
    ]);
    assert.match(eu.stderr, /upgradeType os --stack eu$/m);
    assert.match(us.stdout, /upgradeType os --stack us /);
    assert.doesNotMatch(none.stderr, /--stack/);
  });

  it("says that the state of an unreachable cluster is unknown, and not that nothing has changed", async () => {
    const values = { api: "Talos API", reason: "connection timed out" };
    const prepare = () => Promise.reject(new UpgradeError("CLUSTER_UNREACHABLE", { values }));
    const { stderr } = await run({ ...returning({}), prepare }, "look");
    assert.match(stderr, /^Cluster now: unknown/m);
    assert.doesNotMatch(stderr, /Changed so far/);
  });

  const all = `Invalid command line.
Why: 
  --to is required
  --from is required

Changed so far: nothing.
Do next: …
  … pulumi-talos-upgrade look --help
Code: COMMAND_LINE_WRONG
`;
  const unknownCommand = /^Invalid command line[^]*loko[^]*-upgrade --help\n/;
  const cases: readonly [string, Command, string, number, string | RegExp, string | RegExp][] = [
    ["returns the command's result", two, "look", 2, "two\n", ""],
    ["prints the version", two, "--version", 0, "1.2.3\n", ""],
    ["prints help", two, "look --help", 0, /^Usage: pulumi-talos-upgrade look /, ""],
    ["reports the command's validation errors", wrong, "look", 1, "", all],
    ["does not run a command with a syntax error", two, "look a", 1, "", /COMMAND_LINE_WRONG/],
    ["reports an unknown command", two, "loko", 1, "", unknownCommand],
    ["reports catalogued errors", failing(unusable), "look", 1, "", `${unusable.message}\n`],
    [
      "reports other errors with the version and a stack trace",
      failing(new TypeError("x is not a function")),
      "look",
      1,
      "",
      /^The command crashed\.\nWhy: x is not a function\n[^]* \d+\.\d+\.\d+, TypeError\n\s+at /,
    ],
    [
      "keeps the JSON shape on failure",
      two,
      "look --json --from",
      1,
      '{"refusals":[{"code":"COMMAND_LINE_WRONG","message":"Invalid command line. …--from… pulumi-talos-upgrade look --help"}]}\n',
      /--from/,
    ],
  ];
  for (const [title, command, line, exitCode, stdout, stderr] of cases) {
    it(title, async () => {
      const result = await run(command, line);
      assert.equal(result.exitCode, exitCode);
      for (const [actual, expected] of [
        [result.stdout, stdout],
        [result.stderr, stderr],
      ] as const) {
        if (typeof expected === "string") assertLike(actual, expected);
        else assert.match(actual, expected);
      }
    });
  }

  it("does not redact scripts", async () => {
    rememberSecrets("CLUSTER_TOKEN=north-eu-17");
    const script = returning({ stdout: "cp /backups/north-eu-17/etcd .\n" });
    assert.equal((await run(script, "look")).stdout, "cp /backups/[redacted]/etcd .\n");
    const { stdout } = await run({ ...script, printsScript: true }, "look");
    assert.equal(stdout, "cp /backups/north-eu-17/etcd .\n");
  });

  it("redacts secrets and keeps JSON valid", async () => {
    // A password in a URL, and a key that a library truncated.
    const line = "look --from https://me:hunter-two@example.org/";
    const message = "hunter-two is wrong, and -----BEGIN KEY-----\nAbCd";
    const clean = "[redacted] is wrong, and [redacted]";
    const { stdout, stderr } = await run(returning({ stdout: message, stderr: message }), line);
    assert.deepEqual([stdout, stderr], [clean, clean]);
    assert.doesNotMatch((await run(two, "hunter-two")).stderr, /hunter/);
    const json = returning({ stdout: JSON.stringify({ problems: [message], size: 3 }) });
    const actual = await run(json, `${line} --json`);
    assert.deepEqual(JSON.parse(actual.stdout), { problems: [clean], size: 3 });
  });

  it("shows errors in red if colours are enabled", async () => {
    const stream = { isTTY: true };
    const terminal = openTerminal({ directory: "/", variables: {}, stdout: {}, stderr: stream });
    const { stderr } = await executeCommandLine(
      ["x"],
      { commands: [two], version: "1.2.3" },
      terminal,
    );
    assert.ok(stderr.startsWith("\u001b[31mInvalid command line.\u001b[39m\n"));
  });
});
