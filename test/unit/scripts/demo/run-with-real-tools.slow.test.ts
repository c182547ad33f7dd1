import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { findRealTools } from "../../../../scripts/demo/real-tools";
import { currentHost } from "../../../../scripts/environment";
import { parseScenario } from "../../../../scripts/demo/scenario";
import { tellRehearsal } from "../../../../scripts/demo/run-rehearsal";
import { tellStorage } from "../../../../scripts/demo/run-storage";
import { tellWithRealTools } from "../../../../scripts/demo/run-with-real-tools";
import { projectRoot } from "../../../../scripts/project-root";
import { removeFolder } from "../../../support/remove-folder";

describe("the demo with real tools", () => {
  const folder = join(projectRoot(), "scratch", `demo-${randomBytes(4).toString("hex")}`);

  after(() => {
    removeFolder(folder);
  });

  const told = async (tell: typeof tellStorage, ...commandLine: string[]): Promise<string> => {
    const scenario = parseScenario(commandLine);
    const tools = await findRealTools(scenario, currentHost());
    assert.ok(tools.kind === "found");
    const said: string[] = [];
    const say = (text: string) => said.push(text);
    const exitCode = await tell(scenario, { tools, say, folder, onOutput: say });
    const text = said.join("\n");
    assert.equal(exitCode, 0, text);
    return text;
  };

  it("adopts, previews, upgrades and previews again, and the sandbox confirms it", async () => {
    const text = await told(tellWithRealTools, "--nodes", "1+1", "--proof", "restore");
    assert.match(text, /~ talosVersion\s*: "1\.12\.0" => "1\.13\.0"/);
    assert.match(text, /\$ pulumi preview --expect-no-changes/);
    assert.match(text, /The sandbox confirms every version, and no invariant was violated\./);
    assert.match(text, /revision \d+, \d+ keys, restored in \d+\.\d s/);
    assert.match(text, /Backup: .*\.snapshot \(\d+ bytes, proven by restore\)/);
  });

  it("waits for the storage, is stopped by a health check with one node upgraded, and goes on", async () => {
    const text = await told(tellStorage, "--story", "storage", "--nodes", "1+1");
    assert.match(
      text,
      /HEALTH_ERR[^]*The flag noout is clear, and Talos 1\.13\.0 is on 1 of 2 nodes/,
    );
    assert.match(text, /The flag noout is clear, and Talos 1\.13\.0 is on 2 of 2 nodes\./);
    assert.match(text, /The sandbox confirms every version, and no invariant was violated\./);
  });

  it("rehearses an upgrade, does it, and draws both beside each other", async () => {
    const text = await told(tellRehearsal, "--story", "rehearse", "--nodes", "1+1");
    assert.match(text, /Simulated upgrade \(\d+ runs\)\n {2}Duration: +~\d+ min/);
    assert.match(text, /The sandbox confirms every version, and no invariant was violated\./);
    assert.match(text, /Rehearsed: \d+ .*; nodes in the same order/);
    assert.match(await readFile(join(folder, "report.html"), "utf8"), /As it was rehearsed/);
  });
});
