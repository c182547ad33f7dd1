import assert from "node:assert/strict";
import fc from "fast-check";
import {
  completionKey,
  parseCommandLine,
  type Program,
} from "../../../../cli/command-line/parse-command-line";
import type { Command, ParsedArguments } from "../../../../cli/command-line/command";
import { assertLike } from "../../../support/assert-like";
import { rowsOf } from "../../../support/rows-of";
import { given } from "./given";

const nothing = () => Promise.resolve({ kind: "invalid", validationErrors: [] } as const);

const path: Command = {
  name: "path",
  summary: "show the way",
  flags: {
    from: { kind: "text", description: "what runs" },
    allow: { kind: "list", description: "accept a hazard", choices: ["downgrade", "force-drain"] },
    json: { kind: "switch", description: "print JSON" },
  },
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

const validationErrorsOf = (line: string): readonly string[] => {
  const parsed = parse(line);
  assert.ok(parsed.kind !== "text");
  return parsed.validationErrors.map(({ property, reason }) => `${property} ${reason}`);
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
    ["completion zsh", given({ positional: "zsh" })],
    ["completion", given({})],
  ];
  for (const [line, expected] of lines) {
    it(`reads ${line}`, () => {
      const parsed = parse(line);
      assert.equal(parsed.kind, "command");
      assert.ok(line.includes(parsed.command.name));
      assert.deepEqual(parsed.given, expected);
      assert.deepEqual(parsed.validationErrors, []);
    });
  }

  const wrong = rowsOf(`
    path --wxyz --alow  | --wxyz … path: … --from, --allow, --json, --help, --version | --alow … path: … --allow?
    path --allow --from | --from needs a value | --allow needs a value
    path --from=1 --from 2 --allow= --json=yes | --from … more than once | --allow needs a value | --json takes no value
    path north --from --allow a b -q | "north" … after path | "b" … after path | -q … --from, --allow, --json, --help, --version | --from needs a value
    path --no-json      | --no-json … --from, --allow, --json, --help, --version
    path -- --toString  | "--toString" … after path
    pth                 | "pth" … command: … path?
    upgrade --from 1    | "upgrade" … command: … path, completion
    --json              | … missing: … path, completion
  `);
  for (const [line = "", ...validationErrors] of wrong) {
    it(`reports every error in ${line}`, () => {
      assertLike(validationErrorsOf(line), validationErrors);
    });
  }

  it("rejects properties of Object.prototype as flags", () => {
    for (const name of Object.getOwnPropertyNames(Object.prototype)) {
      const [invalid = "", ...others] = validationErrorsOf(`path --from 1 --${name} --json`);
      assert.ok(invalid.startsWith(`--${name} is not a flag`), invalid);
      assert.deepEqual(others, []);
    }
  });

  it("never throws for any input", () => {
    const known = "path completion constructor --from --allow --json --help -- - --__proto__";
    const words = fc.oneof(fc.string(), fc.constantFrom(...known.split(" ")));
    fc.assert(
      fc.property(fc.array(words, { maxLength: 6 }), (line) => {
        const { kind } = parseCommandLine(line, program);
        assert.ok(["text", "command", "no-command"].includes(kind));
      }),
    );
  });

  it("prints the version", () => {
    assert.deepEqual(textOf("--version"), ["1.2.3", ""]);
    assert.deepEqual(textOf("path --version"), ["1.2.3", ""]);
  });

  it("matches the golden output of the program's help", () => {
    assert.deepEqual(textOf("--help"), [
      "pulumi-talos-upgrade <command> [flags]",
      "",
      "Plans and checks upgrades of Talos Linux clusters. Only stop, pause, resume and",
      "unlock change anything in a cluster.",
      "",
      "Commands:",
      "  path                show the way",
      "  completion <shell>  print a script",
      "",
      "For flags and examples, run:",
      "npx --no-install pulumi-talos-upgrade help <command>",
      "",
    ]);
  });

  it("matches the golden output of a command's help", () => {
    assert.deepEqual(textOf("path --help"), [
      "pulumi-talos-upgrade path [flags]",
      "",
      "Show the way.",
      "",
      "Flags:",
      "  --from <from>    what runs",
      "  --allow <allow>  accept a hazard",
      "  --json           print JSON",
      "  -h, --help       show this help",
      "",
      "Examples:",
      "  # the way from 1",
      "  npx --no-install pulumi-talos-upgrade path --from 1",
      "",
      "Exit codes: 0 when nothing is pending, 2 when something is, 1 when it is refused",
      "or fails.",
      "",
    ]);
  });
});

describe("completion", () => {
  // The input up to the cursor, and the expected candidates.
  const offers: readonly [string, string][] = [
    ["", "path completion verify"],
    ["path --from 1 --", "--allow --json --help"],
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
