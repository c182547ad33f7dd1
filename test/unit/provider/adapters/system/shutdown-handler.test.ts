import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import {
  onShutdownSignal,
  shutdownTimeoutMs,
} from "../../../../../provider/adapters/system/shutdown-handler";

const moduleFile = join(__dirname, "../../../../../provider/adapters/system/shutdown-handler.js");

/** Runs the code in a child process and returns its exit status and output. */
function run(code: string): {
  readonly status: number | null;
  signal: string | null;
  text: string;
} {
  const full = `const { ${onShutdownSignal.name}: onShutdownSignal } = require(${JSON.stringify(moduleFile)});
    const { writeSync } = require("node:fs");
    setInterval(() => {}, 1000);
    ${code}`;
  const result = spawnSync(process.execPath, ["-e", full], { encoding: "utf8" });
  return { status: result.status, signal: result.signal, text: result.stdout };
}

describe("onShutdownSignal", () => {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) {
    it(`runs every action once and lets ${signal} terminate the process`, () => {
      const ended = run(`
        onShutdownSignal((signal) => writeSync(1, "one " + signal + "\\n"));
        onShutdownSignal((signal) => writeSync(1, "two " + signal + "\\n"));
        process.kill(process.pid, "${signal}");`);
      assert.deepEqual(ended, { status: null, signal, text: `one ${signal}\ntwo ${signal}\n` });
    });
  }

  it("awaits an asynchronous action before the signal terminates the process", () => {
    const ended = run(`
      onShutdownSignal(async () => {
        await new Promise((resolve) => setTimeout(resolve, 20));
        writeSync(1, "waited\\n");
        await Promise.reject(new Error("unheard"));
      });
      process.kill(process.pid, "SIGTERM");`);
    assert.deepEqual(ended, { status: null, signal: "SIGTERM", text: "waited\n" });
  });

  it("stops waiting after the timeout or on a second signal", () => {
    const begun = performance.now();
    const late = run(`
      onShutdownSignal(() => new Promise(() => {}));
      process.kill(process.pid, "SIGINT");`);
    assert.equal(late.signal, "SIGINT");
    assert.ok(performance.now() - begun >= shutdownTimeoutMs);
    const twice = run(`
      onShutdownSignal(() => {
        setTimeout(() => process.kill(process.pid, "SIGTERM"), 20);
        return new Promise(() => setTimeout(() => writeSync(1, "too late"), 30_000));
      });
      process.kill(process.pid, "SIGINT");`);
    assert.deepEqual(twice, { status: null, signal: "SIGTERM", text: "" });
  });

  it("exits explicitly as PID 1, which ignores unhandled signals", () => {
    for (const action of ["() => undefined", "async () => undefined"]) {
      const ended = run(`
        Object.defineProperty(process, "pid", { value: 1 });
        process.kill = () => true;
        setTimeout(() => process.exit(1), 30_000);
        onShutdownSignal(${action});
        process.emit("SIGTERM", "SIGTERM");`);
      assert.deepEqual(ended, { status: 128 + 15, signal: null, text: "" });
    }
  });

  it("defers to another listener and skips unregistered actions", () => {
    const ended = run(`
      process.on("SIGTERM", () => process.exit(7));
      onShutdownSignal(() => writeSync(1, "kept\\n"));
      onShutdownSignal(() => writeSync(1, "taken back\\n"))();
      process.kill(process.pid, "SIGTERM");`);
    assert.deepEqual(ended, { status: 7, signal: null, text: "kept\n" });
  });

  it("listens only while actions are registered", () => {
    const before = process.listenerCount("SIGTERM");
    const [one, two] = [onShutdownSignal(() => undefined), onShutdownSignal(() => undefined)];
    assert.equal(process.listenerCount("SIGTERM"), before + 1);
    one();
    two();
    assert.equal(process.listenerCount("SIGTERM"), before);
  });
});
