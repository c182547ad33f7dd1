import assert from "node:assert/strict";
import { killAtStep, stepsOf } from "../engine/support/interrupt";
import { describeEvaluation } from "../engine/support/evaluate";
import { describeScenario, type Scenario } from "../engine/support/pending-upgrade";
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

    it("is resumed by the next up, at any step", async () => {
      const steps = await stepsOf(scenario);
      assert.ok(steps.includes(`${upgrade} demo-worker-1`), steps.join("\n"));
      const failures = await runKills(scenario, steps, (line) => {
        process.stdout.write(`${line}\n`);
      });
      assert.deepEqual(failures, []);
    });
  });
}

/** Scenarios run in parallel, because they mostly wait. */
const concurrency = 4;

/**
 * Kills the provider at each step, several scenarios at a time. Prints each result immediately, and returns the
 * failures.
 */
async function runKills(
  scenario: Scenario,
  steps: readonly string[],
  write: (line: string) => void,
): Promise<readonly string[]> {
  const failures: string[] = [];
  const left = [...steps];
  const runNext = async (): Promise<void> => {
    for (let step = left.shift(); step !== undefined; step = left.shift()) {
      const { line, passed } = await runKill(scenario, step);
      write(line);
      if (!passed) failures.push(line);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runNext));
  write(`${describeScenario(scenario)}: ${steps.length} kills, ${failures.length} failed`);
  return failures;
}

async function runKill(
  scenario: Scenario,
  step: string,
): Promise<{ line: string; passed: boolean }> {
  const what = `${describeScenario(scenario)}, provider killed at ${step}`;
  try {
    const evaluation = await killAtStep(scenario, step);
    return { line: describeEvaluation(what, evaluation), passed: evaluation.problems.length === 0 };
  } catch (error) {
    return { line: `${what}: ${String(error)}`, passed: false };
  }
}
