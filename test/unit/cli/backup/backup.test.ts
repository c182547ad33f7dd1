import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { answerTo } from "../../../../cli/command-line/run-command-line";
import { plainTerminal } from "../../../../cli/command-line/terminal";
import { backupCommand } from "../../../../cli/backup/backup";

const ask = (...words: readonly string[]) =>
  answerTo(
    ["backup", ...words],
    { commands: [backupCommand], version: "1.2.3" },
    plainTerminal(tmpdir()),
  );

// What it takes is tested with the real talosctl in test/integration/wire/backup-commands.slow.test.ts.
describe("backup", () => {
  it("tells everything that is wrong at once, and needs no versions", async () => {
    const { exitCode, stdout, stderr } = await ask("--level", "deep", "--directry", "x");
    assert.deepEqual([exitCode, stdout], [1, ""]);
    assert.match(stderr, /--level "deep" is not a level of proof/);
    assert.match(stderr, /--directry is not a flag of backup: did you mean --directory\?/);
    assert.match(stderr, /--talosconfig is required/);
    assert.doesNotMatch(stderr, /--talos |--kubernetes /);
  });

  it("takes no folder that holds the program, which it would hide from git", async () => {
    for (const folder of [".", ".."]) {
      const { exitCode, stderr } = await ask("--talosconfig", "nowhere", "--directory", folder);
      assert.equal(exitCode, 1);
      assert.match(stderr, /--directory .* holds the program itself/);
    }
  });

  it("takes a file with all settings alone, and tells what is wrong in it by its property", async () => {
    const folder = mkdtempSync(join(tmpdir(), "backup-command-"));
    const path = join(folder, "backup.yaml");
    writeFileSync(path, "backup: { proof: deep }\nclusterStack: a/b/c\n");
    const { exitCode, stderr } = await ask("--config", path, "--talosconfig", "x");
    rmSync(folder, { recursive: true });
    assert.equal(exitCode, 1);
    assert.match(stderr, /--talosconfig cannot be used with --config/);
    assert.match(stderr, /backup\.yaml: clusterStack is not a setting of this file/);
    assert.match(stderr, /backup\.yaml: inCluster must be true, or kubeconfigPath/);
    assert.match(stderr, /backup\.yaml: backup\.proof /);
    assert.match(stderr, /backup\.yaml: talosconfig/);
  });

  it("gives programs one shape where it fails", async () => {
    const { exitCode, stdout } = await ask("--talosconfig", "nowhere", "--json");
    assert.equal(exitCode, 1);
    const { places, problem } = JSON.parse(stdout) as { places: unknown[]; problem: string };
    assert.deepEqual(places, []);
    assert.match(problem, /talosconfig/);
  });
});
