import { type Fields, fieldsOf, isFields, listOf, textIn } from "../model/fields";
import {
  components,
  type LastRun,
  type TargetVersions,
  type VersionHistory,
  type VersionSince,
} from "../model/gate";
import type { ClusterSnapshot } from "../model/snapshot";
import { isOlder, lowestVersion, parseVersion, type Version } from "../model/version";
import { toLiveState } from "../observe/summary";
import type { RunResult } from "../run/run-result";
import { isStop } from "../run/stopping";
import { begunTarget, hasVersions, type UnfinishedRun, upgradeSteps } from "./target-versions";

/** Dropping the oldest entry only makes a later stack wait longer. */
const maxEntries = 20;

const empty: VersionHistory = { talos: [], kubernetes: [], lastRun: null };

export interface HistoryContext {
  /** The records of unfinished runs. */
  readonly unfinished: readonly UnfinishedRun[];
  /** Whether a node's fallback is unresolved. */
  readonly hasFallbacks: boolean;
  /** The time of day. */
  readonly now: number;
}

/**
 * The history after an observation outside a run. After a run that did not succeed, versions are added only once a
 * `pulumi up` finds nothing left to do (`isDone`).
 */
export function historyAfterObservation(
  stored: VersionHistory | undefined,
  snapshot: ClusterSnapshot,
  context: HistoryContext & { readonly isDone?: boolean },
): VersionHistory {
  const history = withKilledRun(stored ?? empty, snapshot, context);
  const hasSucceeded = history.lastRun === null || history.lastRun.result === "succeeded";
  if (context.isDone && !hasSucceeded) return withSuccess(history, snapshot, context);
  const isVerified = hasSucceeded && !hasVersions(begunTarget(context.unfinished, snapshot));
  return withVersions(history, snapshot, { ...context, isVerified });
}

/** The history after a run. A failure resets it, unless the run was stopped or the upgrade had not begun. */
export function historyAfterRun(
  stored: VersionHistory | undefined,
  result: RunResult,
  context: HistoryContext,
): VersionHistory {
  const { before, snapshot } = result;
  const unverified = { ...context, isVerified: false };
  const history = withVersions(withKilledRun(stored ?? empty, before, context), before, unverified);
  if (result.kind === "done") return withSuccess(history, snapshot, context);
  const time = new Date(context.now).toISOString();
  const hasBegun =
    result.changed.length > 0 || hasVersions(begunTarget(context.unfinished, before));
  const failure = hasBegun ? "failed" : "refused";
  const { code } = result.error;
  const lastRun: LastRun = { result: isStop(result.error) ? "stopped" : failure, time, code };
  const kept = lastRun.result === "failed" ? empty : history;
  return withVersions({ ...kept, lastRun }, snapshot, unverified);
}

function withSuccess(
  history: VersionHistory,
  snapshot: ClusterSnapshot,
  context: HistoryContext,
): VersionHistory {
  const lastRun = { result: "succeeded", time: new Date(context.now).toISOString() } as const;
  return withVersions({ ...history, lastRun }, snapshot, { ...context, isVerified: true });
}

/** A run that began to upgrade and stored no result counts as failed. */
function withKilledRun(
  history: VersionHistory,
  snapshot: ClusterSnapshot,
  { unfinished, now }: HistoryContext,
): VersionHistory {
  const recordedAt = history.lastRun === null ? -Infinity : Date.parse(history.lastRun.time);
  const unrecorded = unfinished.filter(({ startedAt }) => startedAt > recordedAt);
  const wasUpgrading = unrecorded.some(({ step }) => upgradeSteps.has(step?.name ?? ""));
  if (!wasUpgrading && !hasVersions(begunTarget(unrecorded, snapshot))) return history;
  return { ...empty, lastRun: { result: "failed", time: new Date(now).toISOString() } };
}

function withVersions(
  history: VersionHistory,
  snapshot: ClusterSnapshot,
  { hasFallbacks, isVerified, now }: HistoryContext & { readonly isVerified: boolean },
): VersionHistory {
  if (hasFallbacks) return { ...empty, lastRun: history.lastRun };
  const lowest = lowestIn(toLiveState(snapshot));
  const isComplete = isVerified && snapshot.unreadable.length === 0;
  const since = isComplete ? new Date(now).toISOString() : undefined;
  return {
    talos: withVersion(history.talos, lowest.talos, since),
    kubernetes: withVersion(history.kubernetes, lowest.kubernetes, since),
    lastRun: history.lastRun,
  };
}

function withVersion(
  entries: VersionSince[],
  version: Version | undefined,
  since: string | undefined,
): VersionSince[] {
  const newest = entries.at(-1)?.version;
  if (version === undefined || version === newest) return entries;
  const kept = newest !== undefined && isOlder(version, newest) ? [] : entries;
  return since === undefined ? kept : [...kept, { version, since }].slice(-maxEntries);
}

/** The lowest versions in a cluster's outputs, including those of workers that were last seen earlier. */
export function lowestIn(outputs: Fields): TargetVersions {
  const nodes = listOf(outputs["nodes"]);
  const lowest = (ofCluster: string, ofNode: string) =>
    lowestVersion([outputs[ofCluster], ...nodes.map((node) => node[ofNode])].flatMap(versionIn));
  const talos = lowest("talosVersion", "talosVersion");
  const kubernetes = lowest("kubernetesVersion", "kubeletVersion");
  return { ...(talos && { talos }), ...(kubernetes && { kubernetes }) };
}

/** Whether the stored history lacks the stored versions, which an update would verify and add. */
export function isHistoryBehind(outputs: Fields): boolean {
  const history = isFields(outputs["versionHistory"]) ? readHistory(outputs) : undefined;
  if (history === undefined || listOf(outputs["fallbacks"]).length > 0) return false;
  const lowest = lowestIn(outputs);
  return components.some((each) => history[each].at(-1)?.version !== lowest[each]);
}

/**
 * Reads the history from a cluster's outputs, skipping malformed entries. Earlier releases stored none: their versions
 * count from the end of the upgrade that installed them, or else from `modified`, when the outputs last changed.
 */
export function readHistory(outputs: Fields, modified?: unknown): VersionHistory | undefined {
  const stored = outputs["versionHistory"];
  if (!isFields(stored)) return historyOfEarlierRelease(outputs, modified);
  return {
    talos: entriesIn(stored["talos"]),
    kubernetes: entriesIn(stored["kubernetes"]),
    lastRun: lastRunIn(fieldsOf(stored["lastRun"])),
  };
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

function entriesIn(value: unknown): VersionSince[] {
  return listOf(value)
    .slice(-maxEntries)
    .flatMap((entry) => {
      const [[version], since] = [versionIn(entry["version"]), timeIn(entry["since"])];
      return version === undefined || since === undefined ? [] : [{ version, since }];
    });
}

const results = ["succeeded", "stopped", "refused", "failed"] as const;

function lastRunIn(fields: Fields): LastRun | null {
  const result = results.find((each) => each === fields["result"]);
  const time = timeIn(fields["time"]);
  const code = /^\w{1,64}$/.exec(textIn(fields["code"]) ?? "")?.[0];
  if (result === undefined || time === undefined) return null;
  return { result, time, ...(code && { code }) };
}

function versionIn(value: unknown): Version[] {
  const version = parseVersion(textIn(value) ?? "");
  return version === undefined ? [] : [version];
}

function timeIn(value: unknown): string | undefined {
  const at = /^\d{4}-/.test(textIn(value) ?? "") ? Date.parse(String(value)) : Number.NaN;
  return Number.isNaN(at) ? undefined : new Date(at).toISOString();
}
