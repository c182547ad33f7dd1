import assert from "node:assert/strict";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { once } from "node:events";
import { createServer } from "node:net";
import { freePorts, realProcess } from "../../../../simulator/processes/real-process";
import { waitUntil } from "../../../integration/wire/wait-until";

describe("realProcess", () => {
  let directory: string;

  before(async () => {
    directory = await mkdtemp(join(tmpdir(), "process-"));
  });

  after(() => rm(directory, { recursive: true, force: true }));

  it("can be started and killed repeatedly, and appends to its log", async () => {
    const logPath = join(directory, "log");
    const script = "console.log('here'); setInterval(() => undefined, 1e6);";
    const process = realProcess({
      program: globalThis.process.execPath,
      arguments: ["-e", script],
      logPath,
    });
    assert.equal(process.isRunning(), false);
    let printed = "";
    const poll = (): boolean => {
      void readFile(logPath, "utf8").then(
        (text) => (printed = text),
        () => undefined,
      );
      return printed === "here\n".repeat(process.starts());
    };
    for (const time of [1, 2]) {
      process.start();
      process.start();
      assert.deepEqual([process.isRunning(), process.starts()], [true, time]);
      await waitUntil("it has printed", poll);
      process.freeze();
      assert.equal(process.isFrozen(), true);
      process.thaw();
      assert.equal(process.isFrozen(), false);
      await process.kill();
      assert.equal(process.isRunning(), false);
    }
    await process.kill();
  });

  it("is not running if the binary does not exist", async () => {
    const process = realProcess({
      program: join(directory, "none"),
      arguments: [],
      logPath: join(directory, "none.log"),
    });
    process.start();
    await waitUntil("it is over", () => !process.isRunning());
  });
});

describe("freePorts", () => {
  it("returns distinct ports that can be bound", async () => {
    const ports = await freePorts(3);
    assert.equal(new Set(ports).size, 3);
    const server = createServer().listen(ports[0], "127.0.0.1");
    await once(server, "listening");
    await once(server.close(), "close");
  });
});
