import assert from "node:assert/strict";
import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import { attachChecker, invariants } from "../../../simulator/invariants";
import { cordonStateRestored } from "../../../simulator/invariants/conduct";
import {
  allDegradations,
  trackDegradations,
  type Degradations,
} from "../../../simulator/invariants/degradations";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import {
  assertReached,
  assertSound,
  assertHealthy,
  invariantsOfOneRun,
  invariantOptions,
  ScenarioFailed,
} from "../oracle/check-success";
import { type Covered, coveredBy } from "./coverage";
import type { GroundTruth } from "../oracle/history";
import { isLasting, requireCause, requireTrue } from "../oracle/true-reasons";
import type { Scenario } from "../scenario/scenario";
import { followAdvice, withoutDeadline, withoutRetries } from "./operator";
import { drive, type Ended, runProcess, reasonsOf } from "./runs";
import { destroy, type Outcome, preview, refresh, up } from "./pulumi";
import { openStage, type RunEnd, type Stage } from "./stage";
import type { TraceEvent } from "./timeline";

/** The result of a scenario. */
export interface ScenarioSummary {
  readonly ends: readonly RunEnd[];
  /** How often each kind of fault fired. */
  readonly fired: Readonly<Record<string, number>>;
  readonly kills: number;
  /** How often a node went down. */
  readonly disruptions: number;
  readonly covered: Covered;
  readonly hours: number;
}

const noisyRuns = 2;
const calmRuns = 8;
const settleMs = 2_400_000;
/** Milliseconds until the operator notices a failed run and starts the next one. */
const retryDelayMs = 120_000;
// The longest call, a pull with its validation, plus a margin.
const inFlightMs = 120_000;
/** A run may miss changes that others make this shortly before its end. */
const recentChangeMs = 600_000;

/** The result of a scenario, or how it failed. */
export type ScenarioOutcome =
  | { readonly played: ScenarioSummary; readonly failure?: undefined }
  | { readonly played?: undefined; readonly failure: string };

export async function tryScenario(scenario: Scenario): Promise<ScenarioOutcome> {
  try {
    return { played: await runScenario(scenario) };
  } catch (error) {
    return { failure: error instanceof Error ? error.message : String(error) };
  }
}

/** Runs a scenario to its end. Throws ScenarioFailed if a check fails. */
export async function runScenario(
  scenario: Scenario,
  onTrace: (event: TraceEvent) => void = () => undefined,
): Promise<ScenarioSummary> {
  const lines = new Set<string>();
  const stage = await openStage(scenario, (event) => {
    if (event.subject === "us" || event.subject === "end") lines.add(event.text);
    onTrace(event);
  });
  const cordons = attachChecker(stage.sim, [cordonStateRestored, stage.programs.checksHeeded], {});
  try {
    const isLost = await runUntilDone(stage);
    if (!isLost) await checkFinalState(stage);
    cordons.finish();
    assertNoViolation(stage);
    assertCleared(stage, isLost);
    return summarize(stage, lines);
  } catch (error) {
    throw error instanceof ScenarioFailed
      ? error
      : new ScenarioFailed(describeError(error), { cause: error });
  }
}

/** Unless the cluster cannot be upgraded, the user's hooks must have cleared what they set. */
function assertCleared({ programs }: Stage, isLost: boolean): void {
  if (!isLost && programs.isSet()) throw new ScenarioFailed("the afterRun hooks were not run");
}

function summarize(stage: Stage, lines: Set<string>): ScenarioSummary {
  const { sim, clock, ends } = stage;
  return {
    ends,
    fired: Object.fromEntries(sim.fired),
    kills: ends.filter(({ kind }) => kind === "killed").length,
    disruptions: sim.log.filter(({ action }) => action === "down").length,
    covered: coveredBy(lines, allowedBy(stage)),
    hours: clock.now() / 3_600_000,
  };
}

/** Hazards that the operator allowed, if any run changed the cluster. */
function allowedBy({ sim, request }: Stage): readonly string[] {
  const hasChanged = sim.log.some(({ isMutation, by }) => isMutation && by === undefined);
  return hasChanged ? ((request["allow"] ?? []) as readonly string[]) : [];
}

function describeError(error: unknown): string {
  return error instanceof Error ? `${error.message}\n${error.stack ?? ""}` : String(error);
}

/** Retries until the upgrade is done; all faults end after `noisyRuns`. True if the cluster cannot be upgraded. */
async function runUntilDone(stage: Stage): Promise<boolean> {
  for (let run = 1; run <= noisyRuns + calmRuns; run += 1) {
    if (run > noisyRuns) calm(stage);
    if (run > noisyRuns + 1) stage.repair();
    const outcome = await runOnce(stage, run);
    stage.ends.push(outcome);
    if (outcome.kind === "done") {
      if (stage.isCalm) return false;
      calm(stage);
    }
    if (
      run > noisyRuns + 1 &&
      outcome.codes.every((code) => isLasting({ code }, stage.sim)) &&
      outcome.codes.length > 0
    )
      return true;
  }
  throw new ScenarioFailed(`does not converge: ${stage.ends.map(describeEnd).join(" → ")}`);
}

function describeEnd({ kind, codes }: RunEnd): string {
  return [kind, ...codes].join(" ");
}

function calm(stage: Stage): void {
  const { faults, clock, trace } = stage;
  if (stage.isCalm) return;
  stage.isCalm = true;
  trace("operator", "waits until all faults have ended");
  faults.endAll();
  stage.request = withoutDeadline(stage.request);
  clock.advance(settleMs);
}

async function runOnce(stage: Stage, run: number): Promise<RunEnd> {
  const { scenario, sim, clock, trace } = stage;
  if (scenario.refreshes.includes(run)) await runRefresh(stage);
  const kill = scenario.kills.find((each) => each.run === run);
  const checker = attachChecker(
    sim,
    invariantsOfOneRun(stage.request),
    invariantOptions(stage.request),
  );
  trace("operator", `pulumi up, run ${run}`);
  const startedAt = clock.now();
  const degradations = trackDegradations(sim, allDegradations);
  sim.listeners.add(degradations.observe);
  const ended = await runProcess(stage, {
    killAt: kill?.event,
    work: (lifecycle) => up(lifecycle, stage.stack, stage.request),
  });
  assertNoViolation(stage);
  const end = checkRunEnd(stage, ended, { startedAt, degradations });
  await checkRivals(stage);
  // A node carries out a call that it has received even after the kill. That still counts as part of this run.
  if (ended.kind === "killed") clock.advance(Math.max(inFlightMs, kill?.pauseMs ?? 0));
  sim.listeners.delete(degradations.observe);
  checker.finish();
  assertNoViolation(stage);
  if (end.codes.length > 0) clock.advance(retryDelayMs);
  return end;
}

/** A rival run is checked together with the run that it competed with, once both have ended. */
async function checkRivals(stage: Stage): Promise<void> {
  const { rivals, clock, sim } = stage;
  await drive(clock, () => rivals.every(({ run }) => run.isOver()));
  for (const rival of rivals.filter(({ isChecked: isJudged }) => !isJudged)) {
    const { run, request, startedAt } = rival;
    rival.isChecked = true;
    stage.trace("rival", `${run.name} has ended: ${run.outcome?.kind ?? ""}`);
    if (run.outcome?.kind === "done") assertReached(sim, request, reachable(stage));
    const seen = { ...groundTruthOf(stage, startedAt), request };
    for (const reason of reasonsOf(run)) requireTrue(reason, seen);
  }
}

function checkRunEnd(
  stage: Stage,
  ended: Ended<Outcome>,
  { startedAt, degradations }: { readonly startedAt: number; readonly degradations: Degradations },
): RunEnd {
  if (ended.kind === "killed") return { kind: "killed", codes: [] };
  const outcome = ended.value;
  if (outcome.kind === "done") {
    stage.trace("end", outcome.touched ? "done" : "nothing to do");
    assertReached(stage.sim, stage.request, reachable(stage));
    if (hasChangedSince(stage.sim, startedAt))
      assertSound(stage.sim, degradations, reachable(stage));
    stage.request = withoutRetries(stage.request);
    return { kind: "done", codes: [] };
  }
  const { reasons } = outcome;
  stage.trace("end", `${outcome.kind}: ${reasons.map(({ text }) => text).join("\n")}`);
  const seen = groundTruthOf(stage, startedAt);
  for (const reason of reasons) requireTrue(reason, seen);
  if (outcome.kind === "failed") requireCause(reasons, seen);
  stage.request = followAdvice(stage.request, reasons, stage.isCalm);
  return { kind: outcome.kind, codes: reasons.map(({ code }) => code) };
}

/** Whether we changed more than the lease and the journal. Without pending changes a run checks nothing. */
function hasChangedSince({ log }: SimulatedCluster, since: number): boolean {
  return log.some(
    ({ at, by, isMutation, detail }) =>
      isMutation && by === undefined && at >= since && !/^(?:Lease|ConfigMap) /.test(detail),
  );
}

function groundTruthOf(
  { sim, scenario, request, history, ends, faults }: Stage,
  startedAt: number,
): GroundTruth {
  return {
    sim,
    scenario,
    request,
    history,
    startedAt,
    wasKilledBefore: ends.some(({ kind }) => kind === "killed"),
    fired: new Set(sim.fired.keys()),
    deeds: faults.done,
  };
}

/** Leaves out nodes that somebody else has just changed or locked: the next run deals with them. */
function reachable({ sim, history, clock }: Stage): readonly string[] {
  const since = clock.now() - recentChangeMs;
  return [...sim.nodes.keys()].filter(
    (node) => !history.wasTouchedByOthers(node, since) && !history.wasLocked(node, since),
  );
}

async function runRefresh(stage: Stage): Promise<void> {
  stage.trace("operator", "pulumi refresh");
  await withoutWriting(stage, (lifecycle) => refresh(lifecycle, stage.stack));
}

/** The finished cluster must be healthy, with nothing pending, and another run must write nothing. */
async function checkFinalState(stage: Stage): Promise<void> {
  const { sim, scenario, stack } = stage;
  stage.repair();
  stage.clock.advance(settleMs);
  assertReached(sim, stage.request, [...sim.nodes.keys()]);
  assertHealthy(sim);
  const left = await withoutWriting(stage, (lifecycle) => preview(lifecycle, stack, stage.request));
  assert.deepEqual(left, [], "a finished cluster has nothing pending");
  const again = await withoutWriting(stage, (lifecycle) => up(lifecycle, stack, stage.request));
  assert.equal(again.kind, "done");
  if (scenario.destroys) await withoutWriting(stage, (lifecycle) => destroy(lifecycle, stack));
}

/** Runs a command that must not write: preview, refresh, destroy, or `up` on a finished cluster. */
async function withoutWriting<T>(stage: Stage, work: Work<T>): Promise<T> {
  const options = { ...invariantOptions(stage.request), readOnly: true };
  const checker = attachChecker(stage.sim, invariants, options);
  const ended = await runProcess(stage, { killAt: undefined, work });
  checker.finish();
  assertNoViolation(stage);
  if (ended.kind === "ended") return ended.value;
  throw new Error("The process was killed unexpectedly.");
}

type Work<T> = (lifecycle: Lifecycle) => Promise<T>;

function assertNoViolation({ sim }: Stage): void {
  const [first] = sim.violations;
  if (first === undefined) return;
  throw new ScenarioFailed(`${first.invariant} at ${first.at} ms: ${first.detail}`);
}
