import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { restoreHelpCommand } from "../../../../cli/backup/restore-help";

const run = (...words: readonly string[]) =>
  executeCommandLine(
    ["restore-help", ...words],
    { commands: [restoreHelpCommand], version: "1.2.3" },
    plainTerminal(tmpdir()),
  );

// The script is tested in ./restore, and run against clusters in test/integration/wire/restore-help.slow.test.ts.
describe("restore-help", () => {
  it("reports all that is missing at once", async () => {
    const { exitCode, stdout, stderr } = await run("--identity", "x");
    assert.deepEqual([exitCode, stdout], [1, ""]);
    assert.match(stderr, /the snapshot is missing/);
    assert.match(stderr, /--talosconfig is required/);
  });

  it("rejects a secret passed as a path or URL, which would end up in the script", async () => {
    for (const [flag, secret] of [
      ["--identity", "AGE-SECRET-KEY-1MARKER"],
      ["--endpoint", "https://me:MARKER@s3.example.org"],
      ["--endpoint", "https://s3.example.org?sig=MARKER"],
    ] as const) {
      const { stderr } = await run("a.snapshot.age", "--talosconfig", "nowhere", flag, secret);
      assert.match(stderr, new RegExp(`${flag} (?:is the content of a file|contains credentials)`));
      assert.doesNotMatch(stderr, /MARKER/);
    }
  });

  it("reports an unusable talosconfig", async () => {
    const { exitCode, stderr } = await run("a.snapshot", "--talosconfig", "nowhere");
    assert.equal(exitCode, 1);
    assert.match(stderr, /Code: TALOSCONFIG_UNUSABLE/);
  });
});
