import { patchChanges } from "../model/changes/hop-changes";
import { type Fallback, isLostInUpgrade } from "../model/fallback";
import {
  type Component,
  type ComponentVersion,
  components,
  isSameVersion,
  type LastRun,
  type VersionHistory,
  type VersionSince,
  failedLaterReason,
} from "../model/gate";
import { installerContents } from "../model/images";
import { type ClusterSnapshot, unreadNodes } from "../model/snapshot";
import { runningVersions } from "../model/target-versions";
import type { BegunHop, Unresolved } from "../model/unresolved";
import {
  compareVersions,
  isOlder,
  lowestVersion,
  minorOf,
  parseVersion,
  type Version,
} from "../model/version";
import { withStop } from "./outages";
import { countsAgainst, lacksRecord, maxEntries, timesIn, withRestarts } from "./read-history";
import { type RollbackFacts, listRollbacks, versionKeys } from "./version-rollbacks";

/** A stored format, which the error code completes. */
const failureReason = "its upgrade failed with ";

/** The code with which the version's upgrade has failed; undefined if it has not. */
export function failureCodeOf(
  history: VersionHistory | undefined,
  version: ComponentVersion,
): string | undefined {
  const { reason = "" } = history?.rejected?.find(isSameVersion(version)) ?? {};
  return reason.startsWith(failureReason) ? reason.slice(failureReason.length) : undefined;
}

export interface Observation extends RollbackFacts {
  readonly unresolved: Unresolved;
  /** The unresolved fallbacks. */
  readonly fallbacks: readonly Fallback[];
  /** The stored history is that of a cluster that this one has replaced. */
  readonly isRebuilt?: boolean;
  /** The time of day, in ISO 8601. */
  readonly now: string;
}

export interface RunOutcome {
  readonly before: ClusterSnapshot;
  /** ISO 8601. */
  readonly started: string;
  /** The last hop in which it or an unfinished run changed the cluster. */
  readonly hop: BegunHop | undefined;
  readonly lastRun: LastRun;
}

/** The history after an observation outside a run. `isDone`: a `pulumi up` found nothing to change or to verify. */
export function historyAfterObservation(
  stored: VersionHistory | undefined,
  observation: Observation & { readonly isDone?: boolean },
): VersionHistory {
  const { unresolved, isDone, now } = observation;
  let history = withUnrecorded(stored, observation, now);
  if (isDone && history.lastRun !== null && history.lastRun.result !== "succeeded")
    history = {
      ...history,
      lastRun: {
        result: "succeeded",
        time: now,
        ...(hasRolledBack(history) && { rolledBack: true }),
      },
    };
  const isVerified = !unresolved.hasBegun && history.lastRun?.result !== "failed";
  return withVersions(history, observation, { at: now, isVerified });
}

/** Whether the last run ended with an automatic rollback. */
export function hasRolledBack(history: VersionHistory | undefined): boolean {
  return history?.lastRun?.code === "ROLLED_BACK";
}

export function historyAfterRun(
  stored: VersionHistory | undefined,
  { before, started, hop, lastRun }: RunOutcome,
  observation: Observation,
): VersionHistory {
  let history = withUnrecorded(stored, { ...observation, snapshot: before }, started);
  const { unresolved, now } = observation;
  const after = {
    ...observation,
    storedNodes: before.nodes,
    unresolved: { ...unresolved, hopAtStart: hop },
  };
  const { result, code = "" } = lastRun;
  history =
    result === "stopped" ? withStop(history, code, now, lastRun.wayBack) : { ...history, lastRun };
  history = { ...history, restartsAfter: now };
  if (result === "failed") history = withFailure(history, after, started);
  return withVersions(history, after, { at: started, isVerified: result === "succeeded" });
}

/** Adds what happened without the state being written: restarts, changes by hand, and a run that stored nothing. */
function withUnrecorded(
  stored: VersionHistory | undefined,
  seen: Observation,
  observedAt: string,
): VersionHistory {
  const { snapshot, unresolved, now } = seen;
  const { hasBegun, failure, startedAt = 0 } = unresolved;
  const empty = { talos: [], kubernetes: [], lastRun: null };
  let history = withRestarts(stored ?? empty, [snapshot.lastRestart]);
  if (hasLostMachine(seen)) history = withErasure(history, observedAt);
  if (seen.isRebuilt) {
    const ended = mapLastRecords(history, (record) => endedAt(record, now));
    history = { ...withErasure(ended, observedAt), lastRun: null, rebuilt: now };
  }
  history = withIntermediates(history, seen);
  if (hasBegun && startedAt > (history.lastRun ? Date.parse(history.lastRun.time) : -1)) {
    const started = new Date(startedAt).toISOString();
    const lastRun = { result: "failed", time: now, ...(failure && { code: failure }) } as const;
    // Its reboots have erased what the nodes knew of the time before it.
    history = withFailure({ ...withErasure(history, started), lastRun }, seen, started);
  }
  return withVersions(history, seen, { at: now, isVerified: false });
}

function hasLostMachine({ snapshot, storedNodes = [] }: Observation): boolean {
  const names = new Set([...snapshot.nodes, ...unreadNodes(snapshot)].map(({ name }) => name));
  return storedNodes.some(({ name }) => !names.has(name));
}

function withErasure(history: VersionHistory, time: string): VersionHistory {
  return { ...history, erasures: timesIn([...(history.erasures ?? []), time]) };
}

/** Ends the records that nodes have left. If it was not merely killed, rejects all that it had begun to install. */
function withFailure(history: VersionHistory, seen: Observation, started: string): VersionHistory {
  const { code } = history.lastRun ?? {};
  const begun = listUnverified(history, seen);
  const ended = mapLastRecords(history, (record, component) => {
    const newer = begun.filter(
      (each) => each.component === component && isOlder(record.version, each.version),
    );
    const hasLeft = newer.length > 0 && mayRunNewer({ component, version: record.version }, seen);
    const upgrading = newer.some(isFinal(history)) ? upgradingSince(record, started) : record;
    return hasLeft ? endedAt(upgrading, started) : upgrading;
  });
  if (!code) return ended;
  const finished = begun.filter((each) => hasFinishedEarlier(each, seen));
  const failed = begun.filter((each) => !finished.includes(each));
  const blamed = withRejected(ended, failed, `${failureReason}${code}`, seen.now);
  return withRejected(blamed, finished, failedLaterReason, seen.now);
}

/** Whether the version's hop was complete before a hop of the other component failed, and has not been undone. */
function hasFinishedEarlier({ component, version }: ComponentVersion, seen: Observation): boolean {
  const { hopAtStart: hop } = seen.unresolved;
  if (hop === undefined || hop.kind === component) return false;
  const running = runningVersions(seen.snapshot, component);
  // Its other kubelets are parts of the Talos hop, and none of them is a suspect.
  if (component === "kubernetes" && hop.kubernetes?.isVerified && hop.kubernetes.to === version)
    return (
      running.includes(version) && !patchChanges(hop, "kubelet").some(({ hasFailed }) => hasFailed)
    );
  return running.every((each) => !isOlder(each, version));
}

function mayRunNewer({ component, version }: ComponentVersion, seen: Observation): boolean {
  const { snapshot, fallbacks } = seen;
  if (snapshot.unreadable.length > 0 || fallbacks.some(isLostInUpgrade)) return true;
  return runningVersions(snapshot, component).some((each) => isOlder(version, each));
}

/** A problem in an intermediate hop is none of the requested version. */
function isFinal({ intermediate = [] }: VersionHistory): (version: ComponentVersion) => boolean {
  return (version) => !intermediate.some(isSameVersion(version));
}

/** The versions that were begun or have run, but that no `pulumi up` has verified on all nodes. */
function listUnverified(history: VersionHistory, seen: Observation): ComponentVersion[] {
  const { snapshot, storedNodes = [], unresolved } = seen;
  const { begun, hopAtStart: hop } = unresolved;
  return components.flatMap((component) => {
    const verified = history[component].at(-1)?.version;
    const newer = [...runningVersions(snapshot, component)]
      .concat(storedNodes.flatMap((node) => parseVersion(node[versionKeys[component]]) ?? []))
      .filter((version) => verified !== undefined && isOlder(verified, version));
    const last = hop?.kind === component && hop.isUpgrade ? [hop.to] : [];
    const versions = new Set([...newer, ...last].concat(begun[component] ?? []));
    return [...versions].map((version) => ({ component, version }));
  });
}

/** Remembers the patch of each minor on the way to the requested versions, until a version of that minor is requested. */
function withIntermediates(history: VersionHistory, seen: Observation): VersionHistory {
  const { hops, unresolved, request } = seen;
  const taken = listUnverified(history, seen).filter(({ component, version }) => {
    const goal = unresolved.hopAtStart?.goal[component];
    return goal !== undefined && isOlder(version, goal) && minorOf(version) !== minorOf(goal);
  });
  const planned = hops.flatMap(({ kind, from, to }) =>
    kind !== "reboot" && isOlder(from, to) ? { component: kind, version: to } : [],
  );
  const byMinor = [...(history.intermediate ?? []), ...taken, ...planned]
    .filter(({ component, version }) => {
      const requested = request[`${component}Version`] ?? version;
      return isOlder(version, requested) && minorOf(version) !== minorOf(requested);
    })
    .map((each) => [each.component + minorOf(each.version), each] as const);
  const intermediate = [...new Map(byMinor).values()].slice(-maxEntries);
  return { ...history, intermediate: intermediate.length === 0 ? undefined : intermediate };
}

/** Brings the records up to date with the running versions. `at` is when the change, if there was one, began. */
function withVersions(
  stored: VersionHistory,
  seen: Observation,
  { at, isVerified }: { readonly at: string; readonly isVerified: boolean },
): VersionHistory {
  let history = rejectReplaced(stored, seen);
  history = updateLastRecords(history, seen, at);
  history = forgetPassedIntermediates(history, seen.snapshot);
  history = rejectFallbacks(history, seen);
  const rollbacks = listRollbacks(history, seen);
  for (const { reason, ...version } of rollbacks)
    history = withRejected(history, [version], reason, seen.now);
  if (!isVerified || seen.snapshot.unreadable.length > 0) return history;
  return recordRunningVersions(history, seen, rollbacks);
}

/** Whether every node runs a newer version. */
function isPassed({ component, version }: ComponentVersion, snapshot: ClusterSnapshot): boolean {
  return isOlder(version, lowestRunning(snapshot, component) ?? version);
}

function rejectReplaced(history: VersionHistory, seen: Observation): VersionHistory {
  const hasRecord = ({ component, version }: ComponentVersion): boolean =>
    history[component].some((record) => record.version === version);
  const replaced = listUnverified(history, seen).filter(
    (each) => isPassed(each, seen.snapshot) && !hasRecord(each),
  );
  return withRejected(history, replaced, "it was replaced before it was verified", seen.now);
}

/** Notes when the cluster began to leave each verified version, and when it had left it. */
function updateLastRecords(
  history: VersionHistory,
  { snapshot }: Observation,
  at: string,
): VersionHistory {
  return mapLastRecords(history, (record, component) => {
    const { version } = record;
    const newer = runningVersions(snapshot, component).filter((each) => isOlder(version, each));
    const hasStarted = newer.some((each) => isFinal(history)({ component, version: each }));
    const upgrading = hasStarted ? upgradingSince(record, at) : record;
    if (isPassed({ component, version }, snapshot)) return endedAt(upgrading, at);
    if (newer.length > 0) return upgrading;
    // While the last run has failed, `upgradeStarted` shows later stacks that it failed on a newer version.
    const isSettled = record.until === undefined && history.lastRun?.result !== "failed";
    return isSettled ? { version, since: record.since } : record;
  });
}

/** An earlier time is kept. */
function upgradingSince(record: VersionSince, time: string): VersionSince {
  return { ...record, upgradeStarted: record.upgradeStarted ?? time };
}

/** An earlier time is kept. */
function endedAt(record: VersionSince, time: string): VersionSince {
  return { ...record, until: record.until ?? time };
}

/** An intermediate version is meant to be replaced, so that is no reason to reject it. */
function forgetPassedIntermediates(
  history: VersionHistory,
  snapshot: ClusterSnapshot,
): VersionHistory {
  const rejected = history.rejected?.filter(
    (each) => isFinal(history)(each) || !isPassed(each, snapshot),
  );
  return { ...history, rejected: rejected?.length ? rejected : undefined };
}

function rejectFallbacks(stored: VersionHistory, { fallbacks, now }: Observation): VersionHistory {
  let history = stored;
  for (const { node, image, kind } of fallbacks) {
    const reason = `${node} ${kind === "rolled-back" ? "was rolled back" : "fell back"}`;
    const { version } = installerContents(image);
    if (version) history = withRejected(history, [{ component: "talos", version }], reason, now);
  }
  return history;
}

/** Starts the soak of each version that all nodes have reached, unless something counts against it. */
function recordRunningVersions(
  stored: VersionHistory,
  { snapshot, fallbacks, now }: Observation,
  rollbacks: readonly ComponentVersion[],
): VersionHistory {
  let history = stored;
  for (const component of components) {
    const records = history[component];
    const version = lowestRunning(snapshot, component);
    if (version === undefined || !lacksRecord(records, version)) continue;
    if (rollbacks.some(isSameVersion({ component, version }))) continue;
    if (fallbacks.some(countsAgainst({ component, version }))) continue;
    history = { ...history, [component]: [...records, { version, since: now }].slice(-maxEntries) };
  }
  return history;
}

/** A worker that is switched off and skipped counts with the versions that it last reported. */
function lowestRunning(snapshot: ClusterSnapshot, component: Component): Version | undefined {
  const skipped = (snapshot.unmanagedNodes ?? []).flatMap(
    (node) => parseVersion(node.skipped?.[versionKeys[component]] ?? "") ?? [],
  );
  return lowestVersion([...runningVersions(snapshot, component), ...skipped]);
}

function mapLastRecords(
  history: VersionHistory,
  change: (record: VersionSince, component: Component) => VersionSince,
): VersionHistory {
  const [talos = [], kubernetes = []] = components.map((component) =>
    history[component].map((record, index, all) =>
      index === all.length - 1 ? change(record, component) : record,
    ),
  );
  return { ...history, talos, kubernetes };
}

/** Deletes the records of the versions. The first reason stays until there is a new record. */
function withRejected(
  stored: VersionHistory,
  versions: readonly ComponentVersion[],
  reason: string,
  time: string,
): VersionHistory {
  return versions.reduce((history, each) => {
    const { component, version } = each;
    const { rejected = [] } = history;
    const known = rejected.find(isSameVersion(each));
    const records = history[component].filter((record) => record.version !== version);
    const isNew = known?.soakedSeconds !== undefined || records.length < history[component].length;
    const isBlamedNow = known?.reason === failedLaterReason && reason.startsWith(failureReason);
    if (known !== undefined && !isNew && !isBlamedNow) return history;
    const same = [...rejected.filter((other) => other !== known), { ...each, reason, time }];
    const newest = components.flatMap((name) =>
      same
        .filter((other) => other.component === name)
        .toSorted((left, right) => compareVersions(left.version, right.version))
        .slice(-maxEntries),
    );
    return { ...history, [component]: records, rejected: newest };
  }, stored);
}
