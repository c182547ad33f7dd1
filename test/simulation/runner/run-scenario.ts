import assert from "node:assert/strict";
import type { Lifecycle } from "../../../provider/lifecycle/engine/create-lifecycle";
import { attachChecker } from "../../../simulator/invariants";
import { cordonStateRestored } from "../../../simulator/invariants/conduct";
import { trackDegradations, type Degradations } from "../../../simulator/invariants/degradations";
import type { InvariantOptions } from "../../../simulator/invariants/invariant";
import type { SimulatedCluster } from "../../../simulator/cluster/types";
import {
  assertReached,
  assertSound,
  assertHealthy,
  invariantsOfOneRun,
  invariantOptions,
  ScenarioFailed,
  forbiddenDegradations,
} from "../oracle/check-success";
import { type Covered, coveredBy } from "./coverage";
import { type GroundTruth, peekAll } from "../oracle/history";
import { isLasting, requireCause, requireTrue } from "../oracle/true-reasons";
import type { Scenario } from "../scenario/scenario";
import { followAdvice, withoutDeadline, withoutRetries } from "./operator";
import { drive, type Ended, runProcess, reasonsOf } from "./runs";
import { destroy, type Outcome, preview, refresh, up } from "./pulumi";
import { openFixture, type RunEnd, type Fixture } from "./fixture";
import type { TraceEvent } from "./timeline";
import { watchReboots } from "./reboots";
import { allowedEntries } from "../oracle/allowed";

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
  const fixture = await openFixture(scenario, (event) => {
    if (event.subject === "us" || event.subject === "end") lines.add(event.text);
    onTrace(event);
  });
  const cordons = attachChecker(
    fixture.sim,
    [cordonStateRestored, fixture.programs.checksHeeded],
    {},
  );
  try {
    const checkReboots = watchReboots(fixture);
    const isLost = await runUntilDone(fixture);
    if (!isLost) {
      await checkFinalState(fixture);
      checkReboots();
    }
    cordons.finish();
    assertNoViolation(fixture);
    assertCleared(fixture, isLost);
    assertMessagesFit(fixture);
    return summarize(fixture, lines);
  } catch (error) {
    throw error instanceof ScenarioFailed
      ? error
      : new ScenarioFailed(describeError(error), { cause: error });
  }
}

/** Unless the cluster cannot be upgraded, the user's hooks must have cleared what they set. */
function assertCleared({ programs }: Fixture, isLost: boolean): void {
  if (!isLost && programs.isSet()) throw new ScenarioFailed("the afterRun hooks were not run");
}

/** Whatever has failed, the webhook gets its header, and a text within its limit. */
function assertMessagesFit({ programs }: Fixture): void {
  for (const { headers, body } of programs.messages) {
    const { content = "" } = body as { readonly content?: string };
    if (headers?.["x-team"] !== "platform" || !/^[^{][^]{0,299}$/.test(content))
      throw new ScenarioFailed(`the webhook would reject ${JSON.stringify(body)}`);
  }
}

function summarize(fixture: Fixture, lines: Set<string>): ScenarioSummary {
  const { sim, clock, ends } = fixture;
  return {
    ends,
    fired: Object.fromEntries(sim.fired),
    kills: ends.filter(({ kind }) => kind === "killed").length,
    disruptions: sim.log.filter(({ action }) => action === "down").length,
    covered: coveredBy(lines, allowedBy(fixture)),
    hours: clock.now() / 3_600_000,
  };
}

/** Hazards that the operator allowed, if any run changed the cluster. */
function allowedBy({ sim, request }: Fixture): readonly string[] {
  const hasChanged = sim.log.some(({ isMutation, by }) => isMutation && by === undefined);
  return hasChanged ? allowedEntries(request) : [];
}

function describeError(error: unknown): string {
  return error instanceof Error ? `${error.message}\n${error.stack ?? ""}` : String(error);
}

/** Retries until the upgrade is done; all faults end after `noisyRuns`. True if the cluster cannot be upgraded. */
async function runUntilDone(fixture: Fixture): Promise<boolean> {
  for (let run = 1; run <= noisyRuns + calmRuns; run += 1) {
    if (run > noisyRuns) calm(fixture);
    if (run > noisyRuns + 1) fixture.repair();
    const outcome = await runOnce(fixture, run);
    fixture.ends.push(outcome);
    if (outcome.kind === "done") {
      if (fixture.isCalm) return false;
      calm(fixture);
    }
    if (
      run > noisyRuns + 1 &&
      outcome.codes.every((code) => isLasting({ code }, fixture.sim)) &&
      outcome.codes.length > 0
    )
      return true;
  }
  throw new ScenarioFailed(`does not converge: ${fixture.ends.map(describeEnd).join(" → ")}`);
}

function describeEnd({ kind, codes }: RunEnd): string {
  return [kind, ...codes].join(" ");
}

function calm(fixture: Fixture): void {
  const { faults, clock, trace } = fixture;
  if (fixture.isCalm) return;
  fixture.isCalm = true;
  trace("operator", "waits until all faults have ended");
  faults.endAll();
  fixture.request = withoutDeadline(fixture.request);
  clock.advance(settleMs);
}

async function runOnce(fixture: Fixture, run: number): Promise<RunEnd> {
  const { scenario, sim, clock, trace } = fixture;
  if (scenario.refreshes.includes(run)) await runRefresh(fixture);
  const kill = scenario.kills.find((each) => each.run === run);
  const checker = attachChecker(sim, invariantsOfOneRun(fixture.request), {
    ...invariantOptions(fixture.request),
    earlierBackupCovers: earlierBackupCovers(fixture),
  });
  trace("operator", `pulumi up, run ${run}`);
  const startedAt = clock.now();
  const degradations = trackDegradations(sim, () => forbiddenDegradations(sim, fixture.request));
  sim.listeners.add(degradations.observe);
  const ended = await runProcess(fixture, {
    kill,
    work: (lifecycle) => up(lifecycle, fixture.stack, fixture.request),
  });
  assertNoViolation(fixture);
  const end = checkRunEnd(fixture, ended, { startedAt, degradations });
  await checkRivals(fixture);
  // A node carries out a call that it has received even after the kill. That still counts as part of this run.
  if (ended.kind === "killed") clock.advance(Math.max(inFlightMs, kill?.pauseMs ?? 0));
  sim.listeners.delete(degradations.observe);
  checker.finish();
  assertNoViolation(fixture);
  if (end.codes.length > 0) clock.advance(retryDelayMs);
  return end;
}

/** Failures of talosctl itself: every retry gets as far as the change. */
const talosctlFailures = [
  "NODE_NOT_UPGRADED",
  "NODE_BUSY",
  "KUBERNETES_NOT_UPGRADED",
  "COMPONENT_NOT_READY",
];
const dayMs = 86_400_000;

/** Only the retry of a failed run may reuse a backup, and only one of the versions that are running. */
function earlierBackupCovers({
  ends: seenEnds,
  history,
  clock,
}: Fixture): InvariantOptions["earlierBackupCovers"] {
  const ends = seenEnds.map((end): RunEnd =>
    end.failedWith === undefined
      ? end
      : { kind: "failed", codes: [end.failedWith], hasBackup: true },
  );
  // A run that was refused, killed or stopped before its backup may not have replaced the record of the one before it.
  const last = ends.findLast(
    ({ kind, codes, hasBackup }) =>
      kind === "done" ||
      (kind === "failed" && (hasBackup === true || !codes.includes("RUN_STOPPED"))),
  );
  const at = history.backedUpAt();
  if (last?.kind !== "failed" || last.codes.includes("RUN_STOPPED") || at === undefined)
    return "nothing";
  // A run that fails before its backup keeps the failure of the one before it.
  const recorded = ends.findLast(
    ({ kind, hasBackup }) => kind === "done" || (kind === "failed" && hasBackup),
  );
  const isOfTalosctl = recorded?.codes.some((code) => talosctlFailures.includes(code)) === true;
  return isOfTalosctl && clock.now() - at <= dayMs ? "everything" : "preparation";
}

/** A rival run is checked together with the run that it competed with, once both have ended. */
async function checkRivals(fixture: Fixture): Promise<void> {
  const { rivals, clock, sim } = fixture;
  await drive(clock, () => rivals.every(({ run }) => run.isOver()));
  for (const rival of rivals.filter(({ isChecked: isJudged }) => !isJudged)) {
    const { run, request, startedAt } = rival;
    rival.isChecked = true;
    fixture.trace("rival", `${run.name} has ended: ${run.outcome?.kind ?? ""}`);
    if (run.outcome?.kind === "done") assertReached(sim, request, reachable(fixture));
    const seen = { ...groundTruthOf(fixture, startedAt), request };
    for (const reason of reasonsOf(run)) requireTrue(reason, seen);
  }
}

function checkRunEnd(
  fixture: Fixture,
  ended: Ended<Outcome>,
  { startedAt, degradations }: { readonly startedAt: number; readonly degradations: Degradations },
): RunEnd {
  if (ended.kind === "killed")
    return { kind: "killed", codes: [], failedWith: newFailureOnLease(fixture) };
  const outcome = ended.value;
  if (outcome.kind === "done") {
    fixture.trace("end", outcome.touched ? "done" : "nothing to do");
    assertReached(fixture.sim, fixture.request, reachable(fixture));
    if (hasChangedSince(fixture.sim, startedAt))
      assertSound(fixture.sim, degradations, reachable(fixture));
    fixture.request = withoutRetries(fixture.request);
    return { kind: "done", codes: [] };
  }
  const { reasons } = outcome;
  fixture.trace("end", `${outcome.kind}: ${reasons.map(({ text }) => text).join("\n")}`);
  const seen = groundTruthOf(fixture, startedAt);
  for (const reason of reasons) requireTrue(reason, seen);
  if (outcome.kind === "failed") requireCause(reasons, seen);
  fixture.request = followAdvice(fixture.request, reasons, fixture.isCalm);
  const hasBackup =
    fixture.running?.lines.some((line) => /etcd backup at |is NOT verified/.test(line)) === true;
  return { kind: outcome.kind, codes: reasons.map(({ code }) => code), hasBackup };
}

/** Whether we changed more than the Lease and the journal. Without pending changes a run checks nothing. */
function hasChangedSince({ log }: SimulatedCluster, since: number): boolean {
  return log.some(
    ({ at, by, isMutation, detail }) =>
      isMutation && by === undefined && at >= since && !/^(?:Lease|ConfigMap) /.test(detail),
  );
}

/** The failure in the run record, unless an earlier run ended with it. */
function newFailureOnLease({ sim, ends }: Fixture): string | undefined {
  const [failure] = peekAll(sim, "Lease").flatMap(({ metadata }) => {
    const record = metadata.annotations?.["talos-upgrade.pulumi.com/run"] ?? "{}";
    return (JSON.parse(record) as { failure?: string }).failure ?? [];
  });
  return ends.some(({ codes }) => codes.includes(failure ?? "")) ? undefined : failure;
}

function groundTruthOf(
  { sim, scenario, request, history, ends, faults }: Fixture,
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
    actions: faults.done,
  };
}

/** Leaves out nodes that somebody else has just changed or locked: the next run deals with them. */
function reachable({ sim, history, clock }: Fixture): readonly string[] {
  const since = clock.now() - recentChangeMs;
  return [...sim.nodes.keys()].filter(
    (node) => !history.wasTouchedByOthers(node, since) && !history.wasLocked(node, since),
  );
}

async function runRefresh(fixture: Fixture): Promise<void> {
  fixture.trace("operator", "pulumi refresh");
  await withoutWriting(fixture, (lifecycle) => refresh(lifecycle, fixture.stack));
}

/** The finished cluster must be healthy, with nothing pending, and another run must write nothing. */
async function checkFinalState(fixture: Fixture): Promise<void> {
  const { sim, scenario, stack } = fixture;
  fixture.repair();
  fixture.clock.advance(settleMs);
  assertReached(sim, fixture.request, [...sim.nodes.keys()]);
  assertHealthy(sim);
  const left = await withoutWriting(fixture, (lifecycle) =>
    preview(lifecycle, stack, fixture.request),
  );
  assert.deepEqual(left, [], "a finished cluster has nothing pending");
  const again = await withoutWriting(fixture, (lifecycle) => up(lifecycle, stack, fixture.request));
  assert.equal(again.kind, "done");
  if (scenario.destroys) await withoutWriting(fixture, (lifecycle) => destroy(lifecycle, stack));
}

/** Runs a command that must not write: preview, refresh, destroy, or `up` on a finished cluster. */
async function withoutWriting<T>(fixture: Fixture, work: Work<T>): Promise<T> {
  const options = { ...invariantOptions(fixture.request), readOnly: true };
  const checker = attachChecker(fixture.sim, invariantsOfOneRun(fixture.request), options);
  const ended = await runProcess(fixture, { kill: undefined, work });
  checker.finish();
  assertNoViolation(fixture);
  if (ended.kind === "ended") return ended.value;
  throw new Error("The process was killed unexpectedly.");
}

type Work<T> = (lifecycle: Lifecycle) => Promise<T>;

function assertNoViolation({ sim }: Fixture): void {
  const [first] = sim.violations;
  if (first === undefined) return;
  throw new ScenarioFailed(`${first.invariant} at ${first.at} ms: ${first.detail}`);
}
