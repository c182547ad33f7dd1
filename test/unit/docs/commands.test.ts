import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { allCommands } from "../../../cli/all-commands";
import { parseCommandLine } from "../../../cli/command-line/parse-command-line";
import { parseScenario } from "../../../scripts/demo/scenario";
import { parseSimulatorArguments } from "../../../simulator/control/simulator-arguments";
import { commandsOf, manualPages, readPage, shellBlocksOf, wordsOf } from "../../support/manual";

const manual = manualPages.map(readPage).join("\n");

/** The words that follow `prefix`, for each command that starts with it. */
function argumentsOf(prefix: string): readonly (readonly string[])[] {
  const found = commandsOf(manual).filter((command) => command.startsWith(`${prefix} `));
  assert.notDeepEqual(found, [], prefix);
  return found.map((command) => wordsOf(command.slice(prefix.length)));
}

/** The options in the first column of a page's tables. */
function optionsOf(page: string): readonly (readonly string[])[] {
  return (readPage(page).match(/(?<=^\| `)--[^`]+/gm) ?? assert.fail(page)).map(wordsOf);
}

// test/integration/engine/manual-flags.slow.test.ts checks the flags of pulumi and talosctl.
describe("the commands in the manual", () => {
  it("are valid shell syntax once their placeholders are filled in", () => {
    const blocks = shellBlocksOf(manual);
    assert.ok(blocks.length > 30);
    for (const block of blocks) {
      const input = block.replace(/<[a-z][^<>\n]*>/g, "value");
      const { status, stderr } = spawnSync("sh", ["-n"], { input, encoding: "utf8" });
      assert.equal(status, 0, block + stderr);
    }
  });

  it("are accepted by the command line", () => {
    const program = { commands: allCommands, version: "1.2.3", columns: 80 };
    for (const words of argumentsOf("npx --no-install pulumi-talos-upgrade")) {
      if (words[0] === "<command>") continue;
      const parsed = parseCommandLine(words, program);
      assert.equal(parsed.kind === "invalid" ? parsed.problem : "", "", words.join(" "));
    }
  });

  it("set only arguments that exist", () => {
    const reference = readPage("docs/arguments.md");
    for (const words of argumentsOf("pulumi config set")) {
      const path = words.find((word) => !word.startsWith("--")) ?? "";
      const [name] = path.replace(/^upgrade:/, "").split(/[.[]/);
      assert.ok(reference.includes(`\n- \`${name}\` (`), path);
    }
  });

  it("run only npm scripts of the repository or the template", () => {
    const scripts = ["package.json", "stacks/template/package.json"].flatMap((file) =>
      Object.keys((JSON.parse(readPage(file)) as { scripts: object }).scripts),
    );
    for (const [name = ""] of argumentsOf("npm run")) assert.ok(scripts.includes(name), name);
  });

  it("pass valid options to the sandbox and the demo", () => {
    for (const words of [
      ...argumentsOf("npm run sandbox --"),
      ...optionsOf("docs/getting-started.md"),
    ])
      assert.doesNotThrow(() => parseSimulatorArguments(words), words.join(" "));
    for (const words of optionsOf("scripts/README.md"))
      assert.doesNotThrow(() => parseScenario(words), words.join(" "));
  });
});
