import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { executeCommandLine } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { backupCommand } from "../../../../cli/backup/backup";
import { tempDirectory } from "../../../support/temp-directory";

const run = (...words: readonly string[]) =>
  executeCommandLine(
    ["backup", ...words],
    { commands: [backupCommand], version: "1.2.3" },
    plainTerminal(tmpdir()),
  );

// Taking backups is tested with the real talosctl in test/integration/wire/backup-commands.slow.test.ts.
describe("backup", () => {
  it("reports all invalid values at once, and requires no versions", async () => {
    const { exitCode, stdout, stderr } = await run("--level", "deep");
    assert.deepEqual([exitCode, stdout], [1, ""]);
    assert.match(stderr, /--level "deep" .*verification level/);
    assert.match(stderr, /--talosconfig is required/);
    assert.doesNotMatch(stderr, /--talos |--kubernetes /);
  });

  it("rejects a directory that contains the program, which git would then ignore", async () => {
    for (const dir of [".", ".."]) {
      const { exitCode, stderr } = await run("--talosconfig", "nowhere", "--directory", dir);
      assert.equal(exitCode, 1);
      assert.match(stderr, /--directory .* contains the program itself/);
    }
  });

  it("rejects access flags with --config, and reports the file's errors by property", async () => {
    const dir = tempDirectory();
    const path = join(dir, "backup.yaml");
    writeFileSync(path, "backup: { proof: deep }\nclusterStack: a/b/c\n");
    const { exitCode, stderr } = await run("--config", path, "--talosconfig", "x");
    rmSync(dir, { recursive: true });
    assert.equal(exitCode, 1);
    assert.match(stderr, /--talosconfig cannot be used with --config/);
    assert.match(stderr, /backup\.yaml: clusterStack .*known setting/);
    assert.match(stderr, /backup\.yaml: inCluster .*true unless kubeconfigPath/);
    assert.match(stderr, /backup\.yaml: backup\.proof /);
    assert.match(stderr, /backup\.yaml: talosconfig/);
  });

  it("prints a failure in the same JSON shape", async () => {
    const { exitCode, stdout } = await run("--talosconfig", "nowhere", "--json");
    assert.equal(exitCode, 1);
    const { places, problem } = JSON.parse(stdout) as { places: unknown[]; problem: string };
    assert.deepEqual(places, []);
    assert.match(problem, /talosconfig/);
  });
});
