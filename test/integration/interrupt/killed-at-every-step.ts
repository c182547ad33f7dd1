import assert from "node:assert/strict";
import { killAtStep, stepsOf } from "../engine/support/interrupt";
import { describeJudgement } from "../engine/support/evaluate";
import { describeScenario, type Scenario } from "../engine/support/scene";
import { requireProcesses } from "../engine/support/traces";

/**
 * Kills the provider at every step of an upgrade of 3+2 nodes. `upgrade` is the step that upgrades a worker's
 * Talos.
 */
export function killedAtEveryStep(api: Scenario["api"], upgrade: string): void {
  const scenario: Scenario = { api, controlPlanes: 3, workers: 2, upgradeType: "both" };

  describe(`interrupt: the provider is killed at every step (${api})`, function () {
    this.timeout(4 * 3_600_000);

    before(function () {
      requireProcesses(this);
    });

    it("is continued by the next up, wherever it was", async () => {
      const steps = await stepsOf(scenario);
      assert.ok(steps.includes(`${upgrade} demo-worker-1`), steps.join("\n"));
      const failures = await tellKills(scenario, steps, (line) => {
        process.stdout.write(`${line}\n`);
      });
      assert.deepEqual(failures, []);
    });
  });
}

/** Scenes run in parallel, because they mostly wait. */
const scenesAtOnce = 4;

/**
 * Kills the provider at each of the steps, several scenes at a time. Prints each result at once, and returns the
 * bad ones.
 */
async function tellKills(
  scenario: Scenario,
  steps: readonly string[],
  write: (line: string) => void,
): Promise<readonly string[]> {
  const failures: string[] = [];
  const left = [...steps];
  const tellNext = async (): Promise<void> => {
    for (let step = left.shift(); step !== undefined; step = left.shift()) {
      const { line, isWell } = await tellKill(scenario, step);
      write(line);
      if (!isWell) failures.push(line);
    }
  };
  await Promise.all(Array.from({ length: scenesAtOnce }, tellNext));
  write(
    `${describeScenario(scenario)}: ${steps.length} kills, ${failures.length} of them not well`,
  );
  return failures;
}

async function tellKill(
  scenario: Scenario,
  step: string,
): Promise<{ line: string; isWell: boolean }> {
  const what = `${describeScenario(scenario)}, provider killed at ${step}`;
  try {
    const judgement = await killAtStep(scenario, step);
    return { line: describeJudgement(what, judgement), isWell: judgement.complaints.length === 0 };
  } catch (error) {
    return { line: `${what}: ${String(error)}`, isWell: false };
  }
}
