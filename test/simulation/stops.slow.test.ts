import assert from "node:assert/strict";
import { attemptAnnotation } from "../../provider/model/fallback";
import { cordonAnnotation } from "../../provider/model/node";
import type { StopCause } from "../../provider/ports/external";
import type { RunResult } from "../../provider/run/job/run-result";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import {
  assertNoViolation,
  assertRuns,
  assertSettled,
  invariantOptionsOf,
  resume,
  watchOneRun,
} from "./assertions";
import { cordonedNodes } from "./node-objects";
import { simulate, type Simulation, type SimulationOptions } from "./simulate";
import { allowing } from "../support/request-builder";

/** Three workers are upgraded at once. In `interrupts` it is one at a time. */
const atOnce = 3;
const scenario: SimulationOptions = {
  sim: { seed: 7, controlPlanes: 1, workers: 4, kubernetesVersion: "1.35.1" },
  request: {
    workersParallel: { kind: "count", count: atOnce },
    allow: allowing("control-plane-downtime"),
  },
};

/** The causes take turns, so that each meets every kind of moment. */
const causes: readonly StopCause[] = ["cancelled", "stop-requested", "engine-gone", "deadline"];

describe("a run of several workers at once that is asked to stop", () => {
  it("stops in a safe state at any event, and can be resumed", async function () {
    const moments = await momentsOf();
    assert.ok(moments > 30, `only ${String(moments)} moments`);
    let stopped = 0;
    for (let moment = 1; moment <= moments; moment += 1) {
      const cause = causes[moment % causes.length] ?? "cancelled";
      if (await stopsSafely(moment, cause)) stopped += 1;
    }
    assert.ok(stopped > moments / 2, `stopped ${String(stopped)} of ${String(moments)} times`);
  });
});

async function momentsOf(): Promise<number> {
  const { sim, start } = simulate(scenario);
  await start().run();
  return sim.log.length;
}

/** Asks the run to stop at this entry of the log. Returns whether it did: it may have had nothing left to do. */
async function stopsSafely(moment: number, cause: StopCause): Promise<boolean> {
  const simulation = simulate(scenario);
  const { sim } = simulation;
  const checker = invariantOptionsOf(simulation.request);
  const watch = watchOneRun(sim, checker);
  const engine = simulation.start();
  let downAtRequest: number | undefined;
  const listener = (): void => {
    if (downAtRequest !== undefined || sim.log.length < moment) return;
    downAtRequest = downs(sim);
    engine.upgrade.stopping.requestStop({ cause, reason: `test asks at ${String(moment)}` });
  };
  sim.listeners.add(listener);
  const result = await engine.run();
  sim.listeners.delete(listener);
  watch.finish();
  const where = `${cause} at ${String(moment)}`;
  assertSafeStop(result, simulation, where);
  // Only nodes that were already being rebooted may go down after the request.
  const wentDown = downs(sim) - (downAtRequest ?? 0);
  assert.ok(wentDown <= atOnce, `${where}: ${String(wentDown)} went down`);
  await resume(simulation);
  assertNoViolation(sim);
  assertRuns(sim, requestOf(simulation));
  if (moment % 16 === 0) await assertSettled(simulation);
  return result.kind === "failed";
}

function assertSafeStop(result: RunResult, { sim }: Simulation, where: string): void {
  if (result.kind === "failed") {
    assert.equal(result.error.code, "RUN_STOPPED", `${where}: ${result.error.message}`);
    assert.notDeepEqual(result.pending, [], where);
  }
  assert.deepEqual(cordonedNodes(sim), [], where);
  for (const { metadata } of sim.kubernetes.list("Node")) {
    assert.equal(metadata.annotations?.[cordonAnnotation], undefined, where);
    assert.equal(metadata.annotations?.[attemptAnnotation], undefined, where);
  }
  for (const node of sim.nodes.values()) assert.ok(node.isUp, `${where}: ${node.name} is down`);
}

function downs({ log }: SimulatedCluster): number {
  return log.filter(({ action }) => action === "down").length;
}

function requestOf({ request }: Simulation): { talosVersion: string; kubernetesVersion: string } {
  const { talosVersion = "", kubernetesVersion = "" } = request;
  return { talosVersion, kubernetesVersion };
}
