import { isAbsolute } from "node:path";
import { type Fields, fieldsOf, parseJson } from "../model/fields";
import { parseVersion, type Version } from "../model/version";
import { type Holder, holderIdentity, holderOf, lineOf } from "./lease";

/**
 * In characters of up to 3 bytes. All annotations of an object may have 256 KiB (Kubernetes: ValidateAnnotationsSize).
 */
export const longestRecord = 65_536;

const mostNodes = 64;
const longestName = 253;
const longestMark = 8_192;
const longestPath = 4_096;
const mostBackups = 16;
const mostUnread = 4;
const mostPatches = 16;

/**
 * What a run was doing, as far as neither the cluster nor Pulumi's state would tell it once the run is gone. It stands
 * on the lease. It can hold a later plan back and keep its patches, and nothing else.
 */
export interface LeaseRecord {
  /** UID of the cluster's namespace `kube-system`. */
  readonly clusterUid: string;
  readonly run: Holder;
  /** Milliseconds since 1970, by the clock of the run's machine. */
  readonly startedAt: number;
  /** Only its nodes count then. */
  readonly hasEndedWell: boolean;
  /** Name of the step under way and when it began; undefined before the first that is noted. */
  readonly step: { readonly name: string; readonly since: number } | undefined;
  /**
   * Hooks before the run have begun, and those after it are not done: what the first have set, such as Ceph's noout,
   * may still be set.
   */
  readonly areHooksOpen: boolean;
  /** Where the run's etcd backup lies: a path on its machine, or a place in a store. */
  readonly backup: string | undefined;
  /** Beginnings of the names of backups that unfinished runs before it may need, newest first; at most 16 are kept. */
  readonly neededBackups: readonly string[];
  /** A clause for each earlier record that could not be read and was written over. At most 4 are kept. */
  readonly unread: readonly string[];
  readonly nodes: readonly MarkedNode[];
  /** The Talos patches of its intermediate hops, which a resumed run keeps. Absent if there are none. */
  readonly patches?: readonly Version[];
}

/**
 * A node on which a run has left marks, with the values of the annotations that are these marks; undefined for those it
 * has not.
 */
export interface MarkedNode {
  readonly node: string;
  /** Since when there are marks on it, in milliseconds. */
  readonly since: number;
  /** `true` or `false`: whether it was unschedulable before. */
  readonly cordon: string | undefined;
  readonly attempt: string | undefined;
  readonly fallback: string | undefined;
}

/** Marks that are set on a Node, or taken off it where the value is undefined. */
export type Marks = Partial<Pick<MarkedNode, "cordon" | "attempt" | "fallback">>;

/** The record with these marks of a node, which are there since that time, in milliseconds. */
export function noteMarks(
  record: LeaseRecord,
  node: string,
  { marks, since }: { readonly marks: Marks; readonly since: number },
): LeaseRecord {
  if (Object.keys(marks).length === 0) return record;
  const unmarked = { node, since, cordon: undefined, attempt: undefined, fallback: undefined };
  const known = record.nodes.find((each) => each.node === node) ?? unmarked;
  const changed: MarkedNode = { ...known, ...marks };
  const others = record.nodes.filter((each) => each.node !== node);
  const isMarked = (changed.cordon ?? changed.attempt ?? changed.fallback) !== undefined;
  return { ...record, nodes: isMarked ? [...others, changed] : others };
}

/**
 * As it is written: never longer than `longestRecord`. What does not fit is left out, nodes that fell back last of all.
 */
export function recordText(record: LeaseRecord): string {
  const nodes = [...record.nodes].sort(fallbacksFirst).slice(0, mostNodes).map(fitNode);
  for (let count = nodes.length; count > 0; count -= 1) {
    const text = render({ ...record, nodes: nodes.slice(0, count) });
    if (text.length <= longestRecord) return text;
  }
  return render({ ...record, nodes: [] });
}

/**
 * Reads what `recordText` wrote. What cannot be read is left out; undefined where nothing could be made of it. Never
 * throws.
 */
export function parseRecord(text: string | undefined): LeaseRecord | undefined {
  if (text === undefined || text.length > longestRecord) return undefined;
  const told = fieldsOf(parseJson(text));
  const clusterUid = shortText(told["clusterUid"], longestName);
  const startedAt = timeOf(told["startedAt"]);
  if (told["version"] !== 1 || clusterUid === undefined || startedAt === undefined)
    return undefined;
  const patches = textsOf(told["patches"], mostPatches).flatMap((each) => parseVersion(each) ?? []);
  return {
    clusterUid,
    run: runOf(fieldsOf(told["run"])),
    startedAt,
    hasEndedWell: told["ended"] === "well",
    areHooksOpen: told["areHooksOpen"] === true,
    step: stepOf(fieldsOf(told["step"])),
    backup: shortText(told["backup"], longestPath),
    neededBackups: textsOf(told["neededBackups"], mostBackups),
    unread: textsOf(told["unread"], mostUnread),
    nodes: nodesOf(told["nodes"]),
    ...(patches.length === 0 ? {} : { patches }),
  };
}

function render(record: LeaseRecord): string {
  const { clusterUid, run, startedAt, hasEndedWell, areHooksOpen } = record;
  const { step, backup, neededBackups, unread, nodes, patches = [] } = record;
  const { who, host, stack, processId, runId } = run;
  const cut = (text: string): string => text.slice(0, longestName);
  const told = {
    version: 1,
    clusterUid: cut(clusterUid),
    run: { who: cut(who), host: cut(host), stack: cut(stack), processId, runId: cut(runId) },
    startedAt: timeText(startedAt),
    ended: hasEndedWell ? "well" : undefined,
    areHooksOpen: areHooksOpen || undefined,
    step: step === undefined ? undefined : { name: cut(step.name), since: timeText(step.since) },
    backup: fit(backup, longestPath),
    neededBackups: neededBackups.slice(0, mostBackups).map(cut),
    unread: unread.slice(0, mostUnread).map(cut),
    nodes: nodes.map((node) => ({ ...node, since: timeText(node.since) })),
    patches: patches.length === 0 ? undefined : patches.slice(0, mostPatches).map(cut),
  };
  return JSON.stringify(told);
}

function fallbacksFirst(left: MarkedNode, right: MarkedNode): number {
  return Number(left.fallback === undefined) - Number(right.fallback === undefined);
}

function fitNode({ node, since, cordon, attempt, fallback }: MarkedNode): MarkedNode {
  const [cordonText, attemptText, fallbackText] = [cordon, attempt, fallback].map((mark) =>
    fit(mark, longestMark),
  );
  return { node, since, cordon: cordonText, attempt: attemptText, fallback: fallbackText };
}

function runOf(told: Fields): Holder {
  const wordOf = (name: string): string => shortText(told[name], longestName) ?? "unknown";
  const processId = told["processId"];
  return {
    who: wordOf("who"),
    host: wordOf("host"),
    stack: wordOf("stack"),
    processId: Number.isSafeInteger(processId) ? Number(processId) : 0,
    runId: wordOf("runId"),
  };
}

function stepOf(told: Fields): LeaseRecord["step"] {
  const name = shortText(told["name"], longestName);
  const since = timeOf(told["since"]);
  return name === undefined || since === undefined ? undefined : { name, since };
}

function textsOf(value: unknown, most: number): readonly string[] {
  const told = Array.isArray(value) ? (value as readonly unknown[]).slice(0, most) : [];
  return told.flatMap((each) => shortText(each, longestName) ?? []);
}

/** Each node once: what is told of it first counts. */
function nodesOf(value: unknown): readonly MarkedNode[] {
  const told = Array.isArray(value) ? (value as readonly unknown[]).slice(0, mostNodes) : [];
  const nodes = new Map<string, MarkedNode>();
  for (const each of told.map(fieldsOf)) {
    const node = shortText(each["node"], longestName);
    const since = timeOf(each["since"]);
    if (node === undefined || since === undefined || nodes.has(node)) continue;
    const markOf = (name: string): string | undefined => shortText(each[name], longestMark);
    const [cordon, attempt, fallback] = ["cordon", "attempt", "fallback"].map(markOf);
    nodes.set(node, { node, since, cordon, attempt, fallback });
  }
  return [...nodes.values()];
}

function shortText(value: unknown, longest: number): string | undefined {
  return typeof value === "string" && value !== "" ? fit(value, longest) : undefined;
}

function fit(text: string | undefined, longest: number): string | undefined {
  return text !== undefined && text.length <= longest ? text : undefined;
}

function timeText(at: number): string {
  return new Date(at).toISOString();
}

function timeOf(value: unknown): number | undefined {
  const at = typeof value === "string" ? Date.parse(value) : Number.NaN;
  return Number.isNaN(at) ? undefined : at;
}

const mostNamed = 10;

/** For the run that follows an unfinished one. */
export function describeLeftRun(record: LeaseRecord): string {
  return `${describeUnfinishedRun(record)} This run plans from the live cluster alone.`;
}

/** What an earlier run was doing and where its backup lies, as one safe line of text. */
export function describeUnfinishedRun({
  run,
  startedAt,
  step,
  backup,
  nodes,
}: LeaseRecord): string {
  const began = `The previous run did not finish: ${holderOf({ holder: holderIdentity(run) })}, started ${timeText(startedAt)}.`;
  const at = step === undefined ? "" : ` It was at step ${stepText(step)}.`;
  const left = nodes.length === 0 ? "" : ` It had marked ${namesOf(nodes)}.`;
  const saved = backup === undefined ? "" : ` ${backupText(backup, run)}`;
  return `${began}${at}${left}${saved}`;
}

/** Where the holder of a lease is by its record, a line each. Empty where the record is that of another run. */
export function describeProgress(
  { run, step, backup }: LeaseRecord,
  { holder }: { readonly holder: string },
): readonly string[] {
  if (holderIdentity(run) !== holder) return [];
  return [
    ...(step === undefined ? [] : [`At step ${stepText(step)}.`]),
    ...(backup === undefined ? [] : [backupText(backup, run)]),
  ];
}

function stepText({ name, since }: NonNullable<LeaseRecord["step"]>): string {
  return `${lineOf(name)} since ${timeText(since)}`;
}

function backupText(backup: string, { host }: LeaseRecord["run"]): string {
  const place = lineOf(backup);
  // In a bucket it can be had from anywhere.
  return isAbsolute(backup)
    ? `Its etcd backup is ${place} on ${lineOf(host)}.`
    : `Its etcd backup is ${place}.`;
}

function namesOf(nodes: LeaseRecord["nodes"]): string {
  const names = nodes.slice(0, mostNamed).map(({ node }) => lineOf(node));
  const more = nodes.length - names.length;
  return more === 0 ? names.join(", ") : `${names.join(", ")} and ${more} more`;
}
