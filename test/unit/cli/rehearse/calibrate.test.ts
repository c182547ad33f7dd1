import assert from "node:assert/strict";
import { calibrate } from "../../../../cli/rehearse/calibrate";
import { runScenario } from "../../../../cli/rehearse/run-scenario";
import { chartOf } from "../../../../cli/report/chart";
import { defaultDurations } from "../../../../provider/plan/lines/estimate";
import { buildCopy } from "./build-copy";

const minute = 60_000;
const run = { seed: 0, faults: [] };

describe("calibrate", () => {
  const copy = buildCopy();

  async function simulatedMs(...input: Parameters<typeof calibrate>): Promise<number> {
    const durations = await calibrate(...input);
    const { report, problem } = await runScenario({ ...input[0], durations }, run);
    assert.equal(problem, undefined);
    return chartOf(report).length;
  }

  function assertNear(actualMs: number, expectedMs: number): void {
    assert.ok(Math.abs(actualMs / expectedMs - 1) < 0.15, `${actualMs} for ${expectedMs}`);
  }

  it("makes the simulation take as long as the plan estimates, for both roles", async () => {
    const durations = { ...defaultDurations, controlPlaneNodeMs: 8 * minute, workerMs: 3 * minute };
    assertNear(await simulatedMs(copy, { durations, report: undefined }), 30 * minute);
  });

  it("makes a Kubernetes upgrade take as long as the plan estimates", async () => {
    const versions = { talosVersion: "1.12.4", kubernetesVersion: "1.35.4" };
    const durations = { ...defaultDurations, kubernetesMs: 20 * minute };
    const measurements = { durations, report: undefined };
    assertNear(await simulatedMs({ ...copy, arguments: versions }, measurements), 20 * minute);
  });

  it("does not let a stuck drain in the last report change the total or block the drains", async () => {
    const { report } = await runScenario(copy, run);
    for (const stretch of report.tracks.flatMap(({ stretches }) => stretches))
      if (stretch.does === "drains")
        stretch.until = new Date(Date.parse(stretch.from) + 30 * minute).toISOString();
    const web = { kind: "Deployment", namespace: "shop", name: "web" } as const;
    const workloads = [{ ...web, replicas: 4, minAvailable: 3 }];
    const durations = { ...defaultDurations, controlPlaneNodeMs: 8 * minute, workerMs: 8 * minute };
    assertNear(await simulatedMs({ ...copy, workloads }, { durations, report }), 40 * minute);
  });

  it("leaves a copy that cannot be simulated to the simulation", async () => {
    const broken = { ...copy, arguments: { talosVersion: "none" } };
    assert.deepEqual(
      await calibrate(broken, { durations: defaultDurations, report: undefined }),
      {},
    );
  });
});
