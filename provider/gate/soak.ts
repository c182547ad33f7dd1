import {
  type ComponentVersion,
  isSameVersion,
  maxBlipMs,
  type VersionHistory,
} from "../model/gate";
import { isOlder } from "../model/version";
import { type Gap, isOngoing, type Timeline } from "./timeline";

/** The share of the soak time that all blips together may take. */
const blipShare = 0.05;
/** How old the last observation may be. A daily job is enough, even if it is late. */
const maxObservationAgeMs = 30 * 3_600_000;

/** A time in which the cluster ran a version, in milliseconds since 1970. */
interface Stay {
  /** When it began to install the version. */
  readonly begun: number;
  readonly since: number;
  /** Undefined while it runs the version. */
  readonly leftAt: number | undefined;
}

export interface Soak {
  /**
   * `failing`: the cluster is unhealthy or unreachable now. `ended`: the soak can no longer complete. `stale`: it is
   * complete, but the cluster still runs the version, and has not been seen lately.
   */
  readonly state: "ended" | "failing" | "running" | "stale" | "complete";
  /** Since when the cluster has been healthy on the version. */
  readonly start: number;
  /** The version was rejected, or had more than a blip, so time on newer versions does not count for it. */
  readonly wasUnhealthy: boolean;
  readonly hasLeft: boolean;
}

/** The stays on a version since it was last rejected, oldest first. */
export function listStays(history: VersionHistory, wanted: ComponentVersion): readonly Stay[] {
  const rejectedAt = history.rejected?.find(isSameVersion(wanted))?.time;
  return history[wanted.component].flatMap(({ version, since, until }, index, all) => {
    if (version !== wanted.version) return [];
    if (rejectedAt !== undefined && since < rejectedAt) return [];
    const before = all[index - 1];
    const begun = before && isOlder(before.version, version) ? before.upgradeStarted : undefined;
    return {
      begun: Date.parse(begun ?? since),
      since: Date.parse(since),
      leftAt: parseTime(until),
    };
  });
}

function parseTime(time: string | undefined): number | undefined {
  return time === undefined ? undefined : Date.parse(time);
}

interface SoakFacts extends Timeline {
  readonly history: VersionHistory;
  readonly soakMs: number;
  readonly now: number;
  /** Every node runs the version, whatever its record says. A failed upgrade can end the record, and be undone. */
  readonly isOnAllNodes?: boolean;
}

/** Undefined if the cluster has no record of the version. */
export function evaluateSoak(wanted: ComponentVersion, facts: SoakFacts): Soak | undefined {
  const stays = listStays(facts.history, wanted);
  const isRejected = facts.history.rejected?.some(isSameVersion(wanted)) === true;
  const soak = evaluateStays(stays, facts, isRejected);
  const isStillRunning = stays.at(-1)?.leftAt === undefined || facts.isOnAllNodes === true;
  if (soak?.state !== "complete" || !isStillRunning) return soak;
  if (facts.gaps.some(isOngoing)) return { ...soak, state: "failing" };
  const isSeenLately = facts.seen.some((at) => facts.now - at <= maxObservationAgeMs);
  return isSeenLately ? soak : { ...soak, state: "stale" };
}

/** After a return to a version, the earlier stay counts until there is a problem. */
function evaluateStays(
  stays: readonly Stay[],
  facts: SoakFacts,
  isRejected: boolean,
): Soak | undefined {
  const rebuiltAt = parseTime(facts.history.rebuilt);
  let result: Soak | undefined;
  for (const stay of stays) {
    if (result?.state === "complete" && isUneventful(stay, facts)) continue;
    const wasUnhealthy = isRejected || result?.wasUnhealthy === true;
    const isReplaced =
      rebuiltAt !== undefined && stay.leftAt !== undefined && stay.leftAt <= rebuiltAt;
    const seen = isReplaced ? facts.seen.filter((at) => at < rebuiltAt) : facts.seen;
    const soak = evaluateStay(stay, { ...facts, seen }, wasUnhealthy);
    // A cluster that has been replaced proves nothing, but its problems still count.
    result = isReplaced && !hasOpenProblem(soak) ? undefined : soak;
  }
  return result;
}

function isUneventful(stay: Stay, facts: SoakFacts): boolean {
  const { wasUnhealthy, state } = evaluateStay(stay, facts, false);
  return !wasUnhealthy && state !== "failing";
}

function hasOpenProblem({ wasUnhealthy, state }: Soak): boolean {
  return wasUnhealthy && state !== "complete";
}

function evaluateStay(stay: Stay, facts: SoakFacts, wasUnhealthyBefore: boolean): Soak {
  const problems = listProblems(stay, facts);
  const onVersion = problems.filter(({ from }) => !isAfter(from, stay.leftAt));
  const wasUnhealthy = wasUnhealthyBefore || onVersion.length > 0;
  // The soak starts again after each problem on the version.
  const start = Math.max(stay.since, ...onVersion.map(({ to }) => to));
  // It goes on under newer versions, but only for as long as the cluster has had no problem.
  const endedAt = wasUnhealthy ? stay.leftAt : earliestStart(problems);
  const hasLeft = stay.leftAt !== undefined;
  const state = stateOf({ dueAt: start + facts.soakMs, endedAt, hasLeft }, facts);
  return { state, start, wasUnhealthy, hasLeft };
}

interface SoakPeriod {
  readonly dueAt: number;
  /** When healthy time stopped counting for the version. Undefined while it counts. */
  readonly endedAt: number | undefined;
  readonly hasLeft: boolean;
}

function stateOf({ dueAt, endedAt, hasLeft }: SoakPeriod, { gaps, seen }: Timeline): Soak["state"] {
  if (isAfter(dueAt, endedAt)) return "ended";
  const ongoing = gaps.find(isOngoing);
  if (ongoing !== undefined && (!hasLeft || dueAt > ongoing.from)) return "failing";
  if (seen.some((at) => at >= dueAt && !isAfter(at, endedAt))) return "complete";
  return endedAt === undefined ? "running" : "ended";
}

/** False if the event has not happened. */
function isAfter(time: number, eventAt: number | undefined): boolean {
  return eventAt !== undefined && time > eventAt;
}

function earliestStart(gaps: readonly Gap[]): number | undefined {
  return gaps.length === 0 ? undefined : Math.min(...gaps.map(({ from }) => from));
}

/** The gaps since the installation began that are more than blips. */
function listProblems(stay: Stay, { gaps, soakMs }: SoakFacts): Gap[] {
  const problems: Gap[] = [];
  let start = stay.since;
  for (const [index, gap] of gaps.entries()) {
    if (gap.to <= stay.begun || mayBecomeBlip(gap, stay)) continue;
    const countedSince = Math.max(start, gap.to - soakMs);
    const recent = gaps.slice(0, index).filter(({ to }) => to > countedSince);
    if (isBrief(gap, recent, soakMs) && !lacksRecovery(gap, start, stay)) continue;
    problems.push(gap);
    start = Math.max(start, gap.to);
  }
  return problems;
}

/** An ongoing gap is undecided, unless the cluster has left the version during it. */
function mayBecomeBlip(gap: Gap, { leftAt }: Stay): boolean {
  return isOngoing(gap) && (leftAt === undefined || gap.from > leftAt);
}

/** Whether the gap is short, both by itself and together with the recent ones. */
function isBrief(gap: Gap, recent: readonly Gap[], soakMs: number): boolean {
  const lostMs = [...recent, gap].reduce((sum, { from, to }) => sum + to - from, 0);
  return gap.to - gap.from <= maxBlipMs && lostMs <= soakMs * blipShare;
}

/** An outage is a blip only if the same machines were healthy on the version before it and for a while after it. */
function lacksRecovery({ kind, from, to }: Gap, start: number, { leftAt }: Stay): boolean {
  if (kind === "unobserved") return false;
  if (kind === "unrecovered" || from <= start) return true;
  return leftAt !== undefined && from <= leftAt && to > leftAt - maxBlipMs;
}
