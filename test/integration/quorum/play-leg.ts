import assert from "node:assert/strict";
import type { RunResult } from "../../../provider/run/run-result";
import { waitUntil } from "../wire/wait-until";
import { describeLoad, handOffsIn, judgeLoad, type LeaderReport, type LoadReport } from "./load";
import { openStage, type Stage } from "./stage";
import { type Harm, type Leg, type LegName, legs, type Scene } from "./legs";
import { type EngineWatch, saysIn, watchEngine, watchRequests, type Witness } from "./witness";

/** Fewest writes and reads in a leg. The number depends on the machine; pauses are judged separately. */
const leastLoad = 10;

/** The measurements of a leg. */
interface LegReport extends LoadReport, LeaderReport {
  readonly leg: LegName;
  /** Real time of the run, in milliseconds. */
  readonly runMs: number;
  /** How long the harm delayed the upgrade, in milliseconds. Undefined without a harm. */
  readonly heldMs: number | undefined;
}

/** Plays a leg with the real engine and judges it. On a failure it cleans up and rejects. */
export async function playLeg(name: LegName): Promise<LegReport> {
  const leg: Leg = legs[name];
  const play = newPlay(leg);
  const stage = await openStage({ ...leg.options, ports: play.ports });
  const witness = watchRequests(stage);
  try {
    const began = performance.now();
    const held = play.begin(stage, witness);
    const result = await Promise.race([stage.run(), witness.rash, held.failed]);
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
    judge({ leg, stage, result }, report);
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
function newPlay(leg: Leg) {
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
        const harm = await leg.disturb(scene);
        if (harm === undefined) return;
        const began = performance.now();
        hold(scene, harm, witness).then(() => {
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
  if (found === undefined) throw new Error("Nobody but the leader answers.");
  return found[0];
}

/** Keeps up the harm until it is lifted. The engine must have printed why it waits. */
async function hold({ engine }: Scene, harm: Harm, witness: Witness): Promise<void> {
  witness.harms.add(harm.what);
  await harm.clear();
  witness.harms.delete(harm.what);
  await waitUntil(`it is said that ${harm.what}`, () => saysIn(engine, harm.told)).catch(
    (error: unknown) => {
      const told = engine.lines().slice(-5).join("; ");
      throw new Error(`The engine held for another reason, or not: ${told}`, { cause: error });
    },
  );
}

function judge(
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
  judgeLoad(report, { least: leastLoad, ownMoves: leg.ownLeaderMoves });
}

/** The measurements of a leg in one line. */
export function describeLeg(report: LegReport): string {
  const { leg, heldMs } = report;
  const held = heldMs === undefined ? [] : [`roll held ${Math.round(heldMs)} ms`];
  return describeLoad(leg, report, held);
}
