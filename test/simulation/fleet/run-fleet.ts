import { drainMicrotasks, virtualClock } from "../../../simulator/cluster/clocks";
import type { TraceEvent } from "../runner/timeline";
import { scheduleIncident } from "./incidents";
import { scheduleIntervention } from "./interventions";
import { type Fleet, operate } from "./operator";
import { checkFleet } from "./oracle/check-fleet";
import type { FleetTruth, Violation } from "./oracle/truth";
import { isSettled, openRing, type Ring, startJob } from "./ring";
import { type FleetScenario, hour, minute, type RingName, ringNames } from "./scenario";

export interface FleetResult {
  readonly truth: FleetTruth;
  /** Oldest first. */
  readonly violations: readonly Violation[];
}

/** No scenario needs this much virtual time. */
const longestMs = 60 * 24 * hour;

/** Runs a scenario to its end, and then evaluates what happened. Throws if the code under test crashes. */
export async function runFleet(
  scenario: FleetScenario,
  onTrace: (ring: RingName, event: TraceEvent) => void = () => undefined,
): Promise<FleetResult> {
  const clock = virtualClock();
  const open = (name: RingName): Promise<Ring> =>
    openRing(name, scenario, {
      clock,
      onTrace: (event) => {
        onTrace(name, event);
      },
    });
  const fleet: Fleet = {
    scenario,
    canary: await open("canary"),
    production: await open("production"),
  };
  for (const name of ringNames) {
    schedule(fleet, fleet[name], scenario.rings[name].startMinute * minute);
  }
  for (const incident of scenario.incidents) scheduleIncident(fleet[incident.ring], incident);
  if (scenario.intervention)
    scheduleIntervention(fleet.canary, scenario.intervention, scenario.to.talos);
  const passUntil = async (isDue: () => boolean): Promise<void> => {
    // A job that the operator has just started sets its first timer.
    await drainMicrotasks();
    while (!isDue() && clock.now() < longestMs) {
      clock.advanceToNext();
      await drainMicrotasks();
      // Rethrows the error of a crashed process.
      for (const name of ringNames) fleet[name].job?.run.isOver();
    }
  };
  await operate(fleet, passUntil);
  for (const name of ringNames) fleet[name].unscheduled += 1;
  await passUntil(() => ringNames.every((name) => fleet[name].job === undefined));
  const truth = { scenario, canary: fleet.canary.truth, production: fleet.production.truth };
  return { truth, violations: checkFleet(truth) };
}

/** Jobs run hourly for this long after an event. Later, most of them are skipped to save CPU time. */
const eventfulMs = 2 * hour;

function isJobDue({ scenario, canary }: Fleet, ring: Ring): boolean {
  const now = ring.fixture.clock.now();
  const last = ring.truth.jobs.at(-1);
  if (last === undefined) return true;
  const isEventful = now - ring.lastEventAt <= eventfulMs;
  const quietPeriods = (now - last.start) / (scenario.quietHours * hour);
  const isWaiting =
    ring !== canary &&
    last.result === "succeeded" &&
    last.request === ring.request &&
    ring.truth.periods.every(({ until }) => until < last.start);
  if (!isWaiting) return isEventful || quietPeriods >= 1;
  if (isSettled(ring)) return false;
  // Only a job of the canary can open the gate.
  const hasNews = canary.job !== undefined || (canary.truth.jobs.at(-1)?.end ?? 0) > last.start;
  return quietPeriods >= 2 || (hasNews && (quietPeriods >= 1 || now > scenario.soakHours * hour));
}

function schedule(fleet: Fleet, ring: Ring, delayMs: number): void {
  const { clock } = ring.fixture;
  clock.after(delayMs, () => {
    if (isJobDue(fleet, ring)) startJob(ring, fleet.canary);
    schedule(fleet, ring, hour);
  });
}
