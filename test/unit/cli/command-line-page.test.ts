import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { allCommands as commands } from "../../../cli/all-commands";
import { parseCommandLine } from "../../../cli/command-line/parse-command-line";
import { maxManifestLength } from "../../../provider/backup/manifest";
import { maxFileLength } from "../../../provider/model/parse-yaml";
import { describeLimit, fileLimits } from "../../../provider/ports/file-limits";
import { projectRoot } from "../../../scripts/project-root";

const page = readFileSync(join(projectRoot(process.cwd()), "docs", "command-line.md"), "utf8");
const program = { commands, version: "1.2.3", columns: 80 };

/** The arguments after the executable's name, without shell redirections. */
function wordsOf(line: string): readonly string[] {
  return line.replace(/ >.*$/, "").split(" ").slice(3);
}

const validationErrorsOf = (words: readonly string[]) => {
  const parsed = parseCommandLine(words, program);
  return parsed.kind === "invalid" ? [parsed.problem] : [];
};

describe("the command-line reference", () => {
  it("contains only valid command lines", () => {
    const lines = page
      .split("\n")
      .filter((line) => line.startsWith("npx --no-install pulumi-talos-upgrade"));
    assert.ok(lines.length >= 5);
    for (const line of lines) assert.deepEqual(validationErrorsOf(wordsOf(line)), [], line);
  });

  it("states every file size limit", () => {
    const limits = [
      ...Object.values(fileLimits).map(describeLimit),
      `${maxManifestLength / 1024} KiB`,
      `${maxFileLength.toLocaleString("en")} characters`,
    ];
    for (const limit of limits) assert.ok(page.includes(` ${limit}`), limit);
  });

  it("lists exactly the commands that have --json", () => {
    const [, table = ""] = /^## JSON output\n([^]*?)^## /m.exec(page) ?? [];
    for (const { name, flags } of commands)
      assert.equal(table.includes(`\n| \`${name}\` `), "json" in flags, name);
  });

  it("names every command and every flag", () => {
    for (const { name, flags } of commands) {
      assert.ok(page.includes(`## ${name}\n`), name);
      for (const [flag] of Object.entries(flags)) assert.ok(page.includes(`--${flag}`), flag);
    }
  });
});

describe("the help of each command", () => {
  it("fits 80 columns", () => {
    for (const words of [[], ...commands.map(({ name }) => [name, "--help"])]) {
      const help = parseCommandLine(words, program);
      assert.equal(help.kind, "text");
      for (const line of help.text.split("\n")) assert.ok(line.length <= 80, line);
    }
  });

  for (const [short, long] of [
    ["-h", "--help"],
    ["help", "--help"],
    ["plan -h", "plan --help"],
    ["help plan", "plan --help"],
    ["status -s prod", "status --stack prod"],
    ["status -s=prod", "status --stack prod"],
    ["-s prod status", "status --stack prod"],
  ] as const)
    it(`treats ${short} as ${long}`, () => {
      const parse = (line: string) => parseCommandLine(line.split(" "), program);
      assert.deepEqual(parse(short), parse(long));
    });

  it("contains only valid examples", () => {
    for (const { name, examples } of commands) {
      assert.ok(examples.length > 0, name);
      for (const [line] of examples) {
        assert.deepEqual(validationErrorsOf(line.replace(/ >.*$/, "").split(" ")), [], line);
      }
    }
  });
});
