import assert from "node:assert/strict";
import type { RunResult } from "../../../provider/run/run-result";
import { waitUntil } from "../wire/wait-until";
import { describeLoad, handOffsIn, assertLoad, type LeaderReport, type LoadReport } from "./load";
import { openStage, type Stage } from "./stage";
import { type Disturbance, type Leg, type LegName, legs, type Scene } from "./legs";
import { type EngineWatch, hasPrinted, watchEngine, watchRequests, type Witness } from "./witness";

/** Minimum number of writes and reads. The actual number depends on the machine, so pauses are checked separately. */
const leastLoad = 10;

/** The measurements of a scenario. */
interface LegReport extends LoadReport, LeaderReport {
  readonly leg: LegName;
  /** Real time of the run, in milliseconds. */
  readonly runMs: number;
  /** How long the disturbance delayed the upgrade. Undefined without one. */
  readonly heldMs: number | undefined;
}

/** Runs a scenario with the real engine and checks the result. On failure it cleans up and rejects. */
export async function runLeg(name: LegName): Promise<LegReport> {
  const leg: Leg = legs[name];
  const runner = createRunner(leg);
  const stage = await openStage({ ...leg.options, ports: runner.ports });
  const witness = watchRequests(stage);
  try {
    const began = performance.now();
    const held = runner.begin(stage, witness);
    const result = await Promise.race([stage.run(), witness.unsafeUpgrade, held.failed]);
    const runMs = performance.now() - began;
    stage.checker.finish();
    const report = {
      leg: name,
      runMs,
      heldMs: held.ms(),
      handOffs: handOffsIn(stage.sim),
      leaderChanges: stage.leaders.changes(),
      ...(await stage.load.finish()),
    };
    assertResult({ leg, stage, result }, report);
    return report;
  } finally {
    await stage.close();
  }
}

interface Held {
  readonly ms: () => number | undefined;
  readonly failed: Promise<never>;
}

/** Connects the engine's ports, which exist only once the stage is ready, with the disturbance. */
function createRunner(leg: Leg) {
  let engine: EngineWatch | undefined;
  let onAttempt: (node: string) => Promise<void> = () => Promise.resolve();
  return {
    ports: (ports: EngineWatch["ports"]) => {
      engine = watchEngine(ports, (node) => onAttempt(node));
      return engine.ports;
    },
    begin: (stage: Stage, witness: Witness): Held => {
      let ms: number | undefined;
      let fail: (error: unknown) => void = () => undefined;
      const failed = new Promise<never>((_resolve, reject) => {
        fail = reject;
      });
      failed.catch(() => undefined);
      let isDisturbed = false;
      onAttempt = async (node) => {
        if (isDisturbed || leg.disturb === undefined || engine === undefined) return;
        isDisturbed = true;
        const scene = { stage, engine, node, other: otherThan(stage, node) };
        const disturbance = await leg.disturb(scene);
        if (disturbance === undefined) return;
        const began = performance.now();
        hold(scene, disturbance, witness).then(() => {
          ms = performance.now() - began;
        }, fail);
      };
      return { ms: () => ms, failed };
    },
  };
}

/** Another control-plane node whose member is not the leader. */
function otherThan({ leaders }: Stage, node: string): string {
  const found = [...leaders.statuses].find(
    ([name, { leaderId, memberId }]) => name !== node && leaderId !== memberId,
  );
  if (found === undefined) throw new Error("Only the leader responds.");
  return found[0];
}

/** Keeps the disturbance active until it is cleared. The engine must have printed why it waits. */
async function hold({ engine }: Scene, disturbance: Disturbance, witness: Witness): Promise<void> {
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
  { leg, stage, result }: { readonly leg: Leg; readonly stage: Stage; readonly result: RunResult },
  report: LegReport,
): void {
  assert.equal(result.kind === "failed" ? result.error.message : "done", "done");
  const request = leg.options.request?.talosVersion;
  for (const name of leg.nodes) {
    assert.equal(
      `${name} ${stage.sim.nodes.get(name)?.running.talosVersion}`,
      `${name} ${request}`,
    );
  }
  assert.deepEqual(stage.sim.violations, []);
  assert.ok((result.backup?.etcdRevision ?? 0) > 1, "the backup is not of the real member");
  assert.equal(report.heldMs !== undefined, leg.disturb !== undefined && leg.ownLeaderMoves === 0);
  assertLoad(report, { least: leastLoad, ownMoves: leg.ownLeaderMoves });
}

/** The measurements of a scenario in one line. */
export function describeLeg(report: LegReport): string {
  const { leg, heldMs } = report;
  const held = heldMs === undefined ? [] : [`roll held ${Math.round(heldMs)} ms`];
  return describeLoad(leg, report, held);
}
