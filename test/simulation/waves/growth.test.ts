import assert from "node:assert/strict";
import { installObjects } from "../../../simulator/cluster/add-ons/install-objects";
import { watchInvariants } from "../../../simulator/invariants";
import {
  application,
  labelNode,
  recordWaves,
  talosPatch,
  waveCluster,
  widest,
  workersOf,
} from "./wave-cluster";

describe("waves", () => {
  it("have up to two of eight workers by default", async () => {
    const stack = await waveCluster({ workers: 8 });
    const record = recordWaves(stack);
    const invariants = watchInvariants(stack.sim, { workersDown: 2, controlPlaneMayStop: true });
    assert.equal((await stack.up(talosPatch)).code, "done");
    assert.equal(widest(record), 2);
    assert.deepEqual(invariants.finish(), []);
  });

  it("stay at one worker while no changed worker has run an application", async () => {
    const stack = await waveCluster({ workers: 4, hasApps: false });
    const pod = { nodeSelector: { pool: "apps" } };
    for (const name of workersOf(stack).slice(1)) labelNode(stack, name, { pool: "apps" });
    installObjects(stack.sim, [application("Deployment", "web", { replicas: 3, pod })]);
    const record = recordWaves(stack);
    assert.equal((await stack.up({ ...talosPatch, workers: { parallel: 3 } })).code, "done");
    // The second worker is the first to get an application, from the drain of the third.
    assert.deepEqual(
      record.waves.map(({ length }) => length),
      [1, 1, 1, 2],
    );
  });
});
