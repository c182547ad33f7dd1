import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { answerTo } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { restoreHelpCommand } from "../../../../cli/backup/restore-help";

const ask = (...words: readonly string[]) =>
  answerTo(
    ["restore-help", ...words],
    { commands: [restoreHelpCommand], version: "1.2.3" },
    plainTerminal(tmpdir()),
  );

// What it prints is tested in test/cli/restore; test/integration/wire/restore-help.slow.test.ts recovers clusters by it.
describe("restore-help", () => {
  it("tells everything that is wrong at once", async () => {
    const { exitCode, stdout, stderr } = await ask("--identiy", "x");
    assert.deepEqual([exitCode, stdout], [1, ""]);
    assert.match(stderr, /the snapshot is missing/);
    assert.match(stderr, /--identiy is not a flag of restore-help: did you mean --identity\?/);
    assert.match(stderr, /--talosconfig is required/);
  });

  it("takes no secret in place of a path or address, which would stand in the commands", async () => {
    for (const [flag, secret] of [
      ["--identity", "AGE-SECRET-KEY-1MARKER"],
      ["--endpoint", "https://me:MARKER@s3.example.org"],
      ["--endpoint", "https://s3.example.org?sig=MARKER"],
    ] as const) {
      const { stderr } = await ask("a.snapshot.age", "--talosconfig", "nowhere", flag, secret);
      assert.match(stderr, new RegExp(`${flag} (?:is the content of a file|has credentials)`));
      assert.doesNotMatch(stderr, /MARKER/);
    }
  });

  it("tells why a talosconfig cannot be used", async () => {
    const { exitCode, stderr } = await ask("a.snapshot", "--talosconfig", "nowhere");
    assert.equal(exitCode, 1);
    assert.match(stderr, /Code: TALOSCONFIG_UNUSABLE/);
  });
});
