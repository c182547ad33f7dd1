import assert from "node:assert/strict";
import { completionCommand } from "../../../../cli/commands/completion";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { given } from "../command-line/given";
import { assertLike } from "../../../support/assert-like";

const prepare = (positional?: string) =>
  completionCommand.prepare(
    given(positional === undefined ? {} : { positional }),
    plainTerminal("/"),
  );

async function scriptFor(shell: string): Promise<string> {
  const prepared = await prepare(shell);
  if (prepared.kind === "invalid") throw new Error(`${shell} is not known`);
  const { exitCode, stdout, stderr } = await prepared.run();
  assert.deepEqual({ exitCode, stderr }, { exitCode: 0, stderr: "" });
  return stdout;
}

describe("completion", () => {
  it("prints a completion script for each shell", async () => {
    const bash = await scriptFor("bash");
    assert.match(bash, /\ncomplete -o bashdefault -o default -F \S+ pulumi-talos-upgrade\n$/);
    assert.match(bash, /"\$\{COMP_WORDS\[0\]\}" --get-yargs-completions/);
    const zsh = await scriptFor("zsh");
    assert.match(zsh, /^#compdef pulumi-talos-upgrade\n/);
    assert.match(zsh, /"\$\{words\[1\]\}" --get-yargs-completions/);
  });

  it("rejects a missing or unsupported shell", async () => {
    assert.deepEqual(await prepare(), {
      kind: "invalid",
      validationErrors: [{ property: "a shell", reason: "is missing: use bash or zsh" }],
    });
    assertLike(await prepare("fish"), {
      kind: "invalid",
      validationErrors: [{ property: '"fish"', reason: "… bash or zsh" }],
    });
  });
});
