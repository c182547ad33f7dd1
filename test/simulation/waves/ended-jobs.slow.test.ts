import assert from "node:assert/strict";
import { injectDefect } from "../../../simulator/cluster/defects/inject-defect";
import { armFault } from "../../../simulator/cluster/faults";
import { watchSafety } from "../bad-changes/invariants";
import type { Stack } from "../cases/existing-stack";
import { recordWaves, talosPatch, waveCluster, widest, workersOf } from "./wave-cluster";

const request = { ...talosPatch, workers: { parallel: 4 } };

function upgradedWorkers(stack: Stack): readonly string[] {
  return workersOf(stack).filter(
    (name) => stack.node(name).running.talosVersion === talosPatch.talosVersion,
  );
}

/** Finishes the upgrade. Returns how many workers were cordoned before the first of them went down. */
async function firstWaveOfNextJob(stack: Stack): Promise<number> {
  const record = recordWaves(stack);
  let width = 0;
  stack.at("down", stack.logged("down").length + 1, () => (width = widest(record)));
  const { code, text } = await stack.up(request);
  assert.equal(code, "done", text);
  assert.deepEqual(upgradedWorkers(stack), workersOf(stack));
  return width;
}

describe("the next job", () => {
  for (const [title, end] of [
    ["a stop", "endJob"],
    ["a kill", "kill"],
  ] as const) {
    it(`grows again after ${title} during the first worker`, async () => {
      const stack = await waveCluster({ workers: 10 });
      stack.at("down", 2, stack[end]);
      assert.notEqual((await stack.up(request)).code, "done");
      assert.ok((await firstWaveOfNextJob(stack)) <= 2);
    });

    it(`continues with a wide wave after ${title} in one`, async () => {
      const stack = await waveCluster({ workers: 10 });
      stack.at("down", 6, stack[end]);
      assert.notEqual((await stack.up(request)).code, "done");
      assert.ok((await firstWaveOfNextJob(stack)) > 2);
    });
  }

  it("starts with one worker after a failure in a wave", async () => {
    const stack = await waveCluster({ workers: 10 });
    const disarm = armFault(stack.sim, { kind: "installer-fails", node: "demo-worker-4" });
    assert.equal((await stack.up(request)).code, "NODE_NOT_UPGRADED");
    disarm();
    assert.equal(await firstWaveOfNextJob(stack), 1);
  });
});

describe("a release that crashes an application", () => {
  for (const [title, app, width] of [
    ["the first that moves to it", "app-10", 1],
    ["one that moves in a wide wave", "app-6", 4],
  ] as const)
    it(`is rolled back on every worker: ${title}`, async () => {
      const stack = await waveCluster({ workers: 10 });
      injectDefect(stack.sim, { kind: "pods-crash", app, ...talosPatch });
      const [record, safety] = [recordWaves(stack), watchSafety(stack)];
      assert.equal((await stack.up(request)).code, "ROLLED_BACK");
      assert.equal(widest(record), width);
      assert.deepEqual(upgradedWorkers(stack), []);
      assert.deepEqual(safety.finish(), []);
    });
});
