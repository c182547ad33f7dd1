import type { Message } from "../../errors/message";
import { UpgradeError } from "../../errors/upgrade-error";
import { describePrevious } from "../../model/changes/part-traits";
import { recordedPatch } from "../../model/changes/parts";
import { withoutEvidence } from "../../model/regression";
import { groupBy, listed } from "../../model/text";
import { type ChangedNode, findMachine } from "../../model/unresolved";
import { patchRejection } from "../../state/held-kubernetes";
import { openRollbacks } from "../../state/rollbacks";
import { forgetChangedNodes, recordClearedChange, recordRollback } from "../begun-hop";
import { requireHealthChecks } from "../checks";
import { restoreCordon } from "../drain/cordon";
import { reattachPods } from "../drain/surge";
import { isConfirmed } from "../failure/judge";
import {
  concludedRegressions,
  concludeRegression,
  judgedNodes,
  recordedRegressions,
  reportRegression,
} from "../failure/regressions";
import { whyPatchStays } from "../kubernetes/patch-images";
import { saveEvidence } from "../node/evidence";
import { observePatchedNodes } from "../node/observe-patches";
import { runsChange } from "../observation/changed-nodes";
import { setTaints } from "../observation/move-pods";
import { toUpgradeError } from "../run-result";
import type { RunState } from "../run-state";
import { backUpEtcd } from "../steps/back-up";
import { clearBaselines } from "../workloads/stored-baselines";
import { recordBaseline, requireRecovery } from "../workloads/workload-baseline";
import { noteRefusal, problemOf, summarize } from "./outcomes";
import { type PatchedNode, revertPatch } from "./revert-patch";
import { retestSignals } from "./rollback-test";

/** A fault that many kubelets have shows in the logs of any of them. */
const maxSavedLogs = 3;

/**
 * Applies what the judge has decided in a Kubernetes hop. A revert costs no reboot, so if one node is reverted, all are.
 * Returns the error with which the run ends.
 */
export async function rollBackPatches(run: RunState, error: UpgradeError): Promise<UpgradeError> {
  const { progress, request } = run;
  await observePatchedNodes(run, error);
  const changed = progress.hop?.nodes.filter((each) => runsChange(run, each)) ?? [];
  const suspected = judgedNodes(run, "suspected");
  const suspects = changed.filter(({ node }) => suspected.includes(node));
  for (const { node } of suspects.slice(0, maxSavedLogs)) await saveEvidence(run, node);
  if (!request.rollbackOnFailure || judgedNodes(run, "reverted").length === 0) return error;

  const ordered = [...new Set([...suspects, ...changed.toReversed()])];
  const due = withLiveNodes(
    run,
    ordered.filter((each) => isReversible(run, each)),
  );
  if (!due.some(({ node }) => suspected.includes(node.name))) return error;
  if (progress.backup === undefined) await prepareEarlyRollback(run);
  run.record.note({ kind: "step-started", step: "roll-back" });
  for (const { node, part } of due) {
    const record = { code: error.code, bootId: node.bootId, version: part.to };
    recordRollback(run, node.name, { ...record, hasPassed: true, isRequested: false });
  }
  return revertAll(run, due, summarize(error));
}

function isReversible(run: RunState, changed: ChangedNode): boolean {
  const reason = run.stopping.reason()?.reason ?? whyPatchStays(run, changed);
  if (reason !== undefined) noteRefusal(run, changed.node, reason);
  return reason === undefined;
}

/** What a killed run has broken fails the first health check, which precedes the backup. */
async function prepareEarlyRollback(run: RunState): Promise<void> {
  await backUpEtcd.action(run, run.request.timeouts.backupMs);
  await recordBaseline(
    run,
    run.snapshot.nodes.map(({ name }) => name),
  );
}

/** Finishes the rollbacks that an earlier run has begun on these nodes. Returns the error that says how they ended. */
export function finishPatchRollbacks(
  run: RunState,
  nodes: readonly string[],
): Promise<UpgradeError> {
  const open = openRollbacks(run.progress.hop).filter(({ node }) => nodes.includes(node));
  for (const regression of recordedRegressions(run)) concludeRegression(run, regression);
  const codes = listed([...new Set(open.map(({ rollback }) => rollback.code))]);
  return revertAll(
    run,
    withLiveNodes(run, open.toReversed()),
    `An earlier run failed with ${codes}.`,
  );
}

function withLiveNodes(
  { snapshot, progress }: RunState,
  changed: readonly ChangedNode[],
): readonly PatchedNode[] {
  return changed.flatMap((each) => {
    const node = findMachine(each, snapshot.nodes);
    const part = progress.hop && recordedPatch(each, progress.hop.to);
    return node && part ? { node, part } : [];
  });
}

/** What the reverts have shown. */
interface Result {
  /** The regression that they have confirmed. */
  readonly confirmed?: UpgradeError | undefined;
  /** What fails with the previous version too. */
  readonly problem: UpgradeError | undefined;
}

async function revertAll(
  run: RunState,
  due: readonly PatchedNode[],
  cause: Message,
): Promise<UpgradeError> {
  const rejections = due.slice(0, 1).map(({ node, part }) => patchRejection(node.name, part));
  for (const rejection of rejections) run.record.note({ kind: "rejected", rejection });
  run.ports.reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: "Roll back" });
  let result: Result;
  try {
    result = await revertAndVerify(run, due);
  } catch (error) {
    const values = {
      nodes: namesOf(due).join(", "),
      failure: cause,
      reason: summarize(toUpgradeError(error)),
    };
    return new UpgradeError("ROLLBACK_UNFINISHED", { values, cause: error });
  }
  const { confirmed, problem } = result;
  const reverted = due.filter(({ node }) => run.progress.patched.get(node.name) === "revert");
  for (const name of namesOf(due)) recordRollback(run, name, undefined);
  forgetChangedNodes(run, namesOf(reverted));
  const values = {
    undone: describeUndone(reverted),
    failure: confirmed ? summarize(confirmed) : cause,
  };
  if (problem === undefined) {
    for (const each of recordedRegressions(run)) reportRegression(run, withoutEvidence(each));
    return new UpgradeError("ROLLED_BACK", { values });
  }
  // Only once per hop, or jobs could change and revert a kubelet every hour.
  const isReleased = !run.progress.hop?.wasCleared && !concludedRegressions(run).some(isConfirmed);
  for (const { node, image } of isReleased ? rejections : []) {
    run.record.note({ kind: "rejection-withdrawn", node, image });
    recordClearedChange(run, node);
  }
  const outcome = { reason: summarize(problem), ...(isReleased && { released: "yes" }) };
  return new UpgradeError("ROLLBACK_DID_NOT_HELP", {
    values: { ...values, ...outcome },
    cause: problem,
  });
}

async function revertAndVerify(run: RunState, due: readonly PatchedNode[]): Promise<Result> {
  for (const each of due) {
    const problem = await revertPatch(run, each);
    // An older kubelet may be unable to read the state that the new one has written, on the other nodes too.
    if (problem !== undefined) return { problem };
  }
  await setTaints(run, namesOf(due), "absent");
  await releaseCordons(run);
  const { confirmed, unconfirmed } = await retestSignals(run, namesOf(due));
  return { confirmed, problem: unconfirmed ?? (await problemOf(verifyWorkloads(run))) };
}

/** Also those of a killed run, since the plan is refused from now on. */
async function releaseCordons({ ports, progress, before }: RunState): Promise<void> {
  const left = before.nodes
    .filter((node) => node.cordonState !== undefined)
    .map(({ name }) => name);
  for (const node of new Set([...progress.nodes.outOfService, ...left])) {
    await reattachPods(ports, node);
    await restoreCordon(ports, node);
    progress.nodes.returnToService(node);
  }
}

async function verifyWorkloads(run: RunState): Promise<void> {
  const nodes = [...run.progress.workloadBaselines.keys()];
  await requireRecovery(run, nodes);
  await requireHealthChecks(run, "after the rollback");
  await clearBaselines(run, nodes);
}

function namesOf(patched: readonly PatchedNode[]): readonly string[] {
  return patched.map(({ node }) => node.name);
}

/** Such as `w-1, w-2 to kubelet 1.34.1`. */
function describeUndone(reverted: readonly PatchedNode[]): string {
  const groups = [...groupBy(reverted, ({ part }) => describePrevious([part]))];
  return groups.map(([target, nodes]) => `${listed(namesOf(nodes))} to ${target}`).join(", and ");
}
