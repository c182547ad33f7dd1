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

  it("removes the directory recursively and exits when stdin closes", async () => {
    const directory = join(parent, "secrets");
    mkdirSync(join(directory, "deeper"), { recursive: true });
    writeFileSync(join(directory, "deeper", "talosconfig"), "secret");
    const remover = spawn(process.execPath, [script, directory], {
      stdio: ["pipe", "pipe", "pipe"],
    });
    remover.stdin.end();
    assert.deepEqual(await once(remover, "exit"), [0, null]);
    assert.equal(existsSync(directory), false);
    assert.equal(existsSync(parent), true);
  });

  it("exits with 0 if the directory no longer exists", async () => {
    const remover = spawn(process.execPath, [script, join(parent, "absent")], { stdio: "ignore" });
    assert.deepEqual(await once(remover, "exit"), [0, null]);
  });
});
