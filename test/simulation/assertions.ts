import assert from "node:assert/strict";
import type { RunResult } from "../../provider/run/job/run-result";
import { attachChecker, invariants, type InvariantChecker } from "../../simulator/invariants";
import type { Invariant, InvariantOptions } from "../../simulator/invariants/invariant";
import type { SimulatedCluster } from "../../simulator/cluster/types";
import type { Request } from "../../provider/model/request";
import type { Simulation } from "./simulate";
import { allows, allowedSubjects } from "../../provider/model/allow";

/** An earlier run may leave a cordon, so cordons are checked only across an entire scenario. */
const withoutCordons: readonly Invariant[] = invariants.filter(
  ({ name }) => name !== "cordon-state-restored",
);

/** The invariant checker for one of several runs. */
export function watchOneRun(sim: SimulatedCluster, options: InvariantOptions): InvariantChecker {
  return attachChecker(sim, withoutCordons, options);
}

export function assertDone(result: RunResult): void {
  assert.equal(result.kind === "failed" ? result.error.message : "done", "done");
}

/** Checks the versions in the simulated cluster, not in our snapshot. */
export function assertRuns(
  sim: SimulatedCluster,
  request: { readonly talosVersion: string; readonly kubernetesVersion: string },
): void {
  for (const { name, running, kubelet, staticPods } of sim.nodes.values()) {
    assert.equal(`${name} ${running.talosVersion}`, `${name} ${request.talosVersion}`);
    const images = [kubelet.image, ...[...staticPods.values()].map(({ image }) => image)];
    for (const image of images) {
      assert.ok(image.endsWith(`:v${request.kubernetesVersion}`), `${name} runs ${image}`);
    }
  }
}

export function assertNoViolation(sim: SimulatedCluster): void {
  assert.deepEqual(sim.violations, []);
}

/** The finished cluster must have nothing pending, and another run must write nothing. */
export async function assertSettled(simulation: Simulation): Promise<void> {
  const { plan } = await simulation.start().plan();
  assert.deepEqual(plan.lines, []);
  const before = mutations(simulation.sim).length;
  assertDone(await simulation.start().run());
  assert.deepEqual(mutations(simulation.sim).slice(before), []);
}

/** All log entries that changed the cluster. */
export function mutations(sim: SimulatedCluster): readonly string[] {
  return sim.log
    .filter(({ isMutation }) => isMutation)
    .map(({ node, action, detail }) => `${node ?? ""} ${action} ${detail}`);
}

const attempts = 6;

/** Retries with pauses until the upgrade succeeds, checking the invariants of each run. */
export async function resume(
  simulation: Simulation,
  request: Partial<Request> = {},
): Promise<void> {
  let last: unknown;
  const options = invariantOptionsOf({ ...simulation.request, ...request });
  for (let attempt = 0; attempt < attempts; attempt += 1) {
    const watch = watchOneRun(simulation.sim, options);
    try {
      const result = await simulation.start({}, request).run();
      if (result.kind === "done") return;
      last = result.error;
    } catch (error) {
      last = error;
    } finally {
      watch.finish();
    }
    simulation.clock.advance(120_000);
  }
  throw last;
}

/** What the request allows. */
export function invariantOptionsOf(request: Request): InvariantOptions {
  const { workersParallel } = request;
  return {
    workersDown: workersParallel.kind === "count" ? workersParallel.count : workersParallel,
    controlPlaneMayStop: allows(request, "control-plane-downtime"),
    retryFallback: allowedSubjects(request, "retry-fallback"),
  };
}
