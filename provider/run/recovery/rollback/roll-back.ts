import { remedyOf } from "../../../errors/catalogue";
import type { Message } from "../../../errors/message";
import type { UpgradeError } from "../../../errors/upgrade-error";
import { type Change, type PatchChange, patchChanges } from "../../../model/changes/hop-changes";
import { patchStateOn } from "../../../model/changes/kubernetes-images";
import { isSameRegression, updateEvidence } from "../../../model/regression";
import { listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { openRollbacks } from "../../../state/rollbacks";
import { callFailedError } from "../../../verify/wait-for";
import { controlPlaneNames } from "../../../model/node";
import { hasFailedOn } from "../../cluster/control-plane/failed-components";
import { removeTaints, taintedNodes } from "../../cluster/cordon/taints";
import { setTaints } from "../../cluster/drain/move-pods";
import { nodesWithOnlyKubelet } from "../../job/hop/changed-nodes";
import { isOfBoot } from "../../job/error-kinds";
import { concludeRegression } from "../../job/regressions";
import { recordSuspectRollouts } from "../../job/hop/begun-hop";
import type { RunState } from "../../job/run-state";
import { ignoringGracefulStops } from "../../job/stopping";
import { noteRollouts } from "../../upgrade/manifests/record-rollouts";
import { regressionOfCode } from "../../analysis/blame/blame-patches";
import { examineFailure } from "../../analysis/blame/examine-failure";
import { saveEvidence } from "../../upgrade/node/evidence";
import { readPreviousConfigurations } from "../../upgrade/node/resumed-turn";
import { awaitNodeReady } from "../../upgrade/node/verify-node";
import {
  isConfirmed,
  mayBeOfMachine,
  type ObservedRegression,
  originOf,
  judge,
} from "../../job/owners/judge";
import { recordBaseline } from "../../cluster/workloads/workload-baseline";
import { endRollback, unfinishedError } from "./end-rollback";
import { assignBlame, planRounds, type Round, suspectRollouts } from "./kubernetes-suspects";
import { noteFirstFailure } from "./note-first-failure";
import { problemOf, summarize } from "./outcomes";
import {
  abandonRollbacks,
  applyRemedies,
  closeRollbacks,
  namesOf,
  resumeRollbacks,
  revertAndVerify,
  type Rollbacks,
  verifyNodes,
} from "./roll-back-boots";
import {
  type KubernetesResult,
  type KubernetesRollback,
  rollBackKubernetes,
} from "./roll-back-kubernetes";
import type { NodeRollback } from "./roll-back-node";
import { findSuspectKubelets } from "./suspect-kubelets";
import { rollBackKubelets } from "./roll-back-kubelets";
import { backUpUnlessRetry } from "../../cluster/etcd/backup";

/** A fault that many kubelets have shows in the logs of any of them. */
const maxSavedLogs = 3;

/** Applies what the judge has decided for the change. Returns the error with which the run ends. */
export async function rollBackAfter(failed: RunState, thrown: UpgradeError): Promise<UpgradeError> {
  const run = withoutDeadlines(failed);
  // `finishRollbacks` has done all of this.
  if (run.planned.plan.changes.some(({ kind }) => kind === "roll-back")) return thrown;
  // talosctl may have applied the manifests just before it was interrupted.
  if (
    run.hopRecord.current?.kind === "kubernetes" &&
    !run.hopRecord.current.isControlPlaneVerified &&
    thrown.code !== "LEASE_LOST"
  )
    await unlessPortError(noteRollouts(run));
  const error = await examineFailure(run, thrown);
  noteFirstFailure(run);
  const result = await undoFailedChange(run, error);
  // The advice on a boot is outdated after another one, and may include a second `talosctl rollback`.
  if (result === error || result.code !== "ROLLBACK_DID_NOT_HELP" || isOfBoot(error)) return result;
  return result.withFirstAdvice(remedyOf(error.code, error.values));
}

async function undoFailedChange(run: RunState, error: UpgradeError): Promise<UpgradeError> {
  const cause = { code: error.code, failure: summarize(error) };
  if (run.hopRecord.current?.kind === "kubernetes") {
    for (const node of run.regressions.judgedNodes("suspected").slice(0, maxSavedLogs))
      await saveEvidence(run, node);
    return (await undoKubernetes(run, cause, run.regressions.due())) ?? error;
  }
  await prepareForEarlierTurns(run);
  const kubelets = await findSuspectKubelets(run, suspectRegressions(run), {
    isOfBoot: isOfBoot(error),
  });
  return (await undoTalosHop(run, cause, kubelets)) ?? error;
}

/** First the `kubelets` that may be the cause. Returns the error that says how it ended; undefined if nothing was due. */
async function undoTalosHop(
  run: RunState,
  cause: Cause,
  kubelets: readonly PatchChange[],
): Promise<UpgradeError | undefined> {
  const failure = { ...cause, kubelets, regressions: run.regressions.due() };
  const ofKubelets = kubelets.length > 0 ? await rollBackKubelets(run, failure) : undefined;
  if (ofKubelets !== undefined) return ofKubelets;
  const rollbacks = await applyRemedies(run, cause);
  if (rollbacks.length > 0) return undoBoots(run, cause, rollbacks);
  const ofCluster = run.regressions.due().filter(({ nodes }) => nodes.length === 0);
  return undoKubernetes(run, cause, ofCluster);
}

/** A node that an earlier job has changed, and that is broken now, fails the first health check, which precedes the backup. */
async function prepareForEarlierTurns(run: RunState): Promise<void> {
  const isDue = run.regressions.judgedNodes("reverted").length > 0;
  if (!isDue || !run.request.rollbackOnFailure) return;
  await readPreviousConfigurations(run);
  if (run.progress.backup === undefined) await backUpForRollback(run, { isRetry: true });
}

/** `isRetry` expects what the nodes had before an earlier run changed them. */
async function backUpForRollback(run: RunState, { isRetry = false } = {}): Promise<void> {
  await backUpUnlessRetry(run);
  const nodes = run.snapshot.nodes.map(({ name }) => name);
  await recordBaseline(run, nodes, { isRetry });
}

/** Finishes the rollbacks of an earlier run, if the plan has any. Throws the UpgradeError that says how they ended. */
export async function finishRollbacks(started: RunState): Promise<void> {
  const run = withoutDeadlines(started);
  const planned = run.planned.plan.changes.filter((change) => change.kind === "roll-back");
  if (planned.length === 0) return;
  await backUpForRollback(run, { isRetry: true });
  run.record.note({ kind: "step-started", step: "roll-back" });
  // No later run would, because the plan is refused from now on.
  await removeTaints(run, taintedNodes(run));

  const opened = openRollbacks(run.hopRecord.current).filter((open) =>
    planned.some(({ node }) => node === open.node),
  );
  const codes = [...new Set(opened.map(({ rollback }) => rollback.code))];
  const cause = { code: codes[0] ?? "", failure: `An earlier run failed with ${listed(codes)}.` };
  const boots = opened.filter(({ kind }) => kind === "boot");
  const rollbacks = boots.length > 0 ? await resumeRollbacks(run, boots) : [];
  for (const regression of run.regressions.recorded()) concludeRegression(run, regression);
  const unrecorded = regressionOfCode(cause.code, namesOf(rollbacks));
  if (
    rollbacks.length > 0 &&
    run.regressions.due().length === 0 &&
    originOf(unrecorded) !== "system"
  )
    concludeRegression(run, unrecorded);
  if (rollbacks.length > 0) throw await undoBoots(run, cause, rollbacks);
  throw (
    (await resumePatches(run, cause, opened)) ??
    unfinishedError(
      planned.map(({ node }) => node),
      cause.failure,
      callFailedError("nothing of it may be reverted now"),
    )
  );
}

function resumePatches(
  run: RunState,
  cause: Cause,
  opened: readonly Change[],
): Promise<UpgradeError | undefined> {
  const isOfCluster = isClusterRollbackOpen(run);
  if (isOfCluster || run.hopRecord.current?.kind === "kubernetes") {
    const kubelets = isOfCluster ? [] : opened.map(({ node }) => node);
    const regressions = asKubernetesRegressions(run.regressions.due(), cause.code, kubelets);
    return undoKubernetes(run, cause, regressions);
  }
  const tested = opened.filter((each) => each.kind !== "boot").filter(({ hasFailed }) => hasFailed);
  const names = tested.map(({ node }) => node);
  if (run.regressions.due().length === 0)
    concludeRegression(run, regressionOfCode(cause.code, names));
  return undoTalosHop(run, cause, tested);
}

/** A rollback ends a change that has begun, so a maintenance window or a deadline does not stop it. A person does. */
function withoutDeadlines(run: RunState): RunState {
  return ignoringGracefulStops(run, ["paused"]);
}

/** The error that has caused a rollback. */
interface Cause {
  readonly code: string;
  readonly failure: Message;
}

/** Without a rollback, the advice is for any that still fail. */
function suspectRegressions(run: Pick<RunState, "regressions">): readonly ObservedRegression[] {
  const due = run.regressions.due();
  if (due.length > 0) return due;
  return run.regressions.concluded().filter((each) => judge(each).suspected.length > 0);
}

function isClusterRollbackOpen({ hopRecord }: Pick<RunState, "hopRecord">): boolean {
  return patchChanges(hopRecord.current, "control-plane").some(({ rollback }) => rollback);
}

/** What a rollback of Kubernetes must end, if it continues another rollback. `code` is that of the last failure. */
function asKubernetesRegressions(
  known: readonly ObservedRegression[],
  code: string,
  nodes: readonly string[],
): readonly ObservedRegression[] {
  const general = regressionOfCode(code, nodes);
  const { evidence, impact } = general;
  const ofPods = known
    .filter(({ signal }) => signal === "pods")
    .map((each) => ({ ...each, nodes, exposed: [], evidence, impact }));
  return ofPods.length > 0 && general.signal === "workloads" ? ofPods : [general, ...ofPods];
}

/** Records the suspects for later runs. Undefined if nothing is to be rolled back. */
function planKubernetesRollback(
  run: RunState,
  { code }: Cause,
  regressions: readonly ObservedRegression[],
): KubernetesRollback | undefined {
  const change = run.hopRecord.current?.kubernetes;
  if (change === undefined || regressions.length === 0) return undefined;
  const blame = assignBlame(run.hopRecord.current, regressions);
  const suspects = suspectRollouts(run.hopRecord.current, regressions);
  recordFailedComponents(run, (node) => blame.components.includes(node));
  recordSuspectRollouts(run, suspects);
  let rounds = run.request.rollbackOnFailure ? planRounds(run, blame) : [];
  if (regressions.every((each) => originOf(each) === "workload" || mayBeOfMachine(each)))
    rounds = roundsForWorkloads(run, rounds);
  return rounds.length === 0 ? undefined : { change, suspects, rounds, code, regressions };
}

function recordFailedComponents(run: RunState, hasFailed: (node: string) => boolean): void {
  run.changes.amendControlPlane(({ node }) => (hasFailed(node) ? { hasFailed: true } : {}));
}

/** A user's workload or a single machine undoes neither the control plane nor a finished hop. A revert that has begun is completed. */
function roundsForWorkloads(
  run: Pick<RunState, "changes" | "hopRecord">,
  rounds: readonly Round[],
): readonly Round[] {
  const cheap = (run.hopRecord.current?.kind === "kubernetes" ? rounds : [])
    .map(({ addOns, kubelets }) => ({
      addOns,
      kubelets: kubelets.filter(({ node }) => run.changes.of(node.name) !== undefined),
      controlPlane: [],
    }))
    .filter(({ addOns, kubelets }) => addOns.length + kubelets.length > 0);
  const hasBegun = rounds
    .flatMap(({ controlPlane }) => controlPlane)
    .some(({ part, node }) => patchStateOn(part, node) === "reverted");
  return isClusterRollbackOpen(run) && (hasBegun || cheap.length === 0) ? rounds : cheap;
}

/** Returns the error that says how it ended; undefined if nothing was to be rolled back. */
async function undoKubernetes(
  run: RunState,
  cause: Cause,
  regressions: readonly ObservedRegression[],
): Promise<UpgradeError | undefined> {
  const rollback = planKubernetesRollback(run, cause, regressions);
  if (rollback === undefined) return undefined;
  // What a killed run has broken fails the first health check, which precedes the backup.
  if (run.progress.backup === undefined) await backUpForRollback(run);
  announce(run);
  try {
    const { confirmed, problem, ...change } = await rollBackKubernetes(run, rollback);
    const failure = confirmed ? summarize(confirmed) : cause.failure;
    return await endRollback(run, { failure, changes: [change], problem });
  } catch (error) {
    const nodes = new Set(openRollbacks(run.hopRecord.current).map(({ node }) => node));
    return unfinishedError([...nodes], cause.failure, error);
  }
}

/** If the system still fails, it continues with the Kubernetes hop that the same update has made before. */
async function undoBoots(
  run: RunState,
  cause: Cause,
  first: readonly NodeRollback[],
): Promise<UpgradeError> {
  const rollbacks: Rollbacks = {
    all: [],
    unhealthy: new Map(),
    untested: [],
    ...cause,
  };
  announce(run);
  try {
    const due = run.regressions.due();
    const problem = await revertAndVerify(run, first, rollbacks);
    let regressions = run.regressions
      .concluded()
      .filter((each) => isConfirmed(each) || due.some((other) => isSameRegression(each, other)));
    const kubernetes = await undoEarlierHop(run, regressions, rollbacks);
    if (kubernetes !== undefined && kubernetes.problem === undefined) {
      rollbacks.unhealthy.clear();
      regressions = regressions.map((each) =>
        updateEvidence(each, { withoutChange: "keeps-failing" }),
      );
    }
    // Their kubelet is no longer a suspect.
    if (problem === undefined) await problemOf(setTaints(run, nodesWithOnlyKubelet(run), "absent"));
    const boots = await closeRollbacks(run, rollbacks, regressions);
    return await endRollback(run, {
      ...rollbacks,
      changes: kubernetes === undefined ? [boots] : [boots, kubernetes],
      problem: kubernetes === undefined ? problem : kubernetes.problem,
    });
  } catch (error) {
    await abandonRollbacks(rollbacks, error);
    return unfinishedError(namesOf(rollbacks.all), rollbacks.failure, error);
  }
}

async function undoEarlierHop(
  run: RunState,
  regressions: readonly ObservedRegression[],
  { all, unhealthy, ...cause }: Rollbacks,
): Promise<KubernetesResult | undefined> {
  // Workloads and health checks may fail after any reboot, including that of the rollback.
  const ofSystem = regressions.filter(
    (each) => originOf(each) === "system" && !mayBeOfMachine(each),
  );
  const persists = ofSystem.some(
    ({ evidence, signal }) =>
      evidence.withoutChange === "keeps-failing" ||
      (signal !== "node" && signal !== "pods" && unhealthy.size > 0),
  );
  if (!persists && !isClusterRollbackOpen(run)) return undefined;
  recordFailedComponents(run, (node) => hasFailedOn(run, node, controlPlaneNames));
  const remaining = asKubernetesRegressions(ofSystem, "CHECKS_FAILED", []);
  const rollback = planKubernetesRollback(run, cause, remaining);
  const verify = async (): Promise<void> => {
    for (const { turn } of all) await awaitNodeReady(turn.run, turn.change, turn.bootId);
    await verifyNodes(run, namesOf(all));
  };
  return rollback && rollBackKubernetes(run, { ...rollback, verify });
}

function announce({ ports }: RunState): void {
  ports.reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: "Roll back" });
}
