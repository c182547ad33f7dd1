import { generateFleet } from "./generate-fleet";
import { retriesOf } from "./oracle/check-failures";
import { whyClosed } from "./oracle/must-be-closed";
import { goalOf } from "./oracle/check-progress";
import {
  covering,
  during,
  type FleetTruth,
  invariantNames,
  isOutage,
  isUpgrade,
  type Job,
  pendingAt,
} from "./oracle/truth";
import { runFleet } from "./run-fleet";
import { hasBriefWindows, ringNames } from "./scenario";

/** The seeds that violate each invariant, and those that reach each situation that an invariant is about. */
export interface FleetTally {
  readonly count: number;
  readonly violations: Map<string, number[]>;
  readonly situations: Map<string, number[]>;
}

export async function tallyFleets(first: number, count: number): Promise<FleetTally> {
  const tally: FleetTally = { count, violations: new Map(), situations: new Map() };
  for (let seed = first; seed < first + count; seed += 1) {
    const add = (seeds: Map<string, number[]>, names: readonly string[]): void => {
      for (const name of new Set(names)) seeds.set(name, [...(seeds.get(name) ?? []), seed]);
    };
    try {
      const { truth, violations } = await runFleet(generateFleet(seed));
      add(
        tally.violations,
        violations.map(({ invariant }) => invariant),
      );
      add(tally.situations, situationsIn(truth));
    } catch {
      add(tally.violations, ["crash"]);
    }
  }
  return tally;
}

export function situationsIn(truth: FleetTruth): readonly string[] {
  return ringNames.flatMap((name) => {
    const ring = truth[name];
    const ofJobs = ring.jobs.flatMap((job) => {
      const goal = goalOf(truth, ring, job);
      const closures = (name === "production" ? pendingAt(ring, job.request, job.start) : [])
        .filter(isUpgrade)
        .flatMap(
          ({ component, to }) => whyClosed(truth, { component, version: to }, job.start) ?? [],
        );
      return [
        ...(job.result === "stopped" || job.result === "killed" ? [job.result] : []),
        ...(job.codes.includes("ROLLED_BACK") ? ["rolled back by a run"] : []),
        ...covering(ring, job).map(({ kind }) => `job during ${kind}`),
        ...(goal !== undefined && goal.required.length > 0 ? [`${goal.invariant} in ${name}`] : []),
        ...closures.map(({ invariant }) => `${invariant} applies`),
        ...(job.result === "failed" && !job.isRecorded ? ["failed preview"] : []),
        ...(goal?.invariant === "soaked-version-installs" ? openedDespite(truth, job) : []),
      ];
    });
    return [
      ...ofJobs,
      ...ring.interventions.map(
        ({ action, isDuringJob }) => `${action} ${isDuringJob ? "during a job" : "between jobs"}`,
      ),
      ...retriesOf(truth, ring).flatMap(({ failure }) =>
        failure.codes.map((code) => `retry after ${code}`),
      ),
    ];
  });
}

/** What the canary has been through before a job of production that must find the gate open. */
function openedDespite({ scenario, canary }: FleetTruth, { start }: Job): readonly string[] {
  const { from, to, moveOn, via, quietHours, soakHours } = scenario;
  const jobs = canary.jobs.filter(({ end }) => end < start);
  const requests = JSON.stringify(jobs.map(({ request }) => request));
  const isKilled = jobs.some(({ result }) => result === "killed");
  const events = {
    "a new worker": canary.log.some(({ at, action }) => at < start && action === "joined"),
    "a reinstalled worker": canary.log.some(({ at, action }) => at < start && action === "left"),
    "a closed window": requests.includes("maintenanceWindows"),
    "a window that closed during a run": jobs.some(
      (job) =>
        hasBriefWindows(job.request) &&
        job.result === "stopped" &&
        during(canary.changes, job).length > 0,
    ),
    "refused requests": canary.typos.some((at) => at < start),
    "a locked worker": canary.locks.some((at) => at < start),
    "a slow check": requests.includes("no-backup"),
    "a kill in a path of several hops": isKilled && via !== undefined,
    "a failed preview": jobs.some((job) => job.result === "failed" && !job.isRecorded),
    "an outage": canary.periods.some((each) => each.until < start && isOutage(each)),
    "raising both versions": from.talos !== to.talos && from.kubernetes !== to.kubernetes,
    refreshes: scenario.rings.canary.refreshes === true,
    "a reverted request": scenario.regression?.reaction.rollback === "revert",
    "sparse jobs": quietHours > soakHours,
    "a skipped version": moveOn?.by === "skip",
  };
  return Object.entries(events).flatMap(([event, isTrue]) =>
    isTrue ? [`open after ${event}`] : [],
  );
}

export function failingSeeds({ violations }: FleetTally): readonly number[] {
  return [...new Set([...violations.values()].flat())].toSorted((left, right) => left - right);
}

export function tallyLines(tally: FleetTally): readonly string[] {
  const row = (name: string, seeds: readonly number[] = []): string =>
    `  ${name.padEnd(44)} ${String(seeds.length).padStart(5)}  ${seeds.slice(0, 5).join(" ")}`.trimEnd();
  const names = new Set([...invariantNames, ...tally.violations.keys()]);
  const failing = failingSeeds(tally);
  return [
    "Situations reached (scenarios, first seeds):",
    ...[...tally.situations.keys()].toSorted().map((name) => row(name, tally.situations.get(name))),
    "Invariants violated (scenarios, first seeds):",
    ...[...names].map((name) => row(name, tally.violations.get(name))),
    `${failing.length} of ${tally.count} scenarios fail.`,
    ...failing.slice(0, 1).map((seed) => `npm run simulate -- --fleet-seed ${seed}`),
  ];
}
