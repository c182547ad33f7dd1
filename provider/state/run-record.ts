import { z } from "zod";
import { withoutSecretValues } from "../errors/redact";
import type { ConfigurationRollout } from "../model/configuration-rollout";
import { type Diagnosis, maxCauseLength } from "../model/diagnosis";
import type { Rejection } from "../model/fallback";
import { fieldsOf, parseJson } from "../model/fields";
import type { TargetVersions } from "../model/gate";
import type { Holder } from "../model/holder";
import { boundedLine } from "../model/text";
import type { BackupPoint, BegunHop, Restaging, WorkWait } from "../model/unresolved";
import type { Version } from "../model/version";
import type { AnnotatedNode } from "./fallbacks";
import { fitHop } from "./fit-hop";
import { flag, orAbsent, type ShapeOf, validItems, version } from "./lenient-schemas";
import { migrateFromVersion1 } from "./migrate-record";
import { hopSchema, targetSchema } from "./recorded-hop";
import { fitRejections, rejectionsSchema } from "./rejections";
import { fitRollouts, rolloutsSchema } from "./rollouts";
import { currentVersion, knownVersions } from "./record-version";

/**
 * In characters of up to 3 bytes each. An object's annotations are limited to 256 KiB in total (Kubernetes:
 * ValidateAnnotationsSize).
 */
export const maxRecordLength = 65_536;

const maxNodes = 64;
const maxNameLength = 253;
const maxAnnotationLength = 8_192;
const maxPathLength = 4_096;
const maxBackups = 16;
const maxUnread = 4;
const maxPatches = 16;
const maxChecks = 8;
const maxWorkWaits = 64;
const maxIdLength = 64;

/**
 * What a run was doing, as far as neither the cluster nor Pulumi's state would show it after the run is gone. It is
 * stored on the Lease. Its only effects on a later plan are to block it, to pin its patch versions, to order a
 * rollback, and to let a hop that has begun pass the gate of `after`.
 */
export interface LeaseRecord {
  /** UID of the cluster's namespace `kube-system`. */
  readonly clusterUid: string;
  readonly run: Holder;
  /** Milliseconds since 1970, by the clock of the run's machine. */
  readonly startedAt: number;
  /** If true, only `nodes`, `rejected` and `rollouts` are relevant. */
  readonly hasSucceeded: boolean;
  /** The current step and its start time; undefined before the first recorded step. */
  readonly step: { readonly name: string; readonly since: number } | undefined;
  /**
   * The beforeRun hooks have started and the afterRun hooks have not finished, so their effects, such as Ceph's noout,
   * may still be in place.
   */
  readonly areHooksOpen: boolean;
  /** Location of the run's etcd backup: a path on its machine, or a location in a store. */
  readonly backup: string | undefined;
  /** Present while a retry renews the backup that it reused. The new backup contains this record. */
  readonly isBackingUp?: true | undefined;
  /** Name prefixes of the backups that earlier unfinished runs may need, newest first. At most 16 are stored. */
  readonly neededBackups: readonly string[];
  /** One clause for each earlier record that was unreadable and has been overwritten. At most 4 are stored. */
  readonly unread: readonly string[];
  readonly nodes: readonly AnnotatedNode[];
  /** The versions and images that are held back. */
  readonly rejected?: readonly Rejection[] | undefined;
  readonly rollouts?: readonly ConfigurationRollout[] | undefined;
  /** Present while nodes may have the run's taint. They are not listed, since a hop taints nearly all. */
  readonly hasTaints?: true | undefined;
  /** The Talos patches of its intermediate hops, which a resumed run keeps. Absent if there are none. */
  readonly patches?: readonly Version[] | undefined;
  /** The versions that it, or a run that it resumed, has begun to install. */
  readonly target?: TargetVersions | undefined;
  /** The last hop in which it, or a run that it resumed, changed the cluster. */
  readonly hop?: BegunHop | undefined;
  /** It has begun to install versions, and only the cluster shows which. `target` is absent then. */
  readonly isTargetUnknown?: true | undefined;
  /** The error code with which it, or a retry, failed. Absent after a stop or a kill. */
  readonly failure?: string | undefined;
  /** Of the last failure. */
  readonly diagnosis?: Diagnosis | undefined;
  /** The names of the health checks that were failing at the last failure. At most 8 are stored. */
  readonly failedChecks?: readonly string[] | undefined;
  readonly backupPoint?: BackupPoint | undefined;
  /** The first 64 are stored. */
  readonly workWaits?: readonly WorkWait[] | undefined;
  /** The first 64 are stored. */
  readonly restaging?: readonly Restaging[] | undefined;
}

/** Serializes a record to at most `maxRecordLength` characters. Nodes that do not fit are dropped, fallbacks last. */
export function recordText(record: LeaseRecord): string {
  const nodes = [...record.nodes].sort(fallbacksFirst).slice(0, maxNodes).map(fitNode);
  for (let count = nodes.length; count > 0; count -= 1) {
    const text = render({ ...record, nodes: nodes.slice(0, count) });
    if (text.length <= maxRecordLength) return text;
  }
  return render({ ...record, nodes: [] });
}

const name = z.string().min(1).max(maxNameLength);
const time = z.string().transform(Date.parse).pipe(z.number());
const annotation = orAbsent(z.string().min(1).max(maxAnnotationLength));
const word = name.catch("unknown");
const holder = z.object({
  who: word,
  host: word,
  stack: word,
  processId: z.int().catch(0),
  runId: word,
});

const sentences = z.string().transform((text) => boundedLine(text, maxCauseLength));

const diagnosis = z.object({
  code: z.string().regex(/^\w{1,64}$/),
  headline: orAbsent(sentences),
  cause: sentences,
  failsWithoutChange: orAbsent(z.literal(true)),
  isOfKubelets: orAbsent(z.literal(true)),
  isOfGuards: orAbsent(z.literal(true)),
  isOfPulls: orAbsent(z.literal(true)),
} satisfies ShapeOf<Diagnosis>);

function upTo<Item>(max: number, item: z.ZodType<Item>): z.ZodType<Item[]> {
  return validItems(item).transform((items) => items.slice(0, max));
}

const recordSchema = z.object({
  version: z.literal(knownVersions),
  clusterUid: name,
  run: holder.catch(holder.parse({})),
  startedAt: time,
  ended: orAbsent(name),
  areHooksOpen: flag,
  step: orAbsent(z.object({ name, since: time })),
  backup: orAbsent(z.string().min(1).max(maxPathLength)),
  isBackingUp: orAbsent(z.literal(true)),
  neededBackups: upTo(maxBackups, name),
  unread: upTo(maxUnread, name),
  nodes: upTo(
    maxNodes,
    z.object({
      node: name,
      since: time,
      cordon: annotation,
      attempt: annotation,
      fallback: annotation,
    }),
  ),
  rejected: rejectionsSchema.optional(),
  rollouts: rolloutsSchema.optional(),
  hasTaints: orAbsent(z.literal(true)),
  patches: upTo(maxPatches, version).optional(),
  target: orAbsent(targetSchema),
  hop: orAbsent(hopSchema),
  isTargetUnknown: orAbsent(z.literal(true)),
  failure: orAbsent(name),
  diagnosis: orAbsent(diagnosis),
  failedChecks: upTo(maxChecks, name).optional(),
  backupPoint: orAbsent(z.object({ at: time, versions: name })),
  workWaits: upTo(maxWorkWaits, z.object({ id: name, spentMs: z.number().min(0) })).optional(),
  restaging: upTo(
    maxNodes,
    z.object({ node: name, digest: name, backup: z.string().max(maxPathLength) }),
  ).optional(),
});

/** Parses the output of `recordText`, skipping malformed parts. Undefined if it is unusable. Never throws. */
export function parseRecord(text: string | undefined): LeaseRecord | undefined {
  if (text === undefined || text.length > maxRecordLength) return undefined;
  const stored = fieldsOf(parseJson(text));
  const { data } = recordSchema.safeParse(stored);
  if (data === undefined) return undefined;
  const { version: storedVersion, ended, step, backup, hop, nodes, ...others } = data;
  const record: LeaseRecord = {
    ...others,
    hasSucceeded: ended === "well",
    step,
    backup,
    // If a node is listed twice, the first entry wins.
    nodes: nodes
      .filter(({ node }, index) => nodes.findIndex((each) => each.node === node) === index)
      .map(fitNode),
    ...(hop && { hop }),
  };
  return storedVersion === 1 ? migrateFromVersion1(record, stored) : record;
}

function render(record: LeaseRecord): string {
  const { clusterUid, run, startedAt, hasSucceeded, areHooksOpen } = record;
  const { step, backup, neededBackups, unread, nodes, patches = [] } = record;
  const { hop, backupPoint } = record;
  const { who, host, stack, processId, runId } = run;
  const cut = (text: string): string => text.slice(0, maxNameLength);
  const fields = {
    version: currentVersion,
    clusterUid: cut(clusterUid),
    run: { who: cut(who), host: cut(host), stack: cut(stack), processId, runId: cut(runId) },
    startedAt: timeText(startedAt),
    ended: hasSucceeded ? "well" : undefined,
    areHooksOpen: areHooksOpen || undefined,
    step: step === undefined ? undefined : { name: cut(step.name), since: timeText(step.since) },
    backup: fit(withoutSecretValues(backup), maxPathLength),
    isBackingUp: record.isBackingUp,
    neededBackups: neededBackups.slice(0, maxBackups).map(cut),
    unread: unread.slice(0, maxUnread).map(cut),
    nodes: nodes.map((node) => ({ ...node, since: timeText(node.since) })),
    rejected: fitRejections(record.rejected),
    rollouts: fitRollouts(record.rollouts),
    hasTaints: record.hasTaints,
    patches: patches.length === 0 ? undefined : patches.slice(0, maxPatches).map(cut),
    target: record.target,
    hop: hop && fitHop(hop),
    isTargetUnknown: record.isTargetUnknown,
    failure: record.failure,
    diagnosis: withoutSecretValues(record.diagnosis),
    failedChecks: withoutSecretValues(record.failedChecks)?.slice(0, maxChecks).map(cut),
    backupPoint: backupPoint && { ...backupPoint, at: timeText(backupPoint.at) },
    workWaits: record.workWaits
      ?.filter(({ id }) => id.length <= maxIdLength)
      .slice(0, maxWorkWaits),
    restaging: withoutSecretValues(record.restaging)?.slice(0, maxNodes),
  };
  return JSON.stringify(fields);
}

function fallbacksFirst(left: AnnotatedNode, right: AnnotatedNode): number {
  return Number(left.fallback === undefined) - Number(right.fallback === undefined);
}

function fitNode({
  node,
  since,
  cordon,
  attempt,
  fallback,
}: Pick<AnnotatedNode, "node" | "since"> & Partial<AnnotatedNode>): AnnotatedNode {
  const [cordonText, attemptText, fallbackText] = [cordon, attempt, fallback].map((value) =>
    fit(value, maxAnnotationLength),
  );
  return { node, since, cordon: cordonText, attempt: attemptText, fallback: fallbackText };
}

function fit(text: string | undefined, maxLength: number): string | undefined {
  return text !== undefined && text.length <= maxLength ? text : undefined;
}

function timeText(at: number): string {
  return new Date(at).toISOString();
}
