import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

const script = join(__dirname, "../../../../../provider/adapters/system/remover.js");

describe("remover", () => {
  let parent: string;
  beforeEach(() => {
    parent = mkdtempSync(join(tmpdir(), "remover-test-"));
  });
  afterEach(() => {
    rmSync(parent, { recursive: true, force: true });
  });

  it("removes the folder with all that is in it when its standard input closes, and ends", async () => {
    const folder = join(parent, "secrets");
    mkdirSync(join(folder, "deeper"), { recursive: true });
    writeFileSync(join(folder, "deeper", "talosconfig"), "secret");
    const remover = spawn(process.execPath, [script, folder], { stdio: ["pipe", "pipe", "pipe"] });
    remover.stdin.end();
    assert.deepEqual(await once(remover, "exit"), [0, null]);
    assert.equal(existsSync(folder), false);
    assert.equal(existsSync(parent), true);
  });

  it("ends well where the folder is gone already", async () => {
    const remover = spawn(process.execPath, [script, join(parent, "absent")], { stdio: "ignore" });
    assert.deepEqual(await once(remover, "exit"), [0, null]);
  });
});
