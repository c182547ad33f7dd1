import { engineText } from "../../adapters/system/engine-log";
import { wrapDiagnostic } from "../../adapters/system/wrap-diagnostic";
import { findBackups } from "../../backup/archive/find-backups";
import { oldBackupFindings } from "../../backup/archive/old-backups";
import { requirePersistentBackup } from "../../backup/directory/persistent-directory";
import { provideUserKey } from "../../backup/user-key";
import { messageOf } from "../../errors/message-of";
import { openScreen } from "../../errors/screen";
import { UpgradeError } from "../../errors/upgrade-error";
import { parseRequest } from "../../inputs/parse-request";
import { withNodesAtStart } from "../../model/desired-system";
import { describeGate, describePause, type Gate } from "../../model/gate";
import { hasClusterChanges, type Refusal } from "../../model/plan";
import type { Request } from "../../model/request";
import { nodeIdReader } from "../../observe/node-ids";
import { unusedRetryWarnings } from "../../plan/fallbacks";
import { defaultDurations } from "../../plan/lines/estimate";
import { refusalError } from "../../plan/refusal";
import { keptKubernetesFindings } from "../../plan/way-back";
import { timeOfDay } from "../../ports";
import type { Stopping } from "../../ports/external";
import { type ActivityTracker, trackActivity } from "../../report/activity";
import { stopError, withinWindows } from "../../run/job/stopping";
import { readRecords } from "../../state/read-state";
import { readDurations, writeDurations } from "../connect/durations-file";
import type { Dependencies, OpenCluster, Progress } from "../connect/dependencies";
import { withLastBackup } from "./add-last-backup";
import {
  withoutRepeatedWayBack,
  describeLastFailure,
  isUnreachable,
  requireRequest,
} from "./failures";
import { type GateCheck, openGateCheck } from "./gate-check";
import { readLastFailure } from "./last-failure";
import { findLastingRegression } from "./lasting-regression";
import { logFindings } from "./log-findings";
import { notifyError } from "./notify-refusal";
import { outputsAfterRun } from "./outputs";
import { failureAfter } from "./partial-failure";
import { clearDeadLease, type InitialPlan, planWhenIdle } from "./plan-when-idle";
import { type Properties, withoutComputed } from "./properties";
import { pausedGate, windowGate } from "./read-gate";
import {
  type IdleUpdate,
  outputsAfterUnreachable,
  outputsWhileUnreachable,
  outputsWithoutRun,
  recordRun,
} from "./record-observation";
import { releaseFirst } from "./release-first";
import { runUnderLease } from "./run-under-lease";
import type { StoredState } from "./stored-state";
import { describeSuccess } from "./summary";
import { clusterDirectoryOf } from "../../report/cluster-files";

export interface UpgradeCall {
  readonly inputs: Properties;
  /** The old outputs, from which `stored` was read. */
  readonly olds?: Properties;
  /** Undefined when the cluster is adopted. */
  readonly stored: StoredState | undefined;
  /** The resource's id; by default the cluster's identity. */
  readonly id: string | undefined;
  /** A gate that `check` found closed, and that is not read again. */
  readonly closedGate?: Gate | undefined;
  /** `check` could not reach the cluster, and so ran no preflight checks. */
  readonly unreachable?: UpgradeError | undefined;
  /** The same with `onUnreachable: warn`. If the cluster is back, the update may record it, but starts no hop. */
  readonly unchecked?: UpgradeError | undefined;
  /** The blockers that `check` let through, so that contained nodes are released before the update fails with them. */
  readonly blockers?: readonly Refusal[] | undefined;
  /** What the preflight checks of `check` have added to the plan's estimate. */
  readonly addedMs?: number | undefined;
}

interface Upgraded {
  readonly id: string;
  readonly outputs: Record<string, unknown>;
}

/**
 * Upgrades the cluster to the request under its Lease, and returns the outputs. Changes nothing if nothing is pending.
 *
 * @throws UpgradeError if the run did not start.
 * @throws PartialFailure, with the partial state, if the run stopped partway or the cluster is unreachable.
 */
export async function upgrade(call: UpgradeCall, dependencies: Dependencies): Promise<Upgraded> {
  const inputs = withoutComputed(call.inputs);
  const request = requireRequest(parseRequest(inputs, dependencies.inputContext()));
  const display = dependencies.openProgress(request.urn);
  const activity = trackActivity(display, dependencies.clock);
  display.follow?.(activity.current);
  const progress = { ...display, ...activity.reporter };
  const stopping = dependencies.openStopping(request, progress);
  // A run reports its own failure.
  const attempt = { hasRun: false };
  try {
    if (call.unreachable !== undefined) throw call.unreachable;
    const storedClusterUid = call.stored?.clusterUid;
    const cluster = await dependencies.openCluster({ ...request, storedClusterUid }, (line) => {
      progress.warn(line);
    });
    try {
      // A preview compares no snapshots, so only a run pays for these calls.
      const addNodeIds = nodeIdReader(cluster.talos);
      const observe: OpenCluster["observe"] = async (onCandidates, focus) =>
        addNodeIds(await cluster.observe(onCandidates, focus));
      const open = { ...call, inputs, request, progress, activity, stopping, attempt };
      return await upgradeCluster({ ...open, cluster: { ...cluster, observe } }, dependencies);
    } finally {
      cluster.close();
    }
  } catch (error) {
    if (!(error instanceof UpgradeError)) throw error;
    const outputs = outputsWhileUnreachable(error, { ...call, request }, dependencies);
    if (outputs !== undefined && call.id !== undefined) return { id: call.id, outputs };
    const clusterUid = call.stored?.clusterUid;
    const cause = await withLastBackup(
      withLastChange(error, call.stored),
      { request, clusterUid },
      dependencies,
    );
    let recorded = outputsAfterUnreachable(error, call, dependencies);
    if (!attempt.hasRun)
      recorded = await notifyError({ inputs, outputs: recorded }, cause, dependencies);
    if (recorded === undefined || call.id === undefined) throw cause;
    throw failWithState(cause, { id: call.id, inputs, outputs: recorded }, dependencies);
  } finally {
    await progress.end();
    stopping.end();
  }
}

/** Repeats the advice of a run after which the cluster has stayed silent. */
function withLastChange(error: UpgradeError, stored: StoredState | undefined): UpgradeError {
  const { wayBack } = stored?.versionHistory?.lastRun ?? {};
  if (wayBack === undefined || !isUnreachable(error)) return error;
  return error.withAdvice(
    `The cluster did not respond when the last run ended, either. ${wayBack}`,
  );
}

function failWithState(
  cause: UpgradeError,
  { id, inputs, outputs }: Upgraded & Pick<UpgradeCall, "inputs">,
  { screen = openScreen(undefined) }: Dependencies,
): Error {
  // The failure copies the message, and must know its final size.
  cause.message = wrapDiagnostic(engineText(screen(cause.text)));
  return failureAfter({ id, outputs, provider: inputs["__provider"], cause });
}

interface OpenUpgrade extends UpgradeCall {
  readonly request: Request;
  readonly cluster: OpenCluster;
  readonly progress: Progress;
  readonly activity: ActivityTracker;
  readonly stopping: Stopping;
  readonly attempt: { hasRun: boolean };
}

async function upgradeCluster(call: OpenUpgrade, dependencies: Dependencies): Promise<Upgraded> {
  const { request } = call;
  const initial = await planWhenIdle(call, dependencies);
  const { snapshot, state, stored, planned } = initial;
  const { unresolved } = state;
  const open = { ...call, ...initial, id: call.id ?? snapshot.clusterUid };
  if (call.stored?.clusterUid && stored === undefined)
    open.progress.info(
      `Allowed by "cluster-changed": cluster ${snapshot.clusterUid} replaces ${call.stored.clusterUid} in the state.`,
    );
  // For an update, `diff` has already logged this.
  if (stored === undefined)
    for (const line of unusedRetryWarnings(
      snapshot,
      [...state.fallbacks, ...state.rejected],
      request,
    ))
      open.progress.info(line);
  if (planned.kind === "refused" && unresolved.pause === undefined) {
    const failure = await readLastFailure(
      { request: initial.scoped, snapshot, planned, unresolved },
      call.cluster.kubernetes,
    );
    const refusals = withoutRepeatedWayBack(planned.refusals, failure);
    throw refusalError(refusals, failure && describeLastFailure(failure));
  }
  const gateCheck = await openGateCheck({ ...open, unresolved, plan: planned.plan }, dependencies);
  const gate = gateCheck.closedGate();
  if (gate?.pause !== undefined) {
    open.progress.info(`Nothing was changed: ${describePause(gate.pause)}.`);
    return withoutRun({ ...open, gate }, dependencies);
  }
  if (gateCheck.allowed(planned, snapshot).plan.changes.length === 0) {
    const refusal = gateCheck.error();
    if (refusal !== undefined) throw refusal;
    const isAlone = await clearDeadLease(open, dependencies);
    // The result of an unfinished run was never verified, so a run is needed even if nothing is pending.
    if (!isAlone || !unresolved.isUnverified) {
      if (gate) open.progress.info(`Nothing was changed: the gate is closed (${gate.state}).`);
      return withoutRun({ ...open, gate }, dependencies);
    }
  }
  if (call.unchecked !== undefined && planned.plan.hops.length > 0) throw call.unchecked;
  return runAndStore({ ...open, gateCheck }, dependencies);
}

async function withoutRun(
  update: IdleUpdate & { readonly id: string },
  dependencies: Dependencies,
): Promise<Upgraded> {
  return { id: update.id, outputs: await outputsWithoutRun(update, dependencies) };
}

type PlannedUpgrade = OpenUpgrade &
  InitialPlan & { readonly id: string; readonly gateCheck: GateCheck };

async function runAndStore(open: PlannedUpgrade, dependencies: Dependencies): Promise<Upgraded> {
  const { id, inputs, request, stored, snapshot, state, gateCheck, progress } = open;
  const { clock, files } = dependencies;
  const fail = (cause: UpgradeError, outputs: Properties): Error =>
    failWithState(cause, { id, inputs, outputs }, dependencies);
  const location = clusterDirectoryOf(request, snapshot.clusterUid);
  const measured = await readDurations(location, files);
  const longest = Math.max(...Object.values({ ...defaultDurations, ...measured }));
  const changeMs = request.finishInWindow ? longest : 0;
  const release = releaseFirst(
    open,
    withinWindows(open.stopping, request.maintenanceWindows, { clock, changeMs }),
  );
  const { stopping } = release;
  const planned = release.allowed(gateCheck.allowed(open.planned, snapshot), snapshot);
  if (planned.kind === "refused") throw refusalError(planned.refusals);
  const { plan } = planned;
  if (hasClusterChanges(plan)) {
    const stop = stopError({ stopping }, "before it changed anything");
    // Even a run that may not start must finish the afterRun hooks and the rollback of a killed one.
    const mustFinish = plan.changes.some(
      ({ kind }) => kind === "finish-hooks" || kind === "roll-back",
    );
    if (stop !== undefined && !mustFinish) {
      const gate = windowGate(stop, request);
      if (gate !== undefined) {
        progress.info(describeGate(gate));
        const regression = await findLastingRegression(state.unresolved, open.cluster);
        if (regression !== undefined) throw regression;
        return withoutRun({ ...open, gate }, dependencies);
      }
      if (stored === undefined || stopping.signal.aborted) throw stop;
      // A cluster that waits days for its maintenance window is still observed, so its soak continues.
      throw fail(stop, await outputsWithoutRun({ ...open, stop }, dependencies));
    }
    await requirePersistentBackup(request, dependencies);
    await provideUserKey(request, dependencies, progress);
  }
  const startedAt = timeOfDay(clock);
  const result = await runUnderLease(
    { ...open, request: withNodesAtStart(open.scoped, snapshot.nodes), plan, release },
    dependencies,
  );
  open.attempt.hasRun = true;
  // A failure here must not lose the run's result.
  await writeDurations(location, result.durations, files).catch((error: unknown) => {
    progress.warn(
      `Cannot store the durations of this run for later estimates: ${messageOf(error)}`,
    );
  });
  const versionHistory = recordRun({ ...open, startedAt }, result, dependencies);
  const error = result.kind === "failed" ? result.error : undefined;
  const cause = error?.code === "RUN_STOPPED" ? error.values["cause"] : undefined;
  // The command `pause` stops a run too, and later stacks must learn of it.
  const { pause } =
    cause === "paused" || cause === "stop-requested"
      ? await readRecords({ ...open, files }).runsOn(snapshot.clusterUid)
      : {};
  const window = error && windowGate(error, request);
  const gate = pause ? pausedGate(pause) : (window ?? gateCheck.closedGate());
  const facts = { ...result, versionHistory, gate };
  const outputs = outputsAfterRun(inputs, facts, stored, state.unfinished);
  if (error && !window && cause !== "gate-closed") throw fail(error, outputs);
  const refusal = gateCheck.error();
  if (refusal !== undefined) throw fail(refusal.withChanged(result.changed), outputs);
  if (result.kind === "done" && (result.changed.length > 0 || state.unresolved.isUnverified))
    progress.info(describeSuccess(result));
  logFindings(progress, keptKubernetesFindings(plan));
  if (result.kind === "done" && result.backup !== undefined)
    await logOldBackups(open, dependencies);
  if (gate !== undefined) progress.info(describeGate(gate));
  return { id, outputs };
}

/** After a successful run, which leaves a newer backup and nothing unfinished. */
async function logOldBackups(
  { request, snapshot: { clusterUid }, cluster, progress }: PlannedUpgrade,
  dependencies: Dependencies,
): Promise<void> {
  const identity = { uid: clusterUid, talosAuthority: cluster.talosAuthority };
  const found = await findBackups(dependencies, { request, cluster: identity, deadlineMs: 15_000 });
  const backups = { request, clusterUid, found, isRunUnfinished: false };
  logFindings(progress, await oldBackupFindings(backups, dependencies.files));
}
