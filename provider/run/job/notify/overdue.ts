import { redact } from "../../../errors/redact";
import { describeWait, type ProgressEvent } from "../../../model/progress-event";
import { describeDuration } from "../../../model/text";
import { timeOfDay } from "../../../ports";
import type { Absence } from "../owners/absences";
import { meanDurations } from "../run-result";
import type { KnownFacts, RunState } from "../run-state";
import { hasAnnouncedRegression } from "./announce-regression";
import { postNews } from "./run-messages";
import { distinctWebhooks } from "./webhooks";

/** Bounds of the time after which a node is due. A measured duration includes the drain, which can take hours. */
const minExpectedMs = 2 * 60_000;
const maxExpectedMs = 10 * 60_000;
const graceMs = 4 * 60_000;
const pollMs = 10_000;

/** A copy of the run that follows its own progress events, and reports each node that is not verified in time. */
export function withOverdueWatch(begun: RunState): RunState {
  const { hooks, silences = [] } = begun.request;
  if (distinctWebhooks([...hooks.afterNode, ...hooks.afterRun]).length + silences.length === 0)
    return begun;
  const { reporter } = begun.ports;
  const emit = (event: ProgressEvent): void => {
    reporter.emit(event);
    follow(run, event);
  };
  const run: RunState = { ...begun, ports: { ...begun.ports, reporter: { ...reporter, emit } } };
  return run;
}

/** False while alerts may be real: after a node was overdue, during a regression, and in a retry that has not got past its failure. */
export function areAlertsExpected(run: KnownFacts): boolean {
  if (run.absences.hasOverdueNodes || hasAnnouncedRegression(run)) return false;
  const { unresolved, progress, changes } = run;
  return (
    unresolved.failure === undefined || progress.nodes.inFlight.size + changes.begun.length > 0
  );
}

function follow(run: RunState, event: ProgressEvent): void {
  const { absences } = run;
  if (event.kind === "phase-started") {
    if (event.of === "node") followPhase(run, event.name, event.does);
    if (event.of === "cluster" && event.does === undefined) absences.endAll();
    return;
  }
  if (event.kind === "node-stopping") beginAbsence(run, event.node);
  if (!("wait" in event)) return;
  const { node = "", isHook } = event.wait;
  if (isHook === true) absences.amend(node, { isInHook: event.kind !== "wait-ended" });
  else if (event.kind === "waiting")
    absences.amend(node, {
      lastWait: [describeWait(event.wait), event.reason ?? []].flat().join(": "),
    });
}

function followPhase(run: RunState, node: string, phase: string | undefined): void {
  const { absences } = run;
  if (phase === undefined) absences.end(node);
  if (phase === "drains") absences.noteDrain(node);
  absences.amend(node, { isUp: phase === "settles" });
  if (phase === "reboots") beginAbsence(run, node);
}

function beginAbsence(run: RunState, node: string): void {
  const absence = run.absences.begin(node, timeOfDay(run.ports.clock));
  if (absence !== undefined) void watchAbsence(run, node, absence);
}

async function watchAbsence(run: RunState, node: string, absence: Absence): Promise<void> {
  const { clock, reporter } = run.ports;
  const { absences } = run;
  const { address, role } = run.snapshot.nodes.find(({ name }) => name === node) ?? {};
  const kind = role === "controlplane" ? "controlPlaneNodeMs" : "workerMs";
  const measuredMs = meanDurations(run.progress.timings.all)[kind] ?? run.durations?.[kind] ?? 0;
  const limitMs = Math.min(Math.max(measuredMs, minExpectedMs), maxExpectedMs) + graceMs;
  while (timeOfDay(clock) - absence.since < limitMs || absence.isInHook) {
    await clock.sleep(pollMs);
    if (absences.of(node) !== absence) return;
  }
  absences.noteOverdue(node);
  const state = absence.isUp ? "is up but not verified" : "is not back";
  const elapsed = describeDuration(timeOfDay(clock) - absence.since);
  const reason = redact(`The run is still ${absence.lastWait ?? "waiting"}`);
  const summary = `${node} is overdue: it ${state} ${elapsed} after its shutdown began. ${reason}`;
  reporter.warn(summary);
  postNews(run, { moment: "overdue", node, address, role, reason, summary });
}
