import {
  type ComponentVersion,
  isSameVersion,
  maxBlipMs,
  type VersionHistory,
} from "../model/gate";
import { isOlder } from "../model/version";
import type { Gap, Timeline } from "./timeline";

/** The share of the soak time that all blips together may take. */
const blipShare = 0.05;
/** How old the last observation may be. A daily job is enough, even if it is late. */
const maxObservationAgeMs = 30 * 3_600_000;

/** A time in which the cluster ran a version, in milliseconds since 1970. */
interface Stay {
  /** When it began to install the version. */
  readonly begun: number;
  readonly since: number;
  /** Infinity until it leaves the version. */
  readonly until: number;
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
  const rejectedAt = history.rejected?.find(isSameVersion(wanted))?.time ?? "";
  return history[wanted.component].flatMap(({ version, since, until }, index, all) => {
    if (version !== wanted.version || since < rejectedAt) return [];
    const before = all[index - 1];
    const begun = before && isOlder(before.version, version) ? before.upgradeStarted : undefined;
    return {
      begun: Date.parse(begun ?? since),
      since: Date.parse(since),
      until: until === undefined ? Infinity : Date.parse(until),
    };
  });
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
  const isStillRunning = stays.at(-1)?.until === Infinity || facts.isOnAllNodes === true;
  if (soak?.state !== "complete" || !isStillRunning) return soak;
  if (facts.gaps.some(({ to }) => to === Infinity)) return { ...soak, state: "failing" };
  const isSeenLately = facts.seen.some((at) => facts.now - at <= maxObservationAgeMs);
  return isSeenLately ? soak : { ...soak, state: "stale" };
}

/** After a return to a version, the earlier stay counts until there is a problem. */
function evaluateStays(
  stays: readonly Stay[],
  facts: SoakFacts,
  isRejected: boolean,
): Soak | undefined {
  const rebuiltAt = Date.parse(facts.history.rebuilt ?? "");
  let result: Soak | undefined;
  for (const stay of stays) {
    const soak = evaluateStay(stay, facts, false);
    if (result?.state === "complete" && !soak.wasUnhealthy && soak.state !== "failing") continue;
    const isReplaced = stay.until <= rebuiltAt;
    const seen = facts.seen.filter((at) => !isReplaced || at < rebuiltAt);
    result = evaluateStay(stay, { ...facts, seen }, isRejected || result?.wasUnhealthy === true);
    // A cluster that has been replaced proves nothing, but its problems still count.
    if (isReplaced && (result.state === "complete" || !result.wasUnhealthy)) result = undefined;
  }
  return result;
}

function evaluateStay(stay: Stay, facts: SoakFacts, wasUnhealthyBefore: boolean): Soak {
  const problems = listProblems(stay, facts);
  const onVersion = problems.filter(({ from }) => from <= stay.until);
  const wasUnhealthy = wasUnhealthyBefore || onVersion.length > 0;
  // The soak starts again after each problem on the version.
  const start = Math.max(stay.since, ...onVersion.map(({ to }) => to));
  const due = start + facts.soakMs;
  // It goes on under newer versions, but only for as long as the cluster has had no problem.
  const limit = wasUnhealthy ? stay.until : Math.min(...problems.map(({ from }) => from));
  const hasLeft = stay.until !== Infinity;
  const soak = { start, wasUnhealthy, hasLeft };
  if (due > limit) return { ...soak, state: "ended" };
  const ongoing = facts.gaps.find(({ to }) => to === Infinity);
  if (ongoing !== undefined && (!hasLeft || due > ongoing.from))
    return { ...soak, state: "failing" };
  if (facts.seen.some((at) => due <= at && at <= limit)) return { ...soak, state: "complete" };
  return { ...soak, state: limit === Infinity ? "running" : "ended" };
}

/** The gaps since the installation began that are more than blips. */
function listProblems(stay: Stay, { gaps, soakMs }: SoakFacts): Gap[] {
  const problems: Gap[] = [];
  let start = stay.since;
  for (const [index, gap] of gaps.entries()) {
    // One that lasts may yet turn out to be a blip, unless the cluster has left the version during it.
    const isUndecided = gap.to === Infinity && (stay.until === Infinity || gap.from > stay.until);
    if (gap.to <= stay.begun || isUndecided) continue;
    const countedSince = Math.max(start, gap.to - soakMs);
    const recent = gaps.slice(0, index).filter(({ to }) => to > countedSince);
    const lostMs = [...recent, gap].reduce((sum, { from, to }) => sum + to - from, 0);
    const isBrief = gap.to - gap.from <= maxBlipMs && lostMs <= soakMs * blipShare;
    if (isBrief && !lacksRecovery(gap, start, stay.until)) continue;
    problems.push(gap);
    start = Math.max(start, gap.to);
  }
  return problems;
}

/** An outage is a blip only if the same machines were healthy on the version before it and for a while after it. */
function lacksRecovery({ kind, from, to }: Gap, start: number, leftAt: number): boolean {
  if (kind === "unobserved") return false;
  return kind === "unrecovered" || from <= start || (from <= leftAt && to > leftAt - maxBlipMs);
}
