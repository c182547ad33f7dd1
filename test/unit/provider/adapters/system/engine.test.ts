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

  it("sees every Cancel of the installed SDK and no other call", async () => {
    await assertSeesCancel(script);
  });

  it("responds to the engine even if the listener throws", async () => {
    server = await startProviderServer(
      script,
      "onEngineCancel(() => { throw new Error('broken'); })",
    );
    await server.call("cancel");
    await server.call("getPluginInfo");
  });

  it("does not patch a server that is implemented differently", async () => {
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
    await server.call("cancel");
  });

  it("does nothing outside a Pulumi provider process", () => {
    assert.equal(
      onEngineCancel(() => undefined),
      false,
    );
  });
});

/** Feeds probe results to watchEngine. Returns the number of probes and whether onGone was called. */
function watched(results: readonly boolean[]): Promise<{ probes: number; isGone: boolean }> {
  return new Promise((resolve) => {
    let probes = 0;
    const stop = watchEngine({
      everyMs: 1,
      isEngineReachable: () => {
        const result = results[probes];
        probes += 1;
        if (result !== undefined) return Promise.resolve(result);
        stop();
        resolve({ probes: probes - 1, isGone: false });
        return Promise.resolve(true);
      },
      onGone: () => {
        resolve({ probes, isGone: true });
      },
    });
    keepAlive(200);
  });
}

/** watchEngine does not keep the process alive. */
function keepAlive(ms: number): void {
  setTimeout(() => undefined, ms);
}

describe("watchEngine", () => {
  it("calls onGone after two consecutive failed probes", async () => {
    assert.deepEqual(await watched([true, false, false, true]), { probes: 3, isGone: true });
  });

  it("detects an engine that was never reachable", async () => {
    assert.deepEqual(await watched([false, false]), { probes: 2, isGone: true });
  });

  it("tolerates isolated failed probes", async () => {
    const results = [true, false, true, false, true];
    assert.deepEqual(await watched(results), { probes: 5, isGone: false });
  });
});

describe("providerScript", () => {
  it("recognizes only Pulumi's dynamic provider server", () => {
    const server = require.resolve("@pulumi/pulumi/cmd/dynamic-provider");
    assert.equal(providerScript(["node", server, "127.0.0.1:1"]), realpathSync(server));
    assert.equal(providerScript(["node", __filename]), undefined);
    assert.equal(providerScript(["node", "/does/not/exist"]), undefined);
    assert.equal(providerScript(["node"]), undefined);
    assert.equal(providerScript(), undefined);
  });
});
