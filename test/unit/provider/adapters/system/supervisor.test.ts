import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { exec } from "../../../../../provider/adapters/talosctl/exec";
import { waitUntil, waitUntilGone } from "../../../../integration/wire/wait-until";
import { tempDirectory } from "../../../../support/temp-directory";
import { realTalosctl } from "../talosctl/real-talosctl";

const moduleFile = join(__dirname, "../../../../../provider/adapters/talosctl/exec.js");

describe("supervisor", () => {
  let directory: string;
  let parent: ChildProcess | undefined;
  beforeEach(() => {
    directory = tempDirectory();
  });
  afterEach(() => {
    parent?.kill("SIGKILL");
  });

  const start = (path: string, args: readonly string[], more: { deadlineMs?: number } = {}) =>
    exec(
      { path, arguments: args, environment: { PATH: "/bin:/usr/bin" }, supervision: {} },
      { graceMs: 5_000, deadlineMs: 120_000, ...more },
    );
  const shell = (script: string, more: { deadlineMs?: number } = {}) =>
    start("/bin/sh", ["-c", script], more);

  /** Starts a separate parent process that runs a supervised command. */
  async function runElsewhere(path: string, args: readonly string[]): Promise<ChildProcess> {
    const program = {
      path,
      arguments: args,
      environment: { PATH: "/bin:/usr/bin", HOME: directory },
      supervision: {
        secretsDirectory: join(directory, "secrets"),
      },
    };
    parent = spawn(
      process.execPath,
      [
        "-e",
        `const { mkdirSync, writeFileSync } = require("node:fs");
        mkdirSync(${JSON.stringify(join(directory, "secrets"))});
        require(${JSON.stringify(moduleFile)}).exec(${JSON.stringify(program)}, { deadlineMs: 60000, onLine: console.log });
        console.log("begun");`,
      ],
      { stdio: ["ignore", "pipe", "inherit"] },
    );
    await new Promise((resolve) => parent?.stdout?.once("data", resolve));
    return parent;
  }

  it("passes streams and exit codes through", async () => {
    const result = await shell("echo out; echo err >&2; exit 3");
    assert.deepEqual(
      [result.stdout, result.stderr, result.exitCode, result.signal, result.timedOut],
      ["out\n", "err\n", 3, undefined, false],
    );
  });

  it("reports the signal that terminated the command", async () => {
    const result = await shell("kill -TERM $$");
    assert.deepEqual([result.exitCode, result.signal], [undefined, "SIGTERM"]);
  });

  it("forwards the deadline's SIGINT once", async () => {
    const script = "trap 'echo interrupted; exit 0' INT; echo up; while :; do sleep 0.05; done";
    const result = await shell(script, { deadlineMs: 10_000 });
    assert.deepEqual(
      [result.timedOut, result.exitCode, result.stdout],
      [true, undefined, "up\ninterrupted\n"],
    );
  });

  it("kills a command that ignores SIGINT, with its descendants", async () => {
    const pidFile = join(directory, "pid");
    const script = `trap 'echo no' INT; sleep 60 & echo $! > ${pidFile}; while :; do sleep 0.05; done`;
    const result = await shell(script, { deadlineMs: 10_000 });
    assert.deepEqual([result.timedOut, result.signal, result.stdout], [true, "SIGKILL", "no\n"]);
    await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
  });

  it("returns when the command exits and terminates its leftover processes", async () => {
    const pidFile = join(directory, "pid");
    const left = "(trap '' INT TERM; while :; do sleep 0.05; done)";
    const { exitCode, timedOut, stdout } = await shell(
      `${left} & echo $! > ${pidFile}; echo ready; exit 3`,
    );
    assert.deepEqual([exitCode, timedOut, stdout], [3, false, "ready\n"]);
    await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
  });

  it("is not used on Windows, which has no process groups", async () => {
    // There, execa starts any other name through cmd.exe.
    const executable = join(directory, "sh.exe");
    symlinkSync("/bin/sh", executable);
    const platform = Object.getOwnPropertyDescriptor(process, "platform") ?? {};
    Object.defineProperty(process, "platform", { ...platform, value: "win32" });
    try {
      assert.equal(
        (await start(executable, ["-c", "echo $PPID"])).stdout,
        `${String(process.pid)}\n`,
      );
    } finally {
      Object.defineProperty(process, "platform", platform);
    }
  });

  it("lets a leftover process finish reading the command's output", async () => {
    const pipe = join(directory, "pipe");
    const script = `mkfifo ${pipe}; (cat ${pipe}; echo end) & echo last > ${pipe}`;
    assert.equal((await shell(script)).stdout, "last\nend\n");
  });

  it("terminates the command even if interrupted immediately after the start", async () => {
    const files = ["a", "b", "c", "d", "e"].map((name) => join(directory, name));
    const script = (file: string) => `echo $$ > ${file}; kill -INT $PPID; exec sleep 60`;
    await Promise.all(files.map((file) => shell(script(file))));
    for (const file of files) await waitUntilGone(Number(readFileSync(file, "utf8")));
  });

  it("reports why a command cannot be started", async () => {
    await assert.rejects(start(join(directory, "absent"), []), /there is no such file/);
    const notExecutable = join(directory, "talosctl");
    writeFileSync(notExecutable, "text", { mode: 0o600 });
    await assert.rejects(start(notExecutable, []), /is not executable[\s\S]*TALOSCTL_NOT_STARTED/);
  });

  for (const signal of ["SIGKILL", "SIGTERM"] as const) {
    it(`terminates a command that ignores signals and removes secrets and partial files if the parent dies of ${signal}`, async () => {
      const pidFile = join(directory, "pid");
      const script = `trap '' INT TERM HUP; echo $$ > ${pidFile}; echo up; while :; do mkdir -p ${join(directory, "secrets")}; sleep 0.05; done`;
      const other = await runElsewhere("/bin/sh", ["-c", script]);
      await waitUntil(
        "the expected state",
        () => existsSync(pidFile) && readFileSync(pidFile, "utf8").endsWith("\n"),
      );
      other.kill(signal);
      await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
      await waitUntil("the expected state", () => !existsSync(join(directory, "secrets")));
    });
  }

  it("terminates the real talosctl if the parent is killed", async function () {
    const path = await realTalosctl(this, "1.13.0");
    // Accepts the connection and never responds, so talosctl keeps waiting.
    const silent = createServer((socket) => socket.on("error", () => undefined).resume());
    const called = new Promise((resolve) => silent.once("connection", resolve));
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const { port } = silent.address() as AddressInfo;
    const talosconfig = join(directory, "talosconfig");
    writeFileSync(talosconfig, `context: t\ncontexts: {t: {endpoints: ["127.0.0.1:${port}"]}}\n`);
    const pidFile = join(directory, "pid");
    const upgrade = `"${path}" upgrade --talosconfig "${talosconfig}" --nodes 10.0.0.2 --image a/b:v1`;
    const other = await runElsewhere("/bin/sh", ["-c", `echo $$ > ${pidFile}; exec ${upgrade}`]);
    await called;
    other.kill("SIGKILL");
    await waitUntilGone(Number(readFileSync(pidFile, "utf8")));
    assert.equal(existsSync(join(directory, "secrets")), false);
    silent.close();
  });
});
