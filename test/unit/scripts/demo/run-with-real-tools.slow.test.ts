import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { findRealTools } from "../../../../scripts/demo/real-tools";
import { currentHost } from "../../../../scripts/environment";
import { parseScenario } from "../../../../scripts/demo/scenario";
import { runRehearsal } from "../../../../scripts/demo/run-rehearsal";
import { runStorage } from "../../../../scripts/demo/run-storage";
import { runWithRealTools } from "../../../../scripts/demo/run-with-real-tools";
import { projectRoot } from "../../../../scripts/project-root";
import { removeDirectory } from "../../../support/remove-directory";

describe("the demo with real tools", () => {
  const directory = join(projectRoot(), "scratch", `demo-${randomBytes(4).toString("hex")}`);

  after(() => {
    removeDirectory(directory);
  });

  const outputOf = async (run: typeof runStorage, ...commandLine: string[]): Promise<string> => {
    const scenario = parseScenario(commandLine);
    const tools = await findRealTools(scenario, currentHost());
    assert.ok(tools.kind === "found");
    const lines: string[] = [];
    const print = (text: string) => lines.push(text);
    const exitCode = await run(scenario, { tools, print, directory, onOutput: print });
    const text = lines.join("\n");
    assert.equal(exitCode, 0, text);
    assert.doesNotMatch(text, /ExperimentalWarning/);
    return text;
  };

  it("adopts, previews and upgrades a cluster, and the simulator confirms the result", async () => {
    const text = await outputOf(runWithRealTools, "--nodes", "1+1", "--proof", "restore");
    assert.match(text, /~ talosVersion\s*: "1\.12\.0" => "1\.13\.0"/);
    assert.match(await readFile(join(directory, "output.log"), "utf8"), /Previewing update/);
    assert.match(text, /The simulator confirms every version, and no invariant was violated\./);
    assert.match(text, /revision \d+, \d+ keys, restored in \d+\.\d s/);
    assert.match(text, /Backup: .*\.snapshot\.age \(\d+ bytes, verification level: restore\)/);
  });

  it("waits for storage, stops at a failing health check after one node, and resumes", async () => {
    const text = await outputOf(runStorage, "--scenario", "storage", "--nodes", "1+1");
    assert.match(
      text,
      /HEALTH_ERR[^]*The flag noout is clear, and Talos 1\.13\.0 is on 1 of 2 nodes/,
    );
    assert.match(text, /The flag noout is clear, and Talos 1\.13\.0 is on 2 of 2 nodes\./);
    assert.match(text, /The simulator confirms every version, and no invariant was violated\./);
  });

  it("rehearses an upgrade, runs it, and compares the two in the report", async () => {
    const text = await outputOf(runRehearsal, "--scenario", "rehearse", "--nodes", "1+1");
    assert.match(text, /Simulated upgrade \(\d+ runs\)\n {2}Duration: +~\d+ min/);
    assert.match(text, /The simulator confirms every version, and no invariant was violated\./);
    assert.match(text, /Rehearsed: \d+ .*; nodes in the same order/);
    assert.match(await readFile(join(directory, "report.html"), "utf8"), /<h2>Rehearsal<\/h2>/);
  });
});
