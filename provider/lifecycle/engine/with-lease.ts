import type { ClusterSnapshot } from "../../model/snapshot";
import type { Version } from "../../model/version";
import type { Ports } from "../../ports";
import { claimLease } from "../../lease/claim-lease";
import {
  deriveState,
  readState,
  type RecordSources,
  type StoredFacts,
  type UpgradeState,
} from "../../state/read-state";
import { guardPorts, verifyLeaseOrWait } from "../../lease/guard-ports";
import { holdLease, type HeldLease, listenerFor } from "../../lease/hold-lease";
import { type RunResult, toUpgradeError } from "../../run/job/run-result";
import type { RunRecord } from "../../run/job/run-state";
import type { Dependencies } from "../connect/dependencies";
import { type Holder, holderIdentity } from "../../model/holder";
import { describePreviousRun } from "../../state/describe-run";
import {
  nextRecording,
  type RunEvent,
  startRecording,
  annotationOf,
} from "../../state/next-record";
import { succeeds } from "../../ports/waiting";
import { removeLegacyRecord } from "../../state/legacy-journal";
import { parseUrn } from "../../model/urn";
import { type Clocks, leaseWait, type WaitingRun } from "./plan-when-idle";
import { openRollbacks } from "../../state/rollbacks";
import { findRejections } from "../../state/rejections";
import { allowedSubjects } from "../../model/allow";

/** A run that needs exclusive access to its cluster. */
interface ExclusiveRun extends WaitingRun {
  readonly snapshot: ClusterSnapshot;
  readonly cluster: RecordSources["cluster"] & WaitingRun["cluster"];
  /** The Talos patches of its intermediate hops. */
  readonly patches: readonly Version[];
  readonly stored: StoredFacts | undefined;
}

/** What `work` receives while the run holds the Lease. */
export interface LeasedRun extends RunRecord {
  /** All changes must go through the ports that this returns. */
  readonly guard: (ports: Ports) => Ports;
  /** As read after acquiring the Lease. */
  readonly state: UpgradeState;
  /** The state for a later observation, with what this run has recorded since. */
  readonly stateAt: (snapshot: ClusterSnapshot) => UpgradeState;
  /** This run's holder identity in the Lease. */
  readonly holder: string;
  readonly publishProgress: HeldLease["publishProgress"];
}

/**
 * Runs `work` while holding the cluster's Lease, and releases it however the work ends, including by a signal. What
 * later runs need stays recorded on the Lease. Losing the Lease, or a stop request on it, triggers `stopping`.
 *
 * @throws UpgradeError from `claimLease`, before `work` is called.
 */
export async function withLease<Result extends RunResult>(
  run: ExclusiveRun,
  dependencies: Clocks & Pick<Dependencies, "files" | "newHolder" | "beforeEnd">,
  work: (leased: LeasedRun) => Promise<Result>,
): Promise<Result> {
  const { request, cluster, stopping } = run;
  const { ports, wait } = leaseWait(run, dependencies);
  const holder = { ...dependencies.newHolder(), stack: parseUrn(request.urn).stack ?? "unknown" };
  const claimed = await claimLease(ports, { ...wait, holder }).catch((error: unknown) => {
    throw toUpgradeError(error);
  });
  const heldLease = holdLease(ports, claimed, listenerFor(stopping));
  const unregister = dependencies.beforeEnd?.((by) => {
    const reason = `this process was ended by ${by}`;
    const left = heldLease.leave(reason);
    stopping.requestStop({ cause: "cancelled", reason });
    return left;
  });
  try {
    const leases = { read: () => Promise.resolve(claimed) };
    const sources = { request, cluster: { ...cluster, leases }, files: dependencies.files };
    const { state } = await readState(sources, () => Promise.resolve(run.snapshot), run.stored);
    return await withRecord({ ...run, holder, heldLease, state }, dependencies, work);
  } finally {
    await heldLease.release();
    unregister?.();
  }
}

/** Logs what earlier runs were doing, and puts each event of this run into the record on the Lease. */
async function withRecord<Result extends RunResult>(
  run: ExclusiveRun & { holder: Holder; heldLease: HeldLease; state: UpgradeState },
  { clock }: Pick<Dependencies, "clock">,
  work: (leased: LeasedRun) => Promise<Result>,
): Promise<Result> {
  const { heldLease, state, progress, holder, patches } = run;
  for (const each of state.unfinished) progress.info(describePreviousRun(each), "progress");
  let recording = startRecording(state, run.snapshot, {
    run: holder,
    startedAt: clock.now(),
    patches,
  });
  const note = (event: RunEvent): void => {
    const before = recording.current;
    recording = nextRecording(recording, event, clock.now());
    if (recording.current && recording.current !== before)
      heldLease.setRecord(annotationOf(recording.current));
  };
  const result = await work({
    note,
    flush: () => verifyLeaseOrWait({ clock, reporter: progress }, heldLease),
    guard: (ports) =>
      guardPorts(ports, heldLease, (node, changes) => {
        note({ kind: "annotated", node, changes });
      }),
    state,
    stateAt: (snapshot) => {
      const { own, areHooksPending } = recording;
      const now = deriveState(
        { ...state, annotated: own.nodes, rollouts: own.rollouts },
        snapshot,
        run.stored,
      );
      return {
        ...now,
        rejected: findRejections(snapshot, {
          recorded: own.rejected ?? [],
          fallbacks: now.fallbacks,
          annotated: own.nodes,
          hop: own.hop,
        }),
        lastHop: own.hop,
        rollbacks: openRollbacks(own.hop),
        unresolved: { ...state.unresolved, areHooksPending },
      };
    },
    holder: holderIdentity(holder),
    publishProgress: (progress) => heldLease.publishProgress(progress),
  });
  if (result.kind === "done") {
    note({
      kind: "succeeded",
      snapshot: result.snapshot,
      accepted: allowedSubjects(run.request, "retry-fallback"),
      talosVersion: run.request.talosVersion,
    });
    // Only after the Lease is written: they may be the only record of a fallback.
    if (state.removals.length > 0 && (await succeeds(heldLease.verify(0))))
      await Promise.all(state.removals.map((remove) => removeLegacyRecord(remove, clock)));
  }
  return result;
}
