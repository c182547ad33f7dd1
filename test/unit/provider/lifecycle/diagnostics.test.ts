import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { mock } from "node:test";
import { engineLog } from "../../../../provider/adapters/system/engine-log";
import { createLifecycle } from "../../../../provider/lifecycle/engine/create-lifecycle";
import { startEngine } from "../adapters/system/support/fake-engine";
import { fakeEnvironment, type FakeEnvironment, unreachable } from "./support/fake-dependencies";
import type * as engine from "../../../../provider/adapters/system/engine";
import type * as terminal from "../../../../provider/adapters/system/terminal";

/** An import would be a copy of the exports, which a mock cannot change. */
const load = createRequire(__filename);

const columns = 60;

/** Indented lines are commands, which stay intact. */
function assertFits(text: string): void {
  const prose = text.split("\n").filter((line) => !line.startsWith(" "));
  assert.ok(prose.join(" ").length > columns, text);
  for (const line of prose) assert.ok(line.length <= columns, text);
}

function failsWithinColumns(error: Error): boolean {
  assertFits(error.message);
  return true;
}

describe("a diagnostic on a terminal is broken between words", () => {
  let sim: FakeEnvironment;

  beforeEach(async () => {
    sim = await fakeEnvironment();
    mock.method(
      load("../../../../provider/adapters/system/engine") as typeof engine,
      "providerScript",
      () => "provider.js",
    );
    mock.method(
      load("../../../../provider/adapters/system/terminal") as typeof terminal,
      "liveTableWidth",
      () => columns,
    );
  });
  afterEach(() => {
    mock.restoreAll();
    sim.remove();
  });

  it("in a warning, but not in information that fits without a prefix", async () => {
    const server = await startEngine();
    const log = engineLog({ urn: "", address: server.address });
    const summary = "control plane 3/3, kube-proxy 6/6, kubelets 2/6, Talos";
    log.warn("The pod is not ready. ".repeat(10));
    log.info(summary);
    await log.flush();
    log.close();
    server.stop();
    assertFits(server.received[0]?.message ?? "");
    assert.equal(server.received[1]?.message, summary);
  });

  it("in a check failure", async () => {
    const { check } = createLifecycle(sim.dependencies);
    const { failures } = await check({ clusterUid: "another" }, sim.inputs);
    assertFits(failures[0]?.reason ?? "");
  });

  it("in an error", async () => {
    sim.openingError = unreachable();
    await assert.rejects(createLifecycle(sim.dependencies).create(sim.inputs), failsWithinColumns);
  });

  it("in an error that stores a state", async () => {
    const { create, update } = createLifecycle(sim.dependencies);
    const { id, outs } = await create(sim.inputs);
    sim.openingError = unreachable();
    const updating = update(id, outs, { ...sim.inputs, talosVersion: "1.13.0" });
    await assert.rejects(
      updating,
      (error: Error) => "properties" in error && failsWithinColumns(error),
    );
  });
});
