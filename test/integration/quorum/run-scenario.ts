import assert from "node:assert/strict";
import type { RunResult } from "../../../provider/run/job/run-result";
import { waitUntil } from "../wire/wait-until";
import { describeLoad, handOffsIn, assertLoad, type LeaderReport, type LoadReport } from "./load";
import { openFixture, type Fixture } from "./fixture";
import {
  type Disturbance,
  type Scenario,
  type ScenarioName,
  scenarios,
  type Checkpoint,
} from "./scenarios";
import { type EngineWatch, hasPrinted, watchEngine, watchRequests, type Witness } from "./witness";

/** Minimum number of writes and reads. The actual number depends on the machine, so pauses are checked separately. */
const leastLoad = 10;

/** The measurements of a scenario. */
interface ScenarioReport extends LoadReport, LeaderReport {
  readonly scenario: ScenarioName;
  /** Real time of the run, in milliseconds. */
  readonly runMs: number;
  /** How long the disturbance delayed the upgrade. Undefined without one. */
  readonly heldMs: number | undefined;
}

/** Runs a scenario with the real engine and checks the result. On failure it cleans up and rejects. */
export async function runScenario(name: ScenarioName): Promise<ScenarioReport> {
  const scenario: Scenario = scenarios[name];
  const runner = createRunner(scenario);
  const fixture = await openFixture({ ...scenario.options, ports: runner.ports });
  const witness = watchRequests(fixture);
  try {
    const began = performance.now();
    const held = runner.begin(fixture, witness);
    const result = await Promise.race([fixture.run(), witness.unsafeUpgrade, held.failed]);
    const runMs = performance.now() - began;
    fixture.checker.finish();
    const report = {
      scenario: name,
      runMs,
      heldMs: held.ms(),
      handOffs: handOffsIn(fixture.sim),
      leaderChanges: fixture.leaders.changes(),
      ...(await fixture.load.finish()),
    };
    assertResult({ scenario, fixture, result }, report);
    return report;
  } finally {
    await fixture.close();
  }
}

interface Held {
  readonly ms: () => number | undefined;
  readonly failed: Promise<never>;
}

/** Connects the engine's ports, which exist only once the fixture is ready, with the disturbance. */
function createRunner(scenario: Scenario) {
  let engine: EngineWatch | undefined;
  let onAttempt: (node: string) => Promise<void> = () => Promise.resolve();
  return {
    ports: (ports: EngineWatch["ports"]) => {
      engine = watchEngine(ports, (node) => onAttempt(node));
      return engine.ports;
    },
    begin: (fixture: Fixture, witness: Witness): Held => {
      let ms: number | undefined;
      let fail: (error: unknown) => void = () => undefined;
      const failed = new Promise<never>((_resolve, reject) => {
        fail = reject;
      });
      failed.catch(() => undefined);
      let isDisturbed = false;
      onAttempt = async (node) => {
        if (isDisturbed || scenario.disturb === undefined || engine === undefined) return;
        isDisturbed = true;
        const checkpoint = { fixture, engine, node, other: otherThan(fixture, node) };
        const disturbance = await scenario.disturb(checkpoint);
        if (disturbance === undefined) return;
        const began = performance.now();
        hold(checkpoint, disturbance, witness).then(() => {
          ms = performance.now() - began;
        }, fail);
      };
      return { ms: () => ms, failed };
    },
  };
}

/** Another control-plane node whose member is not the leader. */
function otherThan({ leaders }: Fixture, node: string): string {
  const found = [...leaders.statuses].find(
    ([name, { leaderId, memberId }]) => name !== node && leaderId !== memberId,
  );
  if (found === undefined) throw new Error("Only the leader responds.");
  return found[0];
}

/** Keeps the disturbance active until it is cleared. The engine must have printed why it waits. */
async function hold(
  { engine }: Checkpoint,
  disturbance: Disturbance,
  witness: Witness,
): Promise<void> {
  witness.disturbances.add(disturbance.what);
  await disturbance.clear();
  witness.disturbances.delete(disturbance.what);
  await waitUntil(`the engine reports that ${disturbance.what}`, () =>
    hasPrinted(engine, disturbance.message),
  ).catch((error: unknown) => {
    const recent = engine.lines().slice(-5).join("; ");
    throw new Error(`The engine did not wait, or waited for another reason: ${recent}`, {
      cause: error,
    });
  });
}

function assertResult(
  {
    scenario,
    fixture,
    result,
  }: { readonly scenario: Scenario; readonly fixture: Fixture; readonly result: RunResult },
  report: ScenarioReport,
): void {
  assert.equal(result.kind === "failed" ? result.error.message : "done", "done");
  const request = scenario.options.request?.talosVersion;
  for (const name of scenario.nodes) {
    assert.equal(
      `${name} ${fixture.sim.nodes.get(name)?.running.talosVersion}`,
      `${name} ${request}`,
    );
  }
  assert.deepEqual(fixture.sim.violations, []);
  assert.ok((result.backup?.etcdRevision ?? 0) > 1, "the backup is not of the real member");
  assert.equal(
    report.heldMs !== undefined,
    scenario.disturb !== undefined && scenario.ownLeaderMoves === 0,
  );
  assertLoad(report, { least: leastLoad, ownMoves: scenario.ownLeaderMoves });
}

/** The measurements of a scenario in one line. */
export function describeReport(report: ScenarioReport): string {
  const { scenario, heldMs } = report;
  const held = heldMs === undefined ? [] : [`roll held ${Math.round(heldMs)} ms`];
  return describeLoad(scenario, report, held);
}
