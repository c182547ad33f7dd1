import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { credentials } from "@grpc/grpc-js";
import { ResourceProviderClient } from "@pulumi/pulumi/proto/provider_grpc_pb";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";

const moduleFile = join(__dirname, "../../../../../../provider/adapters/system/engine.js");

/** A dynamic provider server, started as Pulumi starts it. */
export interface ProviderServer {
  /** What the process prints to stderr, line by line. */
  readonly lines: AsyncIterator<string>;
  /** Calls it as the engine does. */
  call(method: "cancel" | "getPluginInfo"): Promise<void>;
  stop(): void;
}

/** Starts Pulumi's server script. `code` runs first in that process, with `onEngineCancel` in scope. */
export async function startProviderServer(script: string, code: string): Promise<ProviderServer> {
  const directory = mkdtempSync(join(tmpdir(), "cancel-test-"));
  const before = join(directory, "before.cjs");
  const prelude = `const { onEngineCancel } = require(${JSON.stringify(moduleFile)});`;
  writeFileSync(before, `${prelude}\n${code}`);
  const server = spawn(process.execPath, ["--require", before, script, "no-engine"], {
    cwd: directory,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const { stdout, stderr } = server;
  const [port] = (await once(stdout.setEncoding("utf8"), "data")) as [string];
  const client = new ResourceProviderClient(
    `127.0.0.1:${port.trim()}`,
    credentials.createInsecure(),
  );
  return {
    lines: stderr.setEncoding("utf8")[Symbol.asyncIterator]() as AsyncIterator<string>,
    call: (method) =>
      new Promise((resolve, reject) => {
        client[method](new Empty(), (error: Error | null) => {
          if (error === null) resolve();
          if (error !== null) reject(error);
        });
      }),
    stop: () => {
      client.close();
      server.kill("SIGKILL");
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

/** Asserts that `onEngineCancel` sees every Cancel and no other call. */
export async function assertSeesCancel(script: string): Promise<void> {
  const server = await startProviderServer(
    script,
    "console.error(String(onEngineCancel(() => console.error('cancelled'))))",
  );
  try {
    assert.equal((await server.lines.next()).value, "true\n");
    await server.call("getPluginInfo");
    await server.call("cancel");
    assert.equal((await server.lines.next()).value, "cancelled\n");
    await server.call("cancel");
    assert.equal((await server.lines.next()).value, "cancelled\n");
  } finally {
    server.stop();
  }
}
