import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { scenarioOf, type Scenario } from "../scenario/scenario";
import { generateScenario } from "../scenario/generate-scenario";
import { commandFor, shrink, signatureOf } from "./shrink";

/** Fails if a node stays down in a cluster of three with a worker. Nothing else matters. */
function fails(scenario: Scenario): Promise<string | undefined> {
  const { controlPlanes = 3, workers = 2 } = scenario.sim;
  const isHit = scenario.faults.some(({ fault }) => fault.kind === "node-stays-down");
  const message = `demo-worker-${workers} is lost at ${scenario.seed} ms`;
  return Promise.resolve(isHit && controlPlanes >= 3 && workers >= 1 ? message : undefined);
}

describe("shrinking a scenario that fails", () => {
  it("leaves what the failure needs, and nothing else", async () => {
    const drawn: Scenario = {
      ...generateScenario(7),
      sim: { ...generateScenario(7).sim, controlPlanes: 5, workers: 9 },
      faults: [
        { fault: { kind: "factory-unreachable" }, begins: { kind: "time", ms: 5 } },
        {
          fault: { kind: "node-stays-down", node: "demo-worker-1" },
          begins: { kind: "line", number: 4 },
          lastsMs: 50,
        },
      ],
      kills: [{ run: 1, event: 700, pauseMs: 5 }],
    };
    const smallest = await shrink(drawn, fails);
    assert.deepEqual(smallest.faults, [
      {
        fault: { kind: "node-stays-down", node: "demo-worker-1" },
        begins: { kind: "time", ms: 0 },
      },
    ]);
    assert.deepEqual(smallest.kills, []);
    assert.equal(smallest.sim.controlPlanes, 3);
    assert.equal(smallest.sim.workers, 1);
  });

  it("a scenario that does not fail stays as it is", async () => {
    const scenario = { ...generateScenario(3), faults: [] };
    assert.equal(await shrink(scenario, fails), scenario);
  });

  it("two occurrences of one failure have the same signature", () => {
    assert.equal(
      signatureOf("demo-worker-2 is lost at 17 ms\nmore"),
      signatureOf("demo-worker-11 is lost at 390 ms"),
    );
  });

  it("the replay command survives shell quoting", () => {
    const scenario = scenarioOf({
      seed: 1,
      sim: { workers: 1 },
      request: { talosVersion: "1.13.9" },
      actions: [
        {
          action: { kind: "lock", node: "demo-worker-1", reason: "somebody's long job" },
          begins: { kind: "time", ms: 0 },
        },
      ],
    });
    const words = commandFor(scenario).replace("npm run simulate -- --scenario", "printf %s");
    assert.deepEqual(JSON.parse(execFileSync("sh", ["-c", words], { encoding: "utf8" })), scenario);
  });
});
