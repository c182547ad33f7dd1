import { highestOf, hasVersions, mergeTargets, runningVersions } from "../model/target-versions";
import type { TargetVersions, VersionHistory, Pause } from "../model/gate";
import type { ClusterSnapshot } from "../model/snapshot";
import type { BegunHop, ChangedNode, Unresolved } from "../model/unresolved";
import type { LeaseRecord } from "./run-record";
import type { Plan } from "../model/plan";
import { failureCodeOf } from "./version-history";

/**
 * Interprets the records of unfinished runs. The stack's own `history` remembers a failure whose record is gone,
 * because the Lease was deleted or another stack's run succeeded.
 */
export function readUnresolved(
  {
    unfinished: records,
    pause,
  }: { readonly unfinished: readonly LeaseRecord[]; readonly pause: Pause | undefined },
  snapshot: ClusterSnapshot,
  history: VersionHistory | undefined,
): Unresolved {
  const [last] = records;
  const begun = mergeTargets(records.map((record) => begunBy(record, snapshot)));
  const recorded = records.find((record) => record.hop !== undefined)?.hop;
  const hop = recorded && withUnrecordedFailure(recorded, snapshot, history);
  return {
    isUnverified: last !== undefined || history?.lastRun?.result === "failed",
    startedAt: last && Math.max(...records.map(({ startedAt }) => startedAt)),
    step: last?.step?.name,
    failure: verdictOf(last),
    ...(last?.diagnosis && { diagnosis: last.diagnosis }),
    failedChecks: last?.failedChecks,
    hasBegun:
      hop !== undefined || hasVersions(begun) || records.some((each) => each.isTargetUnknown),
    begun,
    hopAtStart: hop,
    backupPoint: last?.backupPoint,
    workWaits: last?.workWaits,
    restaging: last?.restaging,
    areHooksPending: records.some(({ areHooksOpen }) => areHooksOpen),
    pause,
  };
}

/** A run that has broken the only API server cannot record that on the Lease, but Pulumi's state has its failure. */
function withUnrecordedFailure(
  hop: BegunHop,
  { nodes }: ClusterSnapshot,
  history: VersionHistory | undefined,
): BegunHop {
  const { kubernetes } = hop;
  if (hop.kind !== "kubernetes" || kubernetes === undefined || hop.failure !== undefined)
    return hop;
  if (nodes.filter(({ role }) => role === "controlplane").length > 1) return hop;
  const code = failureCodeOf(history, { component: "kubernetes", version: hop.to });
  if (code === undefined) return hop;
  const controlPlane = kubernetes.controlPlane.map((changed): ChangedNode => {
    const { patched } = changed;
    if (patched === undefined || (!patched.isApplied && code !== "COMPONENT_NOT_READY"))
      return changed;
    return { ...changed, hasFailed: true, patched: { ...patched, isApplied: true } };
  });
  return { ...hop, kubernetes: { ...kubernetes, controlPlane } };
}

/** The plan's lines. With nothing left to change, the result of an unfinished run must still be verified. */
export function pendingLines({ lines }: Plan, isUnverified: boolean): readonly string[] {
  return lines.length === 0 && isUnverified
    ? ["verify the cluster after an unfinished run"]
    : lines;
}

/** If the run's target is unknown, the newest of mixed versions stands for it. */
function begunBy(
  { target, isTargetUnknown }: LeaseRecord,
  snapshot: ClusterSnapshot,
): TargetVersions {
  if (!isTargetUnknown) return target ?? {};
  return highestOf((component) => {
    const versions = runningVersions(snapshot, component);
    return new Set(versions).size > 1 ? versions : [];
  });
}

/** A run that ends with one of these has got no answer. Like a killed one, it has not judged its last change. */
const unansweredCodes: readonly string[] = [
  "CLUSTER_CALL_FAILED",
  "CLUSTER_NOT_OBSERVABLE",
  "CLUSTER_UNREACHABLE",
  "LEASE_UNPROVEN",
];

/** The code of the record's failure, unless that says nothing about the cluster. */
export function verdictOf(record: Pick<LeaseRecord, "failure"> | undefined): string | undefined {
  return unansweredCodes.includes(record?.failure ?? "") ? undefined : record?.failure;
}
