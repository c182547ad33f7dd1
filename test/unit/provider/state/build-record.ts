import { defaultLease } from "../../../../provider/inputs/defaults";
import {
  type LeaseContent,
  type LeaseKey,
  recordAnnotation,
} from "../../../../provider/ports/leases";
import { type LeaseRecord, recordText } from "../../../../provider/state/run-record";
import { deriveState, type UpgradeState } from "../../../../provider/state/read-state";
import type { ClusterSnapshot } from "../../../../provider/model/snapshot";
import type { BackupState } from "../../../../provider/model/state";
import type { UpgradeRun } from "../../../../provider/run/job/run-state";
import type { BegunHop } from "../../../../provider/model/unresolved";
import type { AnnotatedNode } from "../../../../provider/state/fallbacks";

/** A run record with defaults for everything that a test does not set. */
export function buildRecord(facts: Partial<LeaseRecord> = {}): LeaseRecord {
  return {
    clusterUid: "cluster-uid",
    run: { who: "alice", host: "laptop", stack: "dev", processId: 7, runId: "earlier" },
    startedAt: Date.parse("2026-11-23T10:00:00Z"),
    hasSucceeded: false,
    areHooksOpen: false,
    step: { name: "upgrade-workers", since: Date.parse("2026-11-23T10:20:00Z") },
    backup: "/srv/backups/demo.snapshot",
    neededBackups: [],
    unread: [],
    nodes: [],
    ...facts,
  };
}

export function buildAnnotatedNode(facts: Partial<AnnotatedNode> = {}): AnnotatedNode {
  return {
    node: "demo-worker-1",
    since: Date.parse("2026-11-23T10:21:00Z"),
    cordon: undefined,
    attempt: undefined,
    fallback: undefined,
    ...facts,
  };
}

/** A Lease that nobody holds, with the record of its last run. */
export function freeLease(record: LeaseRecord | string): LeaseKey & LeaseContent {
  const text = typeof record === "string" ? record : recordText(record);
  return {
    namespace: defaultLease.namespace,
    name: defaultLease.name,
    holder: "",
    durationMs: undefined,
    acquiredAt: undefined,
    renewedAt: undefined,
    transitions: 1,
    annotations: { [recordAnnotation]: text },
  };
}

/** The state of a cluster on which these runs did not finish. */
export function buildUpgradeState(
  snapshot: ClusterSnapshot,
  ...unfinished: readonly LeaseRecord[]
): UpgradeState {
  const annotated = unfinished.flatMap(({ nodes }) => nodes);
  const earlier = { unfinished, annotated, unread: [], removals: [], pause: undefined };
  return deriveState(earlier, snapshot, undefined);
}

/** Records a backup and the start of the next step, as a run does. */
export function noteStep(run: UpgradeRun, step: string, backup: BackupState): void {
  run.record.note({ kind: "backed-up", backup, point: { at: 0, versions: "digest" } });
  run.record.note({ kind: "step-started", step });
}

/** An upgrade from Talos 1.13.0 to 1.13.4 that has changed a control-plane node and a worker. */
export function buildHop(facts: Partial<BegunHop> = {}): BegunHop {
  const nodes = ["demo-control-plane-1", "demo-worker-1"].map((node) => ({
    node,
    isControlPlane: node.includes("control-plane"),
    from: "1.13.0",
    image: "installer:v1.13.4",
  }));
  const goal = { talos: "1.13.4" };
  return {
    kind: "talos",
    to: "1.13.4",
    isUpgrade: true,
    goal,
    isRepair: false,
    tolerated: [],
    nodes,
    ...facts,
  };
}
