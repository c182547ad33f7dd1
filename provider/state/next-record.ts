import { withFailedNodes } from "../model/changes/hop-changes";
import type { Diagnosis } from "../model/diagnosis";
import type { Rejection } from "../model/fallback";
import { hasLapsed } from "../model/fallback";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BackupState } from "../model/state";
import { mergeTargets } from "../model/target-versions";
import type { BackupPoint, BegunHop, WorkWait } from "../model/unresolved";
import { type AnnotatedNode, isOpen } from "./fallbacks";
import { knownBackups, type UpgradeState } from "./read-state";
import { type LeaseRecord, recordText } from "./run-record";
import { keepAbandoned, nextRollouts, type RolloutEvent, rolloutsAfterFailure } from "./rollouts";
import { stillRejected, withoutRejection, withRejection } from "./rejections";
import { isAccepted } from "../model/allow";
import { verdictOf } from "./unresolved";

/** Changes to a Node's annotations. An undefined value removes one. `hasTaints` concerns the whole cluster. */
export type AnnotationChanges =
  Partial<Pick<AnnotatedNode, "cordon" | "attempt" | "fallback">> | { readonly hasTaints: boolean };

/** Everything that changes the run record. */
export type RunEvent =
  | { readonly kind: "step-started"; readonly step: string }
  | { readonly kind: "backup-renewing" }
  | { readonly kind: "backed-up"; readonly backup: BackupState; readonly point: BackupPoint }
  | { readonly kind: "annotated"; readonly node: string; readonly changes: AnnotationChanges }
  | { readonly kind: "hop-changed"; readonly hop: BegunHop }
  | { readonly kind: "hooks-changed"; readonly areOpen: boolean }
  | { readonly kind: "waited-for-work"; readonly waits: readonly WorkWait[] }
  | { readonly kind: "rejected"; readonly rejection: Rejection }
  | { readonly kind: "rejection-withdrawn"; readonly node: string; readonly image: string }
  | RolloutEvent
  | RestagingEvent
  | Failed
  | Succeeded;

/** `digest` is the short one of the staged configuration before the patch, and then of the one that replaces it. */
interface RestagingEvent {
  readonly kind: "restaging" | "restaged";
  readonly node: string;
  readonly digest: string;
}

interface Succeeded {
  readonly kind: "succeeded";
  readonly snapshot: ClusterSnapshot;
  /** The names in the `retry-fallback` entries of `allow`. Default: none. */
  readonly accepted?: readonly string[];
  /** The requested version. */
  readonly talosVersion?: string | undefined;
}

/** A stop or a lost Lease is no failure. */
interface Failed {
  readonly kind: "failed";
  readonly code: string;
  readonly diagnosis?: Diagnosis;
  /** The nodes whose new system may be the cause. */
  readonly nodes: readonly string[];
  /** The health checks that are failing. */
  readonly checkNames: readonly string[];
  /** Short digests of the configurations that are staged. */
  readonly staged?: readonly string[];
  /** Undefined unless the failure counts for the recorded hop. */
  readonly ofHop: BegunHop["failure"];
}

/** The records of a run that holds the Lease. */
export interface Recording {
  readonly own: LeaseRecord;
  /** What the Lease carries: the previous run's record at first, because nothing changes before the backup. */
  readonly current: LeaseRecord | undefined;
  /** The afterRun hooks of an earlier run have not been run yet. */
  readonly areHooksPending: boolean;
}

/** A run inherits what earlier runs have left unresolved, since its record replaces theirs. */
export function startRecording(
  state: UpgradeState,
  snapshot: ClusterSnapshot,
  start: Pick<LeaseRecord, "run" | "startedAt" | "patches">,
): Recording {
  const { areHooksPending, begun, hopAtStart: hop, workWaits, restaging } = state.unresolved;
  const own: LeaseRecord = {
    ...start,
    clusterUid: snapshot.clusterUid,
    hasSucceeded: false,
    areHooksOpen: areHooksPending,
    target: begun,
    hop,
    workWaits,
    restaging,
    step: undefined,
    backup: undefined,
    neededBackups: knownBackups(state),
    unread: state.unread,
    rejected: state.rejected,
    rollouts: state.rollouts,
    nodes: state.annotated
      .filter((node) => isOpen(node, snapshot))
      .map((node) => ({ ...node, cordon: undefined })),
  };
  // A failure before this run's backup is added to the previous run's record, if that has a `backupPoint`.
  const current = state.unfinished.find(({ backupPoint }) => backupPoint !== undefined);
  return { own, current, areHooksPending };
}

/** The only function that changes a run record. `current` keeps its identity unless the Lease must be written. */
export function nextRecording(recording: Recording, event: RunEvent, now: number): Recording {
  const { current } = recording;
  if (event.kind === "failed") {
    if (current?.rollouts === undefined)
      return { ...recording, current: current && withFailure(current, event) };
    const rollouts = rolloutsAfterFailure(
      current.rollouts,
      event.staged ?? [],
      recording.own.run.runId,
    );
    return { ...recording, current: { ...withFailure(current, event), rollouts } };
  }
  const own = nextRecord(recording.own, event, now);
  // A run that stops right after its backup leaves nothing to verify.
  const isHeldBack =
    own === recording.own || (event.kind === "backed-up" && own.step === undefined);
  return {
    own,
    current: isHeldBack ? current : own,
    areHooksPending: recording.areHooksPending && own.areHooksOpen,
  };
}

function nextRecord(
  record: LeaseRecord,
  event: Exclude<RunEvent, Failed>,
  now: number,
): LeaseRecord {
  switch (event.kind) {
    case "step-started":
      if (record.backup === undefined || record.step?.name === event.step) return record;
      return { ...record, step: { name: event.step, since: now } };
    case "backup-renewing":
      return { ...record, isBackingUp: true };
    case "backed-up":
      return {
        ...record,
        isBackingUp: undefined,
        backup: event.backup.path,
        backupPoint: event.point,
      };
    case "annotated":
      return withAnnotations(record, event, now);
    case "hop-changed": {
      const { hop } = event;
      const begun = hop.isUpgrade ? { [hop.kind]: hop.to } : {};
      return { ...record, hop, target: mergeTargets([record.target ?? {}, begun]) };
    }
    case "hooks-changed":
      return { ...record, areHooksOpen: event.areOpen };
    case "waited-for-work":
      return { ...record, workWaits: event.waits };
    case "rejected":
      return { ...record, rejected: withRejection(record.rejected ?? [], event.rejection) };
    case "rejection-withdrawn":
      return { ...record, rejected: withoutRejection(record.rejected ?? [], event) };
    case "activating":
    case "activation-verified":
      return { ...record, rollouts: nextRollouts(record.rollouts ?? [], event, record.run.runId) };
    case "restaging":
    case "restaged":
      return withRestaging(record, event);
    case "succeeded":
      return withSuccess(record, event);
  }
}

/** A configuration that is held back stays so with other Kubernetes images. */
function withRestaging(record: LeaseRecord, { kind, node, digest }: RestagingEvent): LeaseRecord {
  const { restaging: all = [], backup = "" } = record;
  const others = all.filter((each) => each.node !== node);
  if (kind === "restaging") return { ...record, restaging: [...others, { node, digest, backup }] };
  const previous = all.find((each) => each.node === node)?.digest ?? "";
  const rollouts = record.rollouts?.map((rollout) =>
    rollout.staged.includes(previous)
      ? { ...rollout, staged: [...new Set([...rollout.staged, digest])] }
      : rollout,
  );
  return { ...record, rollouts, restaging: others.length === 0 ? undefined : others };
}

function withAnnotations(
  record: LeaseRecord,
  { node, changes }: Extract<RunEvent, { kind: "annotated" }>,
  since: number,
): LeaseRecord {
  if ("hasTaints" in changes) {
    const hasTaints = changes.hasTaints || undefined;
    return hasTaints === record.hasTaints ? record : { ...record, hasTaints };
  }
  if (Object.keys(changes).length === 0) return record;
  const empty = { node, since, cordon: undefined, attempt: undefined, fallback: undefined };
  const known = record.nodes.find((each) => each.node === node) ?? empty;
  const changed: AnnotatedNode = { ...known, ...changes };
  const others = record.nodes.filter((each) => each.node !== node);
  const isAnnotated = (changed.cordon ?? changed.attempt ?? changed.fallback) !== undefined;
  return { ...record, nodes: isAnnotated ? [...others, changed] : others };
}

/** Keeps the code of the first verdict. After a failure, a soak period and the waits for running work start again. */
function withFailure(record: LeaseRecord, event: Failed): LeaseRecord {
  const { hop } = record;
  const failed = {
    ...record,
    failure: verdictOf(record) ?? event.code,
    ...(event.diagnosis && { diagnosis: event.diagnosis }),
    failedChecks: event.checkNames,
    workWaits: undefined,
  };
  if (hop === undefined) return failed;
  const soak = hop.soak && { node: hop.soak.node };
  return {
    ...failed,
    hop: { ...withFailedNodes(hop, event.nodes), soak, failure: event.ofHop ?? hop.failure },
  };
}

/** Keeps only what must still hold back a node: fallbacks that nothing else shows, installations, rejections and rollouts. */
function withSuccess(record: LeaseRecord, event: Succeeded): LeaseRecord {
  const { snapshot, accepted = [], talosVersion } = event;
  const {
    target: _target,
    hop: _hop,
    patches: _patches,
    backupPoint: _point,
    workWaits: _waits,
    ...rest
  } = record;
  const nodes = record.nodes.filter((node) => isOpen(node, snapshot));
  const nothing = { step: undefined, backup: undefined, neededBackups: [], unread: [] };
  const rollouts = keepAbandoned(record.rollouts ?? [], snapshot);
  const rejected = stillRejected(record.rejected ?? [], snapshot).filter(
    (each) => !isAccepted(each, accepted) && !hasLapsed(each, talosVersion),
  );
  return { ...rest, ...nothing, hasSucceeded: true, nodes, rejected, rollouts };
}

/** A success that leaves nothing open removes the annotation. */
export function annotationOf(record: LeaseRecord): string {
  const { hasSucceeded, nodes, rejected = [], rollouts = [] } = record;
  const holdsNothingBack = [nodes, rejected, rollouts].every(({ length }) => length === 0);
  return hasSucceeded && holdsNothingBack ? "" : recordText(record);
}
