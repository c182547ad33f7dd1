import { describeCrash } from "../errors/crash";
import { joinMessages, type Message, msg } from "../errors/message";
import { hasCode, UpgradeError } from "../errors/upgrade-error";
import { allowEntries } from "../model/allow";
import { begunRollouts } from "../model/changes/kubernetes-change";
import { isContained } from "../model/containment";
import { describeDiagnosis, type Diagnosis } from "../model/diagnosis";
import { describeMove, hasClusterChanges, type Hop, rebootedNames } from "../model/plan";
import { withCorrectedManifests } from "../observe/corrected-manifests";
import { withAllowScope } from "../plan/allow-scope";
import { describeVersionCounts } from "../plan/lines/version-counts";
import { describeCondition } from "../report/cluster-condition";
import { kubeletsToRevertFirst } from "../plan/way-back";
import { isRollback, suspectNodes } from "../state/repair";
import {
  recordingAcceptingEntries,
  rememberAcceptingEntries,
  withAcceptingEntries,
} from "./recovery/advice/accepting-entries";
import {
  changedSoFar,
  changesForError,
  observeAfterFailure,
  rememberRollouts,
} from "./recovery/advice/changed-so-far";
import { diagnose, factsOfFailure, recordDiagnosis } from "./recovery/advice/diagnose";
import { explainFailure } from "./recovery/advice/explain-failure";
import { hasRolledBack } from "./recovery/advice/failure-facts";
import { explainNoRollback } from "./recovery/advice/no-rollback";
import { explainSilence } from "./recovery/advice/silent-change";
import { describeEffects, rememberStart } from "./job/allow/allow-effects";
import { announceOverruled, overruledIn } from "./job/allow/overruling";
import { sharedObservations } from "./cluster/checks/shared-observations";
import { guardRun } from "./job/connection/guard-run";
import {
  abandonProtection,
  releaseRemainingWorkers,
  withoutOwnProtection,
} from "./cluster/cordon/autoscalers";
import {
  abandonTaints,
  observedTaints,
  removeTaints,
  withoutOwnTaints,
} from "./cluster/cordon/taints";
import { withUnevictedPods } from "./cluster/drain/pods";
import { hasKind } from "./job/error-kinds";
import { continuedHop, recordSuspectRollouts } from "./job/hop/begun-hop";
import { announceLostFacts, spreadingHop } from "./job/hop/changed-nodes";
import { hopPolicy } from "./job/hop/hop-policy";
import { blameOtherWriter, requireNoOtherWriter, watchOtherWriters } from "./job/hop/other-writers";
import { measureClusterTime } from "./job/cluster-time";
import { pendingHop, requireAllowed, requireProgress } from "./job/progress";
import { warnOfOtherNodes } from "./job/repeated-warnings";
import { replan } from "./job/replan";
import { meanDurations, type RunFacts, type RunResult, toUpgradeError } from "./job/run-result";
import { newJobState, type RunState, type Step, type UpgradeRun } from "./job/run-state";
import { throwIfStopped } from "./job/stopping";
import { warnOfError } from "./job/warn-of-error";
import { restoreEdits } from "./upgrade/kubernetes/keep-edits";
import { completeManualUndo } from "./upgrade/manifests/restore-add-ons";
import { containmentAdvice } from "./upgrade/node/containment";
import { withEvidence } from "./upgrade/node/evidence";
import { finishWatches } from "./upgrade/node/last-watch";
import { removeCopies } from "./upgrade/node/node-copies";
import { resumeKubeletWatches } from "./upgrade/node/watch-kubelet";
import { recordHooks, factsOfEnd, runCommandHooks, runHooks } from "./job/notify/hooks";
import { areAlertsExpected, withOverdueWatch } from "./job/notify/overdue";
import { finishNotifications, notifyFailure } from "./job/notify/run-messages";
import { maintainSilence } from "./job/notify/silence";
import { endEarlierObservation } from "./analysis/signals/detect-regressions";
import { refusedRollbacks } from "./recovery/rollback/outcomes";
import { finishRollbacks, rollBackAfter } from "./recovery/rollback/roll-back";
import { revertKubeletsFirst } from "./recovery/rollback/roll-back-kubelets";
import { hopSteps, steps } from "./upgrade/steps";
import { requireEarlierDataPath } from "./upgrade/steps/finish";
import { verifyBeforeStop } from "./upgrade/steps/verify-before-stop";
import { removeProbePods } from "./cluster/network/probe-pods";
import { recoverStaged } from "./upgrade/kubernetes/recover-staged";
import { inClusterTime } from "./job/node-clocks";
import { analysis } from "./analysis/analysis";
import { withStaleReadings } from "./job/hop/deferred-kubelets";
import { outdatedProfileFindings } from "../plan/outdated-profile";
import { render } from "../errors/render";

/**
 * Upgrades the cluster to the requested versions, hop by hop. After every step that changes the cluster it observes and
 * plans again. After a stop request it starts no new change, but still completes a verification.
 *
 * @returns The final state, even if the run failed.
 *
 * @throws UpgradeError only if the cluster could not be observed at all, so that there is no state to return.
 */
export async function runUpgrade(upgrade: UpgradeRun): Promise<RunResult> {
  const started = upgrade.ports.clock.now();
  const direct = await begin(upgrade);
  const endSilence = hasClusterChanges(direct.planned.plan)
    ? maintainSilence(direct, () => areAlertsExpected(direct))
    : undefined;
  const { run: guarded, lost, release } = guardRun(direct, withOverdueWatch);
  try {
    const outcome = await Promise.race([upgradeOrRollBack(guarded), lost]).catch(toUpgradeError);
    const run = release();
    if (outcome instanceof UpgradeError)
      return await failed(run, withAcceptingEntries(run, outcome), started);
    const { allowed } = outcome;
    return { kind: "done", ...factsOf(run, started), ...(allowed.length > 0 && { allowed }) };
  } finally {
    warnOfOtherNodes(guarded);
    guarded.ports.reporter.emit({
      kind: "phase-started",
      of: "cluster",
      name: "",
      does: undefined,
    });
    direct.watch?.stop();
    await endSilence?.();
  }
}

/** Returns the entries of `allow` that have had an effect, or the error with which the run ends. */
async function upgradeOrRollBack(
  run: RunState,
): Promise<{ readonly allowed: readonly string[] } | UpgradeError> {
  try {
    await measureClusterTime(run);
    announceOverruled(run);
    announceLostFacts(run);
    await rememberStart(run);
    await finishRollbacks(run);
    await restoreEdits(run);
    await completeManualUndo(run);
    // These steps release contained nodes, also outside the maintenance windows.
    const mayRelease = run.progress.nodes.outOfService.size > 0;
    const where = mayRelease ? "before it took any node down" : "before it changed anything";
    for (const step of steps.first) {
      if (step.isDue(run)) throwIfStopped(run, where);
      await runStep(run, step);
    }
    await recoverStaged(run);
    await runHops(run);
    await removeTaints(run, observedTaints(run));
    await releaseRemainingWorkers(run);
    for (const step of steps.last) await runStep(run, step);
    requireNoOtherWriter(run);
    await removeCopies(run);
    await removeProbePods(run);
    await finishHooks(run);
    await finishNotifications(run);
    return { allowed: await describeEffects(run) };
  } catch (error) {
    const failure = blameOtherWriter(run, await verifyBeforeStop(run, toUpgradeError(error)));
    rememberAcceptingEntries(run, failure);
    return rollBackAfter(run, failure).catch((reason: unknown) => {
      warnOfError(run, "The rollback failed:", toUpgradeError(reason));
      return failure;
    });
  }
}

async function begin(upgrade: UpgradeRun): Promise<RunState> {
  const state = newJobState(upgrade);
  const { progress } = state;
  const kubernetes = inClusterTime(upgrade.ports.kubernetes, () => progress.nodeClocks);
  const observe = sharedObservations(watchOtherWriters(upgrade, state));
  const before = await observe();
  const planned = await upgrade.plan(before);
  for (const { name } of before.nodes.filter(isContained)) progress.nodes.contain(name);
  return {
    ...upgrade,
    ...state,
    request: withAllowScope(upgrade.request, before, upgrade.unresolved.hopAtStart),
    unresolved: await withCorrectedManifests(upgrade.unresolved, upgrade.manifestAccess?.talos),
    ports: {
      ...upgrade.ports,
      kubernetes: withUnevictedPods(kubernetes, upgrade.request, state.inFlight.strandedPods),
    },
    record: recordingAcceptingEntries(upgrade.record, state.regressions),
    observe,
    plan: (snapshot) =>
      upgrade.plan(
        withStaleReadings(
          withoutOwnProtection(withoutOwnTaints(snapshot, state), state.changes),
          progress,
        ),
      ),
    before,
    snapshot: before,
    planned,
    plannedHop: undefined,
    direction: { kind: "apply" },
    watch: kubernetes.watch?.(),
    analysis,
  };
}

/** Runs the first hop of the latest plan until none is left. */
async function runHops(run: RunState): Promise<void> {
  // A hop whose last kubelet has changed is no longer in the plan, although its observation may be unfinished.
  if (continuedHop(run) === undefined && hopPolicy(run).verifiesEarlierRunsFirst)
    await resumeKubeletWatches(run);
  let completed = 0;
  for (;;) {
    const hop = pendingHop(run.planned.plan);
    if (hop === undefined) return;
    const kubelets = kubeletsToRevertFirst(run.planned.plan.hops, run.hopRecord.current);
    if (!(await run.gate.mayStartHop(run.planned.plan, run.snapshot)))
      run.planned = await run.plan(run.snapshot);
    else if (kubelets.length > 0) await revertKubeletsFirst(run, kubelets);
    else await runHop(run, hop, completed++).catch((error: unknown) => continueWayBack(run, error));
  }
}

async function runHop(run: RunState, hop: Hop, completed: number): Promise<void> {
  requireAllowed(run.planned);
  const { plan } = run.planned;
  const name = describeMove({ ...hop, from: hop.to });
  throwIfStopped(run, `before the ${hop.kind === "reboot" ? name : `hop to ${name}`}`);
  if (completed === 0) await finishEarlierHop(run);
  if (completed === 0 && hop.kind !== "kubernetes") await requireEarlierDataPath(run);
  run.plannedHop = hop;
  run.changes.startHop();
  run.comparisons.startHop(run.snapshot.nodes);
  // A pod that started under the previous kubelet says nothing about the next.
  run.progress.triedWorkloads.clear();
  reportHop(run, hop, completed);
  const { verifiesEarlierRunsFirst } = hopPolicy(run);
  for (const step of hopSteps(hop)) await runStep(run, step);
  rememberRollouts(run);
  for (const step of verifiesEarlierRunsFirst ? [] : steps.afterRepair) await runStep(run, step);
  requireProgress("hop", plan, run.planned.plan);
}

/** An earlier run may have stopped while it watched the last nodes of its hop. */
async function finishEarlierHop(run: RunState): Promise<void> {
  if (spreadingHop(run) === undefined && hopPolicy(run).verifiesEarlierRunsFirst)
    await finishWatches(run);
  await endEarlierObservation(run);
}

/**
 * What still fails once Talos has gone back may need the rest of the way back, whose end requires it again. Throws the
 * error in any other case.
 */
async function continueWayBack(run: RunState, error: unknown): Promise<void> {
  const { plannedHop: hop, hopRecord, progress } = run;
  const isOfTalos = hop?.kind === "talos" && isRollback(hop) && hasKind(error, "workloads");
  if (!isOfTalos || progress.nodes.inFlight.size > 0) throw error;
  await replan(run);
  const [next, following] = run.planned.plan.hops;
  const isOfKubernetes = (each: Hop | undefined): boolean =>
    each?.kind === "kubernetes" && isRollback(each);
  // The other nodes go back first, unless it was the rollback that has broken this one.
  if (isOfKubernetes(following) && hasFailedBeforeRollback(run, hop, next)) return;
  if (!isOfKubernetes(next)) throw error;
  recordSuspectRollouts(run, begunRollouts(hopRecord.current?.kubernetes));
  run.ports.reporter.warn(
    "Workloads still fail on the previous Talos. Continuing with the rollback of Kubernetes.",
  );
}

/** Whether nodes of the hop have gone back, and the failed upgrade had broken all of them. */
function hasFailedBeforeRollback(run: RunState, hop: Hop, left: Hop | undefined): boolean {
  const pending = rebootedNames(left?.changes ?? []);
  const reverted = rebootedNames(hop.changes).filter((node) => !pending.includes(node));
  const failed = suspectNodes(run.unresolved.hopAtStart);
  return reverted.length > 0 && reverted.every((node) => failed.includes(node));
}

/** A plan with a single hop needs no heading. */
function reportHop({ planned, ports }: RunState, hop: Hop, completed: number): void {
  const all = completed + planned.plan.hops.length;
  if (all === 1) return;
  const position = `Hop ${completed + 1} of ${all}`;
  ports.reporter.info(`${position}: ${describeMove(hop)} (${hop.reason}).`, "progress");
}

async function runStep(run: RunState, step: Step): Promise<void> {
  requireNoOtherWriter(run);
  requireAllowed(run.planned);
  const { reporter } = run.ports;
  if (step.isDue(run)) {
    const { rebootTitle = step.title } = step;
    const title = run.plannedHop?.kind === "reboot" ? rebootTitle : step.title;
    reporter.info(`${title}.`, "progress");
    reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: title });
  }
  while (step.isDue(run)) {
    const { plan } = run.planned;
    run.record.note({ kind: "step-started", step: step.name });
    step.precondition?.(run);
    await step.action(run);
    if (step.changesCluster) await replan(run);
    if (!step.repeats) return;
    requireAllowed(run.planned);
    requireProgress(step.name, plan, run.planned.plan);
  }
}

/**
 * Runs the afterRun hooks if the beforeRun hooks have started, however the run ended. A run that lost its Lease leaves
 * them to the next run. Webhooks hear of a failure later, when its error is complete.
 */
async function finishHooks(run: RunState, error?: UpgradeError): Promise<void> {
  const { progress, unresolved, stopping, ports } = run;
  if (progress.areHooksOpen && stopping.reason()?.cause === "lease-lost") {
    ports.reporter.warn(
      "This run lost its Lease, so it does not run your afterRun hooks. The next pulumi up runs them.",
    );
  } else if (progress.areHooksOpen) {
    if (error === undefined) await runHooks(run, factsOfEnd(run, error));
    else await runCommandHooks(run, factsOfEnd(run, error));
    recordHooks(run, { areOpen: false });
    if (unresolved.areHooksPending) run.planned = await run.plan(run.snapshot);
  }
}

async function failed(run: RunState, error: UpgradeError, started: number): Promise<RunResult> {
  const isRolledBack = hasRolledBack(error);
  await abandonTaints(run, { isRolledBack });
  await removeProbePods(run);
  await abandonProtection(run, { error, isRolledBack });
  await cleanUp(run, "The afterRun hooks did not finish", finishHooks(run, error));
  const isObserved = await observeAfterFailure(run);
  warnOfOutdatedProfile(run);
  const facts = factsOf(run, started);
  const nodes = [...facts.before.nodes, ...facts.snapshot.nodes];
  // The last observation may be the first to show the other writer.
  const cause = blameOtherWriter(run, error);
  const diagnosis = await diagnose(run, cause);
  await cleanUp(run, "The failure was not recorded", recordDiagnosis(run, cause, diagnosis));
  const failure = factsOfFailure(run, cause, { diagnosis, isObserved });
  const next = await explainFailure(failure, run.ports.kubernetes);
  const silence = explainSilence({ ...failure, diagnosis: { ...diagnosis, code: cause.code } });
  const notes = [
    next === undefined ? silence : undefined,
    refusedRollbacks(run),
    containmentAdvice(run),
    describeCrash(cause, run.toolVersion),
  ].filter((each) => each !== undefined);
  const isOwnCause = diagnosis.code === cause.code;
  const wayBack = isOwnCause ? next : next && earlierFailureAdvice(diagnosis, next);
  const described = withWayBackFirst(cause, wayBack)
    .withHeadline(isOwnCause ? diagnosis.headline : undefined)
    .withRollbackNote(explainNoRollback(run, cause))
    .withAllowed(allowEntries(run.request), run.request.allowScope)
    .withCondition(isObserved ? describeCluster(run) : "unknown, it cannot be read")
    .withAdvice(joinMessages(notes, "\n"))
    .withChanged(changesForError(facts.changed, run), nodes);
  const complete = withEvidence(run, described);
  await notifyFailure(run, factsOfEnd(run, complete), complete);
  // No later job can read the Lease either, so Pulumi's state must have the advice.
  const silentChange = isObserved ? undefined : (next ?? silence);
  return { kind: "failed", error: complete, ...facts, ...(silentChange && { silentChange }) };
}

function describeCluster({ snapshot, request }: RunState): string {
  return `${describeCondition(snapshot)}.\n${describeVersionCounts(snapshot, request)}`;
}

/** Not a part of the error, because a job that stops at a closed window succeeds. */
function warnOfOutdatedProfile({ planned, snapshot, request, ports, hopRecord }: RunState): void {
  if (hopRecord.current?.kubernetes === undefined) return;
  for (const { message, remedy } of outdatedProfileFindings({
    plan: planned.plan,
    snapshot,
    request,
  }))
    ports.reporter.warn(`${message} ${render(remedy)}`);
}

/** A clean-up that fails must not replace the error that explains the run's failure. */
async function cleanUp(run: RunState, problem: string, work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (error) {
    warnOfError(run, `${problem}:`, toUpgradeError(error));
  }
}

/** The list of a refusal has advice of its own, which ends with accepting the failure. */
function withWayBackFirst(error: UpgradeError, wayBack: Message | undefined): UpgradeError {
  if (wayBack === undefined || !hasCode(error, "PLAN_REFUSED")) return error.withWayBack(wayBack);
  const list = msg`${wayBack}\n${error.values["list"] ?? ""}`;
  return new UpgradeError("PLAN_REFUSED", { values: { list } });
}

/** An error that is about something else, such as a refusal, must say what its way back is for. */
function earlierFailureAdvice(diagnosis: Diagnosis, next: Message): Message {
  return msg`An earlier run has failed too. ${describeDiagnosis(diagnosis)}\n${next}`;
}

function factsOf(run: RunState, started: number): RunFacts {
  const { before, snapshot, hopRecord, progress } = run;
  return {
    before,
    snapshot,
    pending: run.planned.plan.lines,
    changed: changedSoFar(run),
    backup: progress.backup,
    talosctl: progress.talosctl,
    started,
    finished: run.ports.clock.now(),
    durations: meanDurations(progress.timings.all),
    checks: progress.checks,
    overruled: overruledIn(run),
    fallbacks: [...progress.fallbacks.found.values()],
    cleared: [...progress.fallbacks.cleared],
    hop: hopRecord.current,
  };
}
