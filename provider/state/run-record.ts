import { z } from "zod";
import { withoutSecretValues } from "../errors/redact";
import { type Diagnosis, maxCauseLength } from "../model/diagnosis";
import { fieldsOf, parseJson } from "../model/fields";
import type { Holder } from "../model/holder";
import { hopSchema, targetSchema } from "../model/record/hop-schema";
import {
  flag,
  optionalFlag,
  orAbsent,
  type Parsed,
  type ShapeOf,
  validItems,
  version,
} from "../model/record/lenient-schemas";
import { boundedLine } from "../model/text";
import type { BackupPoint, Restaging, WorkWait } from "../model/unresolved";
import type { AnnotatedNode } from "./fallbacks";
import { fitHop, unpackHop } from "./fit-hop";
import { migrateFromVersion1 } from "./migrate-record";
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
export interface LeaseRecord extends Omit<
  Parsed<typeof recordSchema>,
  "version" | "ended" | "nodes"
> {
  /** If true, only `nodes`, `rejected` and `rollouts` are relevant. */
  readonly hasSucceeded: boolean;
  readonly nodes: readonly AnnotatedNode[];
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
} satisfies ShapeOf<Holder>);

const sentences = z.string().transform((text) => boundedLine(text, maxCauseLength));

const diagnosis = z.object({
  code: z.string().regex(/^\w{1,64}$/),
  headline: orAbsent(sentences),
  cause: sentences,
  failsWithoutChange: optionalFlag,
  isOfKubelets: optionalFlag,
  isOfGuards: optionalFlag,
  isOfPulls: optionalFlag,
} satisfies ShapeOf<Diagnosis>);

function upTo<Item>(max: number, item: z.ZodType<Item>): z.ZodType<Item[]> {
  return validItems(item).transform((items) => items.slice(0, max));
}

const recordSchema = z.object({
  version: z.literal(knownVersions),
  /** UID of the cluster's namespace `kube-system`. */
  clusterUid: name,
  run: holder.catch(holder.parse({})),
  /** Milliseconds since 1970, by the clock of the run's machine. */
  startedAt: time,
  ended: orAbsent(name),
  /**
   * The beforeRun hooks have started and the afterRun hooks have not finished, so their effects, such as Ceph's noout,
   * may still be in place.
   */
  areHooksOpen: flag,
  /** The current step and its start time; undefined before the first recorded step. */
  step: orAbsent(z.object({ name, since: time })),
  /** Location of the run's etcd backup: a path on its machine, or a location in a store. */
  backup: orAbsent(z.string().min(1).max(maxPathLength)),
  /** Present while a retry renews the backup that it reused. The new backup contains this record. */
  isBackingUp: optionalFlag,
  /** Name prefixes of the backups that earlier unfinished runs may need, newest first. At most 16 are stored. */
  neededBackups: upTo(maxBackups, name),
  /** One clause for each earlier record that was unreadable and has been overwritten. At most 4 are stored. */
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
  /** The versions and images that are held back. */
  rejected: rejectionsSchema.optional(),
  rollouts: rolloutsSchema.optional(),
  /** Present while nodes may have the run's taint. They are not listed, since a hop taints nearly all. */
  hasTaints: optionalFlag,
  /** The Talos patches of its intermediate hops, which a resumed run keeps. Absent if there are none. */
  patches: upTo(maxPatches, version).optional(),
  /** The versions that it, or a run that it resumed, has begun to install. */
  target: orAbsent(targetSchema),
  /** The last hop in which it, or a run that it resumed, changed the cluster. */
  hop: orAbsent(z.preprocess(unpackHop, hopSchema)),
  /** It has begun to install versions, and only the cluster shows which. `target` is absent then. */
  isTargetUnknown: optionalFlag,
  /** The error code with which it, or a retry, failed. Absent after a stop or a kill. */
  failure: orAbsent(name),
  /** Of the last failure. */
  diagnosis: orAbsent(diagnosis),
  /** The names of the health checks that were failing at the last failure. At most 8 are stored. */
  failedChecks: upTo(maxChecks, name).optional(),
  backupPoint: orAbsent(z.object({ at: time, versions: name } satisfies ShapeOf<BackupPoint>)),
  /** The first 64 are stored. */
  workWaits: upTo(
    maxWorkWaits,
    z.object({ id: name, spentMs: z.number().min(0) } satisfies ShapeOf<WorkWait>),
  ).optional(),
  /** The first 64 are stored. */
  restaging: upTo(
    maxNodes,
    z.object({
      node: name,
      digest: name,
      backup: z.string().max(maxPathLength),
    } satisfies ShapeOf<Restaging>),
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
  } satisfies Record<keyof typeof recordSchema.shape, unknown>;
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
