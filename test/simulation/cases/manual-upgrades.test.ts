import assert from "node:assert/strict";
import { overrideCommandsIn, withConfigCommands } from "../runner/config-commands";
import { simulatedStack } from "../simulated-stack";
import type { Properties } from "../../../provider/lifecycle/engine/properties";

const versions = { talosVersion: "1.13.0", kubernetesVersion: "1.35.1" };

function openStack() {
  const lines: string[] = [];
  const { job, sim } = simulatedStack(
    { ...versions, workers: 1, workloads: [] },
    { onLine: ({ text }) => void lines.push(text) },
  );
  const running = (): string[] => [...sim.nodes.values()].map((node) => node.running.talosVersion);
  const up = (request: Properties) => {
    lines.length = 0;
    return job(request);
  };
  const unused = (): string[] => lines.filter((line) => line.includes("(allow-unused)"));
  return { up, running, unused };
}

describe("nodes that were upgraded with other settings", () => {
  it("are not downgraded by the entry that an earlier rollback has left in allow", async () => {
    const { up, running, unused } = openStack();
    const expr = '!status.nodeInfo.osImage.contains("1.13.4")';
    const healthChecks = [{ apiVersion: "v1", kind: "Node", expr, timeout: "15s" }];
    const request = { ...versions, talosVersion: "1.13.4", healthChecks, rollbackOnFailure: false };
    assert.equal((await up(request)).code, "HEALTH_CHECK_CLOSED");
    const rollback = { ...request, ...versions, allow: ["downgrade-from:1.13.4"] };
    assert.equal((await up(rollback)).code, "done");
    assert.deepEqual([new Set(running()), unused()], [new Set(["1.13.0"]), []]);

    assert.equal((await up(rollback)).code, "same");
    assert.equal(unused().length, 1);
    assert.equal((await up(withConfigCommands(rollback, unused().join()))).code, "same");
    assert.deepEqual(unused(), []);

    assert.equal((await up({ ...versions, talosVersion: "1.13.9" })).code, "done");
    assert.equal((await up(rollback)).code, "TALOS_DOWNGRADE");
    assert.deepEqual(new Set(running()), new Set(["1.13.9"]));
  });

  it("stay as they are with the first remedy, which keeps the existing overrides", async () => {
    const { up, running } = openStack();
    await up({ ...versions, talosVersion: "1.13.9", nodes: ["demo-worker-1"] });
    const overrides = [{ nodes: ["demo-control-plane-1"], talosVersion: "1.13.0" }];
    const request = { ...versions, overrides };
    const { text } = await up(request);
    const remedied = withConfigCommands(request, overrideCommandsIn(text) ?? "");
    assert.deepEqual(remedied["overrides"], [
      ...overrides,
      { nodes: ["demo-worker-1"], talosVersion: "1.13.9" },
    ]);
    assert.equal((await up(remedied)).text, "");
    assert.deepEqual(running(), ["1.13.0", "1.13.0", "1.13.0", "1.13.9"]);
  });
});
