import { desiredSystem, selects } from "../model/desired-system";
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
import type { Node } from "../model/node";
import type { Hop } from "../model/plan";
import type { Request } from "../model/request";
import { type ClusterSnapshot, unreadNodes } from "../model/snapshot";
import type { NodeState } from "../model/state";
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

export interface Observation {
  readonly snapshot: ClusterSnapshot;
  readonly request: Request;
  /** The planned hops; none for a refresh, whose request may be out of date. */
  readonly hops: readonly Hop[];
  readonly unresolved: Unresolved;
  /** The unresolved fallbacks. */
  readonly fallbacks: readonly Fallback[];
  /** The nodes at the previous observation. */
  readonly storedNodes?: readonly Pick<NodeState, "name" | "talosVersion" | "kubeletVersion">[];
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
  const after = { ...observation, storedNodes: before.nodes, unresolved: { ...unresolved, hop } };
  const { result, code = "" } = lastRun;
  history = result === "stopped" ? withStop(history, code, now) : { ...history, lastRun };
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
    const ended = mapLastRecords(history, (record) => ({ until: now, ...record }));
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
    return {
      ...(newer.some(isFinal(history)) && { upgradeStarted: started }),
      ...(hasLeft && { until: started }),
      ...record,
    };
  });
  if (!code) return ended;
  const finished = begun.filter((each) => hasFinishedEarlier(each, seen));
  const failed = begun.filter((each) => !finished.includes(each));
  const blamed = withRejected(ended, failed, `${failureReason}${code}`, seen.now);
  return withRejected(blamed, finished, failedLaterReason, seen.now);
}

/** Whether the version's hop was complete before a hop of the other component failed, and has not been undone. */
function hasFinishedEarlier({ component, version }: ComponentVersion, seen: Observation): boolean {
  const { hop } = seen.unresolved;
  if (hop === undefined || hop.kind === component) return false;
  return runningVersions(seen.snapshot, component).every((each) => !isOlder(each, version));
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
  const { begun, hop } = unresolved;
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

const versionKeys = { talos: "talosVersion", kubernetes: "kubeletVersion" } as const;

/** Remembers the patch of each minor on the way to the requested versions, until a version of that minor is requested. */
function withIntermediates(history: VersionHistory, seen: Observation): VersionHistory {
  const { hops, unresolved, request } = seen;
  const taken = listUnverified(history, seen).filter(({ component, version }) => {
    const goal = unresolved.hop?.goal[component];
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
  const { snapshot, fallbacks, now } = seen;
  const isPassed = ({ component, version }: ComponentVersion): boolean =>
    isOlder(version, lowestRunning(snapshot, component) ?? version);
  const isIntermediate = (each: ComponentVersion): boolean =>
    isPassed(each) && stored.intermediate?.some(isSameVersion(each)) === true;
  const replaced = listUnverified(stored, seen).filter(
    (each) => isPassed(each) && !stored[each.component].some((r) => r.version === each.version),
  );
  let history = withRejected(stored, replaced, "it was replaced before it was verified", now);
  history = mapLastRecords(history, (record, component) => {
    const { version } = record;
    const newer = runningVersions(snapshot, component).filter((each) => isOlder(version, each));
    const hasStarted = newer.some((each) => isFinal(stored)({ component, version: each }));
    const started = hasStarted && { upgradeStarted: at };
    if (isPassed({ component, version })) return { ...started, until: at, ...record };
    if (newer.length > 0) return { ...started, ...record };
    // While the last run has failed, `upgradeStarted` shows later stacks that it failed on a newer version.
    const isSettled = record.until === undefined && stored.lastRun?.result !== "failed";
    return isSettled ? { version, since: record.since } : record;
  });
  const rejected = history.rejected?.filter((each) => !isIntermediate(each));
  history = { ...history, rejected: rejected?.length ? rejected : undefined };
  for (const { node, image, kind } of fallbacks) {
    const reason = `${node} ${kind === "rolled-back" ? "was rolled back" : "fell back"}`;
    const { version } = installerContents(image);
    if (version) history = withRejected(history, [{ component: "talos", version }], reason, now);
  }
  const rollbacks = listRollbacks(history, seen);
  for (const { reason, ...each } of rollbacks) history = withRejected(history, [each], reason, now);
  if (!isVerified || snapshot.unreadable.length > 0) return history;
  for (const component of components) {
    const [records, version] = [history[component], lowestRunning(snapshot, component)];
    if (version === undefined || !lacksRecord(records, version)) continue;
    if (rollbacks.some(isSameVersion({ component, version }))) continue;
    if (fallbacks.some(countsAgainst({ component, version }))) continue;
    history = { ...history, [component]: [...records, { version, since: now }].slice(-maxEntries) };
  }
  return history;
}

/**
 * The versions that a node has gone back from, or is planned to. A node that is to get its version again has only been
 * reinstalled from an older image, unless no other node runs that version either.
 */
function listRollbacks(history: VersionHistory, seen: Observation) {
  const { snapshot, request, hops, storedNodes = [] } = seen;
  const stored = new Map(storedNodes.map((node) => [node.name, node]));
  const done = components.flatMap((component) => {
    const running = [...new Set(runningVersions(snapshot, component))];
    return snapshot.nodes.flatMap((node) => {
      const to = node[versionKeys[component]];
      const from = parseVersion(stored.get(node.name)?.[versionKeys[component]] ?? "") ?? to;
      if (!isOlder(to, from)) return [];
      const desired =
        component === "talos" ? desiredTalos(node, request) : (request.kubernetesVersion ?? to);
      const isKept = !isOlder(desired, from) && running.some((each) => !isOlder(each, from));
      return isKept ? [] : { component, from, to, reason: `${node.name} was rolled back` };
    });
  });
  const planned = hops.flatMap(({ kind: component, changes }) =>
    component === "reboot"
      ? []
      : changes.map(({ from, to }) => ({
          component,
          from,
          to,
          reason: "a rollback was requested",
        })),
  );
  return [...done, ...planned, ...listHeldBack(history, seen)].flatMap(
    ({ component, from, to, reason }) =>
      [from, ...history[component].map(({ version }) => version)]
        .filter((version) => isOlder(to, version) && !isOlder(from, version))
        .map((version) => ({ component, version, reason })),
  );
}

/**
 * The nodes that the request keeps below the Talos version that is soaking. An observation between a manual rollback
 * and its override takes the node for a reinstalled one, so only this shows the rollback.
 */
export function listHeldBack(
  history: VersionHistory | undefined,
  { snapshot, request }: Pick<Observation, "snapshot" | "request">,
) {
  const record = history?.talos.at(-1);
  if (record === undefined || record.until !== undefined || request.talosVersion === undefined)
    return [];
  const isBelow = (version: Version): boolean => isOlder(version, record.version);
  return snapshot.nodes
    .filter((node) => isBelow(node.talosVersion) && isBelow(desiredTalos(node, request)))
    .map(({ name, talosVersion }) => ({
      component: "talos" as const,
      from: record.version,
      to: talosVersion,
      reason: `${name} is held at Talos ${talosVersion}`,
    }));
}

/** The Talos version that the node runs once the request is applied. */
function desiredTalos(node: Node, request: Request): Version {
  const isManaged = selects(request, node, request) && node.lock === undefined;
  return (isManaged ? desiredSystem(node, request).talosVersion : undefined) ?? node.talosVersion;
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
