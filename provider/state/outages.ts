import { type LastRun, openOutage, type VersionHistory } from "../model/gate";
import { maxEntries, timesIn } from "./read-history";

/** Opens an outage if there is a `problem`, and otherwise closes the open one. */
export function withHealth(
  history: VersionHistory,
  problem: string | undefined,
  time: string,
): VersionHistory {
  const { outages = [] } = history;
  const open = openOutage(history);
  if (problem === undefined)
    return open
      ? { ...history, outages: [...outages.slice(0, -1), { ...open, until: time }] }
      : history;
  if (open !== undefined) return history;
  const all = [...outages, { since: time, until: null, reason: problem }];
  const [oldest, second, ...rest] = all;
  if (all.length <= maxEntries || !oldest || !second) return { ...history, outages: all };
  // Merging the oldest two only makes a later stack wait longer.
  return { ...history, outages: [{ ...second, since: oldest.since }, ...rest] };
}

/**
 * Records a healthy observation that no successful update dates. It replaces the previous one if nothing has happened
 * since, because the cluster vouches for the time between them.
 */
export function withObservation(history: VersionHistory, time: string): VersionHistory {
  const { observations = [], restarts = [], erasures = [], outages = [] } = history;
  const previous = observations.at(-1) ?? "";
  const events = [...restarts, ...erasures, ...outages.map(({ since }) => since)];
  const kept = events.some((at) => at > previous) ? observations : observations.slice(0, -1);
  return { ...history, observations: timesIn([...kept, time]) };
}

/** A stop resolves no failure. */
export function withStop(
  history: VersionHistory,
  code: string,
  time: string,
  wayBack?: string,
): VersionHistory {
  const { wayBack: _outdated, ...last } = history.lastRun ?? { result: "stopped" };
  const lastRun: LastRun =
    last.result === "failed" ? { ...last, time } : { result: "stopped", time, code };
  return { ...history, lastRun: { ...lastRun, ...(wayBack && { wayBack }) } };
}
