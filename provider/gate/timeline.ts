import { maxBlipMs, type VersionHistory } from "../model/gate";
import type { StackUpdate } from "../ports/stacks";
import { maxRestarts } from "../state/read-history";

/** An update observes the cluster soon after it starts, however long its other resources take. */
const observedWithinMs = 60_000;
/** Pulumi rounds the times of updates down to whole seconds. */
const roundingMs = 999;

/** A time in which the cluster is not known to have been healthy. Times are milliseconds since 1970. */
export interface Gap {
  readonly from: number;
  /** Infinity while it lasts. */
  readonly to: number;
  /**
   * `outage`: it was seen unhealthy. `unrecovered`: the same, and a machine was removed instead of recovering.
   * `unobserved`: nobody saw it, and it cannot vouch for this time.
   */
  readonly kind: "outage" | "unrecovered" | "unobserved";
}

export function isOngoing({ to }: Gap): boolean {
  return to === Infinity;
}

export interface Timeline {
  /** In the order in which they ended. */
  readonly gaps: readonly Gap[];
  /** When the cluster was seen healthy, oldest first. */
  readonly seen: readonly number[];
}

/** When a cluster was healthy. Updates only date the observations: one that failed is the same as none. */
export function buildTimeline(history: VersionHistory, updates: readonly StackUpdate[]): Timeline {
  const outages = listOutages(history);
  const seen = listObservations(history, updates, outages);
  const gaps = [...outages, ...listUnobserved(history, seen, outages)];
  const lastSeen = seen.at(-1) ?? 0;
  // Once it can be reached again, its restarts show whether it was down.
  if (Date.parse(history.lastUnreachable ?? "") > lastSeen)
    gaps.push({ from: lastSeen + 1, to: Infinity, kind: "unobserved" });
  gaps.sort((left, right) => left.to - right.to || left.from - right.from);
  return { gaps, seen };
}

function listOutages({ outages = [], erasures = [] }: VersionHistory): Gap[] {
  return outages.map(({ since, until }) => {
    const from = Date.parse(since);
    const to = until === null ? Infinity : Date.parse(until);
    const isErased = lastBetween(erasures.map(Date.parse), from, to) !== undefined;
    return { from, to, kind: isErased ? "unrecovered" : "outage" };
  });
}

/** The state records only changes of health, so each successful update outside an outage saw a healthy cluster. */
function listObservations(
  { talos, kubernetes, lastRun, observations = [] }: VersionHistory,
  updates: readonly StackUpdate[],
  outages: readonly Gap[],
): number[] {
  const isHealthyAt = (at: number): boolean =>
    !outages.some(({ from, to }) => from <= at && at < to);
  // A run checks the cluster before it leaves a version, and after it has installed one.
  const recorded = [...talos, ...kubernetes].flatMap(({ since, until = since }) => [since, until]);
  if (lastRun?.result === "succeeded") recorded.push(lastRun.time);
  const recoveries = outages.map(({ to }) => to).filter(Number.isFinite);
  const times = [...recorded, ...observations].map(Date.parse).concat(recoveries);
  for (const { startedAt, endedAt, hasSucceeded } of updates) {
    if (hasSucceeded && isHealthyAt(endedAt + roundingMs))
      times.push(Math.min(endedAt + roundingMs, startedAt + observedWithinMs));
  }
  return [...new Set(times)].filter(isHealthyAt).sort((left, right) => left - right);
}

/** Between two observations, the cluster vouches for the time since its last restart. It may have been down before. */
function listUnobserved(
  history: VersionHistory,
  seen: readonly number[],
  outages: readonly Gap[],
): Gap[] {
  const restarts = (history.restarts ?? []).map(Date.parse);
  const erasures = (history.erasures ?? []).map(Date.parse);
  // A full list has lost its oldest entries.
  const knownSince = restarts.length < maxRestarts ? 0 : Math.min(...restarts);
  return seen.flatMap((at, index): Gap[] => {
    const next = seen[index + 1] ?? Infinity;
    const briefUntil = at + maxBlipMs;
    // An outage that was found at once is counted already, with its restarts.
    if (outages.some(({ from }) => at < from && from <= Math.min(next, briefUntil))) return [];
    // After a long time without an observation, lost evidence counts as a restart.
    const erasedAt = lastBetween(erasures, briefUntil, next);
    const disturbedAt = lastBetween(restarts, erasedAt ?? at, next) ?? erasedAt;
    const to = next < knownSince ? next : disturbedAt;
    return to === undefined ? [] : [{ from: at + 1, to, kind: "unobserved" }];
  });
}

function lastBetween(times: readonly number[], after: number, until: number): number | undefined {
  return times.findLast((at) => after < at && at <= until);
}
