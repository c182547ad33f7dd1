import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exec } from "../../../../../provider/adapters/talosctl/exec";
import { realTalosctl } from "../talosctl/real-talosctl";

const moduleFile = join(__dirname, "../../../../../provider/adapters/talosctl/exec.js");

describe("supervisor", () => {
  let folder: string;
  let us: ChildProcess | undefined;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "supervisor-test-"));
  });
  afterEach(() => {
    us?.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true });
  });

  const start = (path: string, given: readonly string[], more: { deadlineMs?: number } = {}) =>
    exec(
      { path, arguments: given, environment: { PATH: "/bin:/usr/bin" }, supervision: {} },
      { graceMs: 5_000, deadlineMs: 120_000, ...more },
    );
  const shell = (script: string, more: { deadlineMs?: number } = {}) =>
    start("/bin/sh", ["-c", script], more);

  /** Another process that runs a program as we do, and tells its first line. */
  async function runElsewhere(path: string, given: readonly string[]): Promise<ChildProcess> {
    const program = {
      path,
      arguments: given,
      environment: { PATH: "/bin:/usr/bin", HOME: folder },
      supervision: {
        secretsFolder: join(folder, "secrets"),
        unfinishedFile: join(folder, "half"),
      },
    };
    us = spawn(
      process.execPath,
      [
        "-e",
        `const { mkdirSync, writeFileSync } = require("node:fs");
        mkdirSync(${JSON.stringify(join(folder, "secrets"))});
        require(${JSON.stringify(moduleFile)}).exec(${JSON.stringify(program)}, { deadlineMs: 60000, onLine: console.log });
        console.log("begun");`,
      ],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
    await new Promise((resolve) => us?.stdout?.once("data", resolve));
    return us;
  }

  it("gives streams and exit codes on as they are", async () => {
    const result = await shell("echo out; echo err >&2; exit 3");
    assert.deepEqual(
      [result.stdout, result.stderr, result.exitCode, result.signal, result.timedOut],
      ["out\n", "err\n", 3, undefined, false],
    );
  });

  it("tells the signal that ended the program", async () => {
    const result = await shell("kill -TERM $$");
    assert.deepEqual([result.exitCode, result.signal], [undefined, "SIGTERM"]);
  });

  it("hands the interrupt of the deadline on, once", async () => {
    const script = "trap 'echo interrupted; exit 0' INT; echo up; while :; do sleep 0.05; done";
    const result = await shell(script, { deadlineMs: 10_000 });
    assert.deepEqual(
      [result.timedOut, result.exitCode, result.stdout],
      [true, undefined, "up\ninterrupted\n"],
    );
  });

  it("kills what does not end after the interrupt, with all that it started", async () => {
    const pidFile = join(folder, "pid");
    const script = `trap 'echo no' INT; sleep 60 & echo $! > ${pidFile}; while :; do sleep 0.05; done`;
    const result = await shell(script, { deadlineMs: 10_000 });
    assert.deepEqual([result.timedOut, result.signal, result.stdout], [true, "SIGKILL", "no\n"]);
    await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
  });

  it("is done when the program is, and ends what that left running", async () => {
    const pidFile = join(folder, "pid");
    const left = "(trap '' INT TERM; while :; do sleep 0.05; done)";
    const { exitCode, timedOut, stdout } = await shell(
      `${left} & echo $! > ${pidFile}; echo ready; exit 3`,
    );
    assert.deepEqual([exitCode, timedOut, stdout], [3, false, "ready\n"]);
    await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
  });

  it("is left out on Windows, which has no groups and ends by itself what we have started", async () => {
    const platform = Object.getOwnPropertyDescriptor(process, "platform") ?? {};
    Object.defineProperty(process, "platform", { ...platform, value: "win32" });
    try {
      assert.equal((await shell("echo $PPID")).stdout, `${String(process.pid)}\n`);
    } finally {
      Object.defineProperty(process, "platform", platform);
    }
  });

  it("lets what reads from the program read it to its end", async () => {
    const pipe = join(folder, "pipe");
    const script = `mkfifo ${pipe}; (cat ${pipe}; echo end) & echo last > ${pipe}`;
    assert.equal((await shell(script)).stdout, "last\nend\n");
  });

  it("ends the program also where it is interrupted as soon as that runs", async () => {
    const files = ["a", "b", "c", "d", "e"].map((name) => join(folder, name));
    const script = (file: string) => `echo $$ > ${file}; kill -INT $PPID; exec sleep 60`;
    await Promise.all(files.map((file) => shell(script(file))));
    for (const file of files) await waitUntilGone(Number(readFileSync(file, "utf8")));
  });

  it("says why a program cannot be started", async () => {
    await assert.rejects(start(join(folder, "absent"), []), /there is no such file/);
    const notExecutable = join(folder, "talosctl");
    writeFileSync(notExecutable, "text", { mode: 0o600 });
    await assert.rejects(start(notExecutable, []), /is not executable[\s\S]*TALOSCTL_NOT_STARTED/);
  });

  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    it(`ends a program that ignores signals when we die of ${signal}, and removes the secrets and what it was writing`, async () => {
      const pidFile = join(folder, "pid");
      const script = `trap '' INT TERM HUP; echo $$ > ${pidFile}; echo up; while :; do mkdir -p ${join(folder, "secrets")}; echo more >> ${join(folder, "half")}; sleep 0.05; done`;
      const other = await runElsewhere("/bin/sh", ["-c", script]);
      await waitUntil(() => existsSync(pidFile) && readFileSync(pidFile, "utf8").endsWith("\n"));
      other.kill(signal);
      await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
      await waitUntil(() => !["secrets", "half"].some((name) => existsSync(join(folder, name))));
    });
  }

  it("ends the real talosctl when we are killed", async function () {
    const path = await realTalosctl(this, "1.13.0");
    // It takes the call and never answers: talosctl waits for it.
    const silent = createServer((socket) => socket.on("error", () => undefined).resume());
    const called = new Promise((resolve) => silent.once("connection", resolve));
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const { port } = silent.address() as AddressInfo;
    const talosconfig = join(folder, "talosconfig");
    writeFileSync(talosconfig, `context: t\ncontexts: {t: {endpoints: ["127.0.0.1:${port}"]}}\n`);
    const pidFile = join(folder, "pid");
    const upgrade = `"${path}" upgrade --talosconfig "${talosconfig}" --nodes 10.0.0.2 --image a/b:v1`;
    const other = await runElsewhere("/bin/sh", ["-c", `echo $$ > ${pidFile}; exec ${upgrade}`]);
    await called;
    other.kill("SIGKILL");
    await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
    assert.equal(existsSync(join(folder, "secrets")), false);
    silent.close();
  });
});

async function waitUntil(holds: () => boolean): Promise<void> {
  while (!holds()) await new Promise((resolve) => setTimeout(resolve, 20));
}

function waitUntilGone(pid: number): Promise<void> {
  return waitUntil(() => {
    try {
      process.kill(pid, 0);
      return false;
    } catch {
      return true;
    }
  });
}
