import assert from "node:assert/strict";
import { defaultTimeouts } from "../../../../../../provider/inputs/defaults";
import { simulate } from "../../../../../simulation/simulate";

const minute = 60_000;
const nodePauseMs = 30 * minute;

describe("drain.pauseSeconds", () => {
  for (const [title, runMs] of [
    ["in one run", undefined],
    ["across runs that are shorter than the pause", 20 * minute],
  ] as const)
    it(`separates the reboots ${title}`, async () => {
      const { sim, start } = simulate({
        sim: { controlPlanes: 3, workers: 1, workloads: [], kubernetesVersion: "1.35.1" },
        request: { nodePauseMs, timeouts: { ...defaultTimeouts, runMs } },
      });
      const downs: number[] = [];
      sim.listeners.add((change) => {
        if (change.kind === "log" && change.entry.action === "down") downs.push(sim.clock.now());
      });
      let outcome = "";
      for (let runs = 0; runs < 10 && outcome !== "done"; runs += 1)
        outcome = (await start().run()).kind;
      assert.equal(outcome, "done");
      assert.equal(downs.length, 4);
      const gaps = downs.slice(1).map((at, index) => at - (downs[index] ?? 0));
      for (const gap of gaps) assert.ok(gap > nodePauseMs && gap < 1.5 * nodePauseMs, String(gap));
    });
});
