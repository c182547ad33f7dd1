import { type Fields, fieldsOf, isFields, listOf, textIn } from "../model/fields";
import {
  type Component,
  type ComponentVersion,
  components,
  isSameVersion,
  type LastRun,
  maxBlipMs,
  type Outage,
  type RejectedVersion,
  type Stops,
  type TargetVersions,
  type VersionHistory,
  type VersionSince,
} from "../model/gate";
import { installerContents } from "../model/images";
import { isOlder, lowestVersion, parseVersion, type Version } from "../model/version";

/** The length of each list in a history. */
export const maxEntries = 20;
export const maxRestarts = 50;

const versionKeys = {
  talos: { ofCluster: "talosVersion", ofNode: "talosVersion" },
  kubernetes: { ofCluster: "kubernetesVersion", ofNode: "kubeletVersion" },
} as const;

/** The versions in a cluster's outputs, including those of workers that were last seen earlier. */
export function versionsIn(outputs: Fields, component: Component): readonly Version[] {
  const { ofCluster, ofNode } = versionKeys[component];
  const ofNodes = listOf(outputs["nodes"]).map((node) => node[ofNode]);
  return [outputs[ofCluster], ...ofNodes].flatMap(versionIn);
}

export function lowestIn(outputs: Fields): TargetVersions {
  const talos = lowestVersion(versionsIn(outputs, "talos"));
  const kubernetes = lowestVersion(versionsIn(outputs, "kubernetes"));
  return { ...(talos && { talos }), ...(kubernetes && { kubernetes }) };
}

/** A fallback counts against the Talos version of its image. If that is unknown, it counts against every version. */
export function countsAgainst(
  wanted: ComponentVersion,
): (fallback: { readonly image: string }) => boolean {
  return ({ image }) => {
    const { version } = installerContents(image);
    return version === undefined || isSameVersion(wanted)({ component: "talos", version });
  };
}

/** Whether the stored history lacks the stored versions, which an update would verify and add. */
export function isHistoryBehind(
  outputs: Fields,
  fallbacks: readonly { readonly image: string }[],
): boolean {
  const history = isFields(outputs["versionHistory"]) ? readHistory(outputs) : undefined;
  if (history === undefined) return false;
  const lowest = lowestIn(outputs);
  return components.some((component) => {
    const version = lowest[component];
    if (version === undefined || fallbacks.some(countsAgainst({ component, version })))
      return false;
    return lacksRecord(history[component], version);
  });
}

/** Whether the lowest running version needs a new record. A node that joins with an older one does not count. */
export function lacksRecord(
  records: readonly VersionSince[],
  lowest: Version | undefined,
): boolean {
  const last = records.at(-1);
  if (lowest === undefined) return false;
  return last === undefined || last.until !== undefined || isOlder(last.version, lowest);
}

/** Adds the restarts that were observed outside a run. */
export function withRestarts(history: VersionHistory, observed: unknown): VersionHistory {
  const added = timesIn(observed).filter((time) => time > (history.restartsAfter ?? ""));
  if (added.length === 0) return history;
  return { ...history, restarts: timesIn([...(history.restarts ?? []), ...added]) };
}

/** The newest distinct times of a list, oldest first. */
export function timesIn(value: unknown): string[] {
  const times = Array.isArray(value) ? value.flatMap((each) => timeIn(each) ?? []) : [];
  return [...new Set(times)].sort().slice(-maxRestarts);
}

/**
 * Reads the history from a cluster's outputs, skipping malformed entries. Earlier releases stored none: their versions
 * count from the end of the upgrade that installed them, or else from `modified`, when the outputs last changed.
 */
export function readHistory(outputs: Fields, modified?: unknown): VersionHistory | undefined {
  const stored = outputs["versionHistory"];
  if (!isFields(stored)) return historyOfEarlierRelease(outputs, modified);
  const lists = {
    outages: outagesIn(stored["outages"]),
    stops: stopsIn(stored["stops"]),
    rejected: rejectedIn(stored["rejected"]),
    intermediate: listOf(stored["intermediate"]).slice(-maxEntries).flatMap(componentVersionIn),
    restarts: timesIn(stored["restarts"]),
    observations: timesIn(stored["observations"]),
    erasures: timesIn(stored["erasures"]),
  };
  const history: VersionHistory = {
    talos: entriesIn(stored["talos"]),
    kubernetes: entriesIn(stored["kubernetes"]),
    lastRun: lastRunIn(fieldsOf(stored["lastRun"])),
    ...Object.fromEntries(Object.entries(lists).filter(([, list]) => list.length > 0)),
  };
  for (const key of ["restartsAfter", "rebuilt", "lastUnreachable"] as const) {
    const time = timeIn(stored[key]);
    if (time !== undefined) history[key] = time;
  }
  return withEarlierErasures(withEarlierObservations(history));
}

/** Earlier releases stored periods of stopped updates. Only in a period of frequent ones was each restart seen soon. */
function withEarlierObservations(history: VersionHistory): VersionHistory {
  const { stops, restarts = [], observations } = history;
  if (stops === undefined || observations !== undefined) return history;
  const times = stops.flatMap(({ since, until, intervalSeconds = Infinity }) => {
    const intervalMs = intervalSeconds * 1000;
    if (intervalMs <= 0 || intervalMs > maxBlipMs) return [since, until];
    const beforeRestarts = restarts
      .filter((at) => since < at && at < until)
      .map(Date.parse)
      .map((at) => new Date(at - ((at - Date.parse(since)) % intervalMs)).toISOString());
    return [since, ...beforeRestarts, until];
  });
  return { ...history, observations: timesIn(times) };
}

/** Earlier releases stored the start of a killed run as a restart, and a rebuild only as such. */
function withEarlierErasures(history: VersionHistory): VersionHistory {
  const { talos, kubernetes, restarts = [], rebuilt } = history;
  if (history.erasures !== undefined) return history;
  const killed = restarts.filter((at) =>
    [...talos, ...kubernetes].some(({ until }) => until === at),
  );
  const erasures = timesIn([...killed, rebuilt]);
  if (erasures.length === 0) return history;
  return { ...history, erasures, restarts: restarts.filter((at) => !killed.includes(at)) };
}

function outagesIn(value: unknown): Outage[] {
  return listOf(value)
    .slice(-maxEntries)
    .flatMap((entry) => {
      const [since, until = null] = [timeIn(entry["since"]), timeIn(entry["until"])];
      return since === undefined ? [] : { since, until, reason: reasonIn(entry) };
    });
}

function stopsIn(value: unknown): Stops[] {
  return listOf(value)
    .slice(-maxEntries)
    .flatMap(({ intervalSeconds, ...entry }) => {
      const [since, until] = [timeIn(entry["since"]), timeIn(entry["until"])];
      const interval = typeof intervalSeconds === "number" && { intervalSeconds };
      return since === undefined || until === undefined ? [] : { since, until, ...interval };
    });
}

function rejectedIn(value: unknown): RejectedVersion[] {
  return listOf(value)
    .slice(-components.length * maxEntries)
    .flatMap(({ soakedSeconds, ...entry }) => {
      const [[version], time] = [componentVersionIn(entry), timeIn(entry["time"])];
      const soaked = typeof soakedSeconds === "number" && { soakedSeconds };
      return version && time ? { ...version, reason: reasonIn(entry), time, ...soaked } : [];
    });
}

function componentVersionIn(entry: Fields): ComponentVersion[] {
  const component = components.find((each) => each === entry["component"]);
  return component ? versionIn(entry["version"]).map((version) => ({ component, version })) : [];
}

function reasonIn({ reason }: Fields): string {
  return textIn(reason)?.slice(0, 300) ?? "no reason was recorded";
}

function historyOfEarlierRelease(outputs: Fields, modified: unknown): VersionHistory | undefined {
  const run = listOf(fieldsOf(outputs["report"])["runs"]).at(-1);
  const isUnfinished = listOf(outputs["plan"]).length > 0 || run?.["problem"] !== undefined;
  if (isUnfinished || listOf(outputs["fallbacks"]).length > 0) return undefined;
  const lastUpgrade = fieldsOf(outputs["lastUpgrade"]);
  const finished = timeIn(lastUpgrade["finished"]);
  const [lowest, installed] = [lowestIn(outputs), lowestIn(fieldsOf(lastUpgrade["to"]))];
  const [talos = [], kubernetes = []] = components.map((each) => {
    const since = lowest[each] === installed[each] ? finished : modified;
    return entriesIn([{ version: lowest[each], since }]);
  });
  const lastRun = lastRunIn({ result: "succeeded", time: finished });
  return { talos, kubernetes, lastRun };
}

/** Earlier releases stored no `until`: a version ended where the next one began. */
function entriesIn(value: unknown): VersionSince[] {
  return listOf(value)
    .slice(-maxEntries)
    .flatMap((entry, index, all) => {
      const [[version], since] = [versionIn(entry["version"]), timeIn(entry["since"])];
      const upgradeStarted = timeIn(entry["upgradeStarted"]);
      const until = timeIn(entry["until"] ?? all[index + 1]?.["since"]);
      const ends = { ...(upgradeStarted && { upgradeStarted }), ...(until && { until }) };
      return version === undefined || since === undefined ? [] : [{ version, since, ...ends }];
    });
}

const results = ["succeeded", "stopped", "refused", "failed"] as const;

function lastRunIn(fields: Fields): LastRun | null {
  const result = results.find((each) => each === fields["result"]);
  const time = timeIn(fields["time"]);
  const code = /^\w{1,64}$/.exec(textIn(fields["code"]) ?? "")?.[0];
  const wayBack = textIn(fields["wayBack"]);
  if (result === undefined || time === undefined) return null;
  return {
    result,
    time,
    ...(code && { code }),
    ...(fields["rolledBack"] === true && { rolledBack: true }),
    ...(wayBack && { wayBack }),
  };
}

function versionIn(value: unknown): Version[] {
  const version = parseVersion(textIn(value) ?? "");
  return version === undefined ? [] : [version];
}

function timeIn(value: unknown): string | undefined {
  const at = /^\d{4}-/.test(textIn(value) ?? "") ? Date.parse(String(value)) : Number.NaN;
  return Number.isNaN(at) ? undefined : new Date(at).toISOString();
}
