import assert from "node:assert/strict";
import fc from "fast-check";
import { completionKey } from "../../../../cli/command-line/complete";
import { parseCommandLine, type Program } from "../../../../cli/command-line/parse-command-line";
import type { Command, ParsedArguments } from "../../../../cli/command-line/command";
import { rowsOf } from "../../../support/rows-of";
import { given } from "./given";

const nothing = () => Promise.resolve({ kind: "invalid", validationErrors: [] } as const);

const path: Command = {
  name: "path",
  summary: "show the way",
  flags: {
    from: { kind: "text", description: "what runs" },
    allow: { kind: "list", description: "accept a hazard", choices: ["downgrade", "force-drain"] },
    "dry-run": { kind: "switch", description: "change nothing" },
    json: { kind: "switch", description: "print JSON" },
  },
  exclusive: [["from", "dry-run"]],
  examples: [["path --from 1", "the way from 1"]],
  prepare: nothing,
};

const completion: Command = {
  name: "completion",
  summary: "print a script",
  positional: { name: "shell", description: "bash or zsh", choices: ["bash", "zsh"] },
  flags: {},
  examples: [],
  prepare: nothing,
};

const program: Program = { commands: [path, completion], version: "1.2.3", columns: 80 };

const parse = (line: string) => parseCommandLine(line.split(" "), program);

const textOf = (line: string): readonly string[] => {
  const parsed = parse(line);
  assert.equal(parsed.kind, "text");
  return parsed.text.split("\n");
};

const problemOf = (line: string): string => {
  const parsed = parse(line);
  assert.equal(parsed.kind, "invalid");
  return parsed.problem;
};

describe("parseCommandLine", () => {
  const lines: readonly [string, ParsedArguments][] = [
    [
      "path --from=1.30 --allow a --allow b",
      given({ texts: { from: "1.30" }, lists: { allow: ["a", "b"] } }),
    ],
    [
      "--json path --allow a,b,,c",
      given({ lists: { allow: ["a", "b", "c"] }, switches: ["json"] }),
    ],
    // Choices are only for completion; the command validates the value.
    ["path --allow luck", given({ lists: { allow: ["luck"] } })],
    ["path --from=--urgent", given({ texts: { from: "--urgent" } })],
    ["path --from -soon", given({ texts: { from: "-soon" } })],
    ["completion zsh", given({ positional: "zsh" })],
    ["completion", given({})],
  ];
  for (const [line, expected] of lines) {
    it(`reads ${line}`, () => {
      const parsed = parse(line);
      assert.equal(parsed.kind, "command");
      assert.ok(line.includes(parsed.command.name));
      assert.deepEqual(parsed.given, expected);
    });
  }

  // A command line, and what its error must name.
  const wrong = rowsOf(`
    path --alow                | --allow
    path --allow --from        | --allow
    path --allow=              | --allow
    path --from                | --from
    path --from=1 --from 2     | --from
    path --json=yes            | --json takes no value
    path -secret               | two dashes
    path --no-json             | --no-json
    path --from 1 --dry-run    | --dry-run
    path --toString            | --toString
    path north                 | path
    pth                        | path
    upgrade --from 1           | upgrade
    --json                     | --json
    help upgrade               | command
  `);
  for (const [line = "", named = ""] of wrong) {
    it(`rejects ${line}`, () => {
      assert.ok(problemOf(line).includes(named), problemOf(line));
    });
  }

  it("does not quote the value of an unknown flag", () => {
    assert.doesNotMatch(problemOf("path --pasword=it's=hunter2"), /hunter2|it's/);
  });

  it("never throws for any input", () => {
    const known = "path completion constructor --from --allow --json --help -- - --__proto__";
    const words = fc.oneof(fc.string(), fc.constantFrom(...known.split(" ")));
    fc.assert(
      fc.property(fc.array(words, { maxLength: 6 }), (line) => {
        const { kind } = parseCommandLine(line, program);
        assert.ok(["text", "command", "invalid"].includes(kind));
      }),
    );
  });

  it("prints the version", () => {
    assert.deepEqual(textOf("--version"), ["1.2.3", ""]);
    assert.deepEqual(textOf("path --version"), ["1.2.3", ""]);
  });

  it("lists every command in the program's help", () => {
    const help = textOf("--help").join("\n");
    assert.match(help, /^ +path +show the way\n +completion <shell> +print a script$/m);
  });

  it("has the flags, examples and exit codes in a command's help", () => {
    const help = textOf("path --help").join("\n");
    assert.match(help, /--from <from> +what runs[^]*upgrade path --from 1\n[^]*Exit codes: 0/);
  });
});

describe("completion", () => {
  // The input up to the cursor, and the expected candidates.
  const offers: readonly [string, string][] = [
    ["", "path completion verify"],
    ["path --from 1 --", "--allow --dry-run --json --help"],
    ["path --allow ", "downgrade force-drain"],
    ["path --allow for", "force-drain"],
    ["completion ", "bash zsh"],
    ["completion z", "zsh"],
    // The shell completes file names.
    ["path --from ", ""],
    ["path --json --from sta", ""],
    ["verify ", ""],
    ["verify talos-backups/d", ""],
    ["verify --", "--help"],
  ];
  const verify = {
    ...completion,
    name: "verify",
    positional: { name: "file", description: "a file" },
  };
  for (const [typed, offered] of offers) {
    it(`offers ${offered || "nothing"} after "${typed}"`, () => {
      const line = [completionKey, "pulumi-talos-upgrade", ...typed.split(" ")];
      const parsed = parseCommandLine(line, { ...program, commands: [path, completion, verify] });
      assert.equal(parsed.kind, "text");
      assert.equal(parsed.text.trimEnd().replaceAll("\n", " "), offered);
    });
  }
});
