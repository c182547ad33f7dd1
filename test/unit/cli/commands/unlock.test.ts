import assert from "node:assert/strict";
import { tmpdir } from "node:os";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { unlockCommand } from "../../../../cli/commands/unlock";

const run = (...words: readonly string[]) =>
  executeCommandLine(
    ["unlock", ...words],
    { commands: [unlockCommand], version: "1.2.3" },
    plainTerminal(tmpdir()),
  );

// What it does to a Lease is tested in test/unit/cli/lease.test.ts and lease-commands.test.ts.
describe("unlock", () => {
  it("requires a talosconfig, but no versions", async () => {
    const { exitCode, stdout, stderr } = await run();
    assert.deepEqual({ exitCode, stdout }, { exitCode: 1, stdout: "" });
    assert.match(stderr, /--talosconfig is required/);
    assert.doesNotMatch(stderr, /--talos |--kubernetes /);
  });
});
