import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { LogSeverity } from "@pulumi/pulumi/proto/engine_pb";
import { type EngineLog, engineLog } from "../../../../../provider/adapters/system/engine-log";
import { type Engine, startEngine } from "./support/fake-engine";

describe("engineLog", () => {
  const urn = "urn:pulumi:dev::p::pulumi-nodejs:dynamic/talos:Cluster::prod";
  let engine: Engine;
  let log: EngineLog;
  let printed: string[];

  beforeEach(async () => {
    engine = await startEngine();
    printed = [];
    log = engineLog({ urn, address: engine.address, print: (line) => printed.push(line) });
  });
  afterEach(() => {
    log.close();
    engine.stop();
  });

  it("sends transient status lines to the stack's row and other lines to the resource", async () => {
    log.status("draining cp-1");
    log.info("backup taken");
    log.warn("cluster unreachable");
    await log.flush();
    const entries = engine.received.map(({ message, severity, ephemeral, urn: row }) => ({
      message,
      severity,
      ephemeral,
      row,
    }));
    assert.deepEqual(entries, [
      { message: "draining cp-1", severity: LogSeverity.INFO, ephemeral: true, row: "" },
      { message: "backup taken", severity: LogSeverity.INFO, ephemeral: false, row: urn },
      { message: "cluster unreachable", severity: LogSeverity.WARNING, ephemeral: false, row: urn },
    ]);
    assert.deepEqual(printed, []);
  });

  it("creates an extra row without a resource", async () => {
    log.row({ label: "cp-1", target: "→1.13.0" }, "reboots, 40 s");
    await log.flush();
    const [entry] = engine.received;
    assert.equal(entry?.urn, "urn:pulumi:dev::p::cp-1::→1.13.0");
    assert.deepEqual([entry.message, entry.ephemeral], ["reboots, 40 s", true]);
  });

  it("sends neither control characters nor Pulumi's color directives", async () => {
    const text = "a\u001b[31m<{%boom%}>\nb";
    log.warn(text);
    log.status(text);
    await log.flush();
    assert.deepEqual(
      engine.received.map(({ message }) => message),
      ["a\\u001b[31m<{ %boom%}>\nb", "a\\u001b[31m<{ %boom%}>\\nb"],
    );
  });

  it("keeps the order of many lines", async () => {
    const lines = Array.from({ length: 200 }, (_, index) => `line ${String(index)}`);
    for (const line of lines) log.status(line);
    await log.flush();
    assert.deepEqual(
      engine.received.map(({ message }) => message),
      lines,
    );
  });

  it("falls back to printing and reports the engine as unreachable once it has stopped", async () => {
    log.info("first");
    await log.flush();
    assert.equal(await log.isReachable(), true);
    engine.stop();
    log.warn("second");
    await log.flush();
    assert.deepEqual(printed, ["warning: second"]);
    assert.equal(await log.isReachable(), false);
  });

  it("prints after it was closed, without throwing", async () => {
    log.close();
    log.info("late");
    await log.flush();
    assert.deepEqual(printed, ["late"]);
  });
});

describe("engineLog without an engine", () => {
  it("prints everything", async () => {
    const printed: string[] = [];
    const log = engineLog({
      urn: undefined,
      address: "--reporter",
      print: (line) => printed.push(line),
    });
    log.status("a");
    log.info("b");
    log.warn("c");
    await log.flush();
    assert.deepEqual(printed, ["a", "b", "warning: c"]);
    assert.equal(await log.isReachable(), true);
  });
});

const moduleFile = join(__dirname, "../../../../../provider/adapters/system/engine-log.js");
const print = `const { printLine } = require(${JSON.stringify(moduleFile)});`;

describe("printLine", () => {
  it("prints to stderr", () => {
    const code = `${print} printLine("one"); printLine("two");`;
    const { stdout, stderr } = spawnSync(process.execPath, ["-e", code], { encoding: "utf8" });
    assert.deepEqual([stdout, stderr], ["", "one\ntwo\n"]);
  });

  it("does not throw if the pipe is closed", async () => {
    const code = `${print}
      process.on("uncaughtException", () => process.exit(7));
      process.stdin.once("close", () => {
        for (let n = 0; n < 1000; n += 1) printLine("a line that nobody reads");
        setTimeout(() => process.exit(3), 50);
      });
      process.stdin.resume();
      console.log("ready");`;
    const child = spawn(process.execPath, ["-e", code], { stdio: ["pipe", "pipe", "pipe"] });
    await once(child.stdout, "data");
    child.stderr.destroy();
    child.stdin.end();
    const [exitCode] = (await once(child, "exit")) as [number];
    assert.equal(exitCode, 3);
  });
});
