import assert from "node:assert/strict";
import { realpathSync } from "node:fs";
import {
  onEngineCancel,
  providerScript,
  watchEngine,
} from "../../../../../provider/adapters/system/engine";
import {
  assertSeesCancel,
  type ProviderServer,
  startProviderServer,
} from "./support/provider-server";

const script = require.resolve("@pulumi/pulumi/cmd/dynamic-provider");

describe("onEngineCancel", () => {
  let server: ProviderServer | undefined;

  afterEach(() => {
    server?.stop();
    server = undefined;
  });

  it("sees the Cancel of the installed SDK each time, and no other call; the engine is answered", async () => {
    await assertSeesCancel(script);
  });

  it("answers the engine also where the listener throws", async () => {
    server = await startProviderServer(
      script,
      "onEngineCancel(() => { throw new Error('broken'); })",
    );
    await server.ask("cancel");
    await server.ask("getPluginInfo");
  });

  it("leaves a server alone that is made in another way", async () => {
    server = await startProviderServer(
      script,
      `
      const grpc = require(require.resolve("@grpc/grpc-js", { paths: [process.argv[1]] }));
      const lookUp = grpc.Server.prototype._retrieveHandler;
      delete grpc.Server.prototype._retrieveHandler;
      console.error(String(onEngineCancel(() => console.error("cancelled"))));
      grpc.Server.prototype._retrieveHandler = lookUp;`,
    );
    assert.equal((await server.lines.next()).value, "false\n");
    await server.ask("cancel");
  });

  it("does nothing in a process that is no provider of Pulumi", () => {
    assert.equal(
      onEngineCancel(() => undefined),
      false,
    );
  });
});

/** Gives the watch one answer after the other. Tells how many it asked for, and whether it called. */
function watched(answers: readonly boolean[]): Promise<{ asked: number; isGone: boolean }> {
  return new Promise((resolve) => {
    let asked = 0;
    const stop = watchEngine({
      everyMs: 1,
      answers: () => {
        const answer = answers[asked];
        asked += 1;
        if (answer !== undefined) return Promise.resolve(answer);
        stop();
        resolve({ asked: asked - 1, isGone: false });
        return Promise.resolve(true);
      },
      onGone: () => {
        resolve({ asked, isGone: true });
      },
    });
    keepAlive(200);
  });
}

/** The watch itself keeps no process alive. */
function keepAlive(ms: number): void {
  setTimeout(() => undefined, ms);
}

describe("watchEngine", () => {
  it("calls when the engine has not answered twice in a row", async () => {
    assert.deepEqual(await watched([true, false, false, true]), { asked: 3, isGone: true });
  });

  it("knows an engine that was gone from the beginning", async () => {
    assert.deepEqual(await watched([false, false]), { asked: 2, isGone: true });
  });

  it("forgives a single question without answer", async () => {
    const answers = [true, false, true, false, true];
    assert.deepEqual(await watched(answers), { asked: 5, isGone: false });
  });
});

describe("providerScript", () => {
  it("knows Pulumi's server of dynamic providers, and no other program", () => {
    const server = require.resolve("@pulumi/pulumi/cmd/dynamic-provider");
    assert.equal(providerScript(["node", server, "127.0.0.1:1"]), realpathSync(server));
    assert.equal(providerScript(["node", __filename]), undefined);
    assert.equal(providerScript(["node", "/does/not/exist"]), undefined);
    assert.equal(providerScript(["node"]), undefined);
    assert.equal(providerScript(), undefined);
  });
});
