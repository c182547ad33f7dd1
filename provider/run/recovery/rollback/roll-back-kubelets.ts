// The first remedy in a Talos hop that also changes kubelets. Their revert takes seconds, and distinguishes the two changes.
import type { Message } from "../../../errors/message";
import type { UpgradeError } from "../../../errors/upgrade-error";
import {
  type Change,
  kubeletsOfTalosHop,
  type PatchChange,
} from "../../../model/changes/hop-changes";
import { type Evidence, updateEvidence, withoutEvidence } from "../../../model/regression";
import { listed } from "../../../model/text";
import { patchRejection } from "../../../state/held-kubernetes";
import { setTaints, moveFailingPods } from "../../cluster/drain/move-pods";
import { nodesWithChange } from "../../job/hop/changed-nodes";
import { isConfirmed, type ObservedRegression, originOf } from "../../job/owners/judge";
import { concludeRegression, reportRegression } from "../../job/regressions";
import { requireAllowed } from "../../job/progress";
import { replan } from "../../job/replan";
import type { RunState } from "../../job/run-state";
import { throwIfStopped } from "../../job/stopping";
import { whyPatchStays } from "../../upgrade/kubernetes/patch-images";
import { containOrWarn, settleService } from "../../upgrade/node/containment";
import { evacuateIsolatedNodes } from "../../upgrade/node/evacuate";
import { saveEvidence } from "../../upgrade/node/evidence";
import { clearAfterUpgrade } from "../../upgrade/node/fallback";
import { endRollback, type UndoneChange, unfinishedError } from "./end-rollback";
import { reversible } from "./kubernetes-suspects";
import {
  describeReverted,
  namesOf,
  type PatchedNode,
  patchRollbackRecord,
  revertPatch,
} from "./revert-patch";
import { withdrawRejections } from "./roll-back-kubernetes";
import { listSuspects, type Suspect } from "./suspects";
import { type KubeletTestResult, testKubelets, findSuspectPods } from "./test-kubelets";
import { render } from "../../../errors/render";
import type { PodFacts } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import { summarize } from "./outcomes";
import { awaitSteadyReplacements, findCrashedPods } from "./rollback-test";

export interface KubeletFailure {
  /** The code of the error that has caused the rollback. */
  readonly code: string;
  readonly failure: Message;
  /** Those for which a rollback is due. Without any, the kubelets are only noted as suspects. */
  readonly regressions: readonly ObservedRegression[];
  /** Those of the failing nodes. */
  readonly kubelets: readonly PatchChange[];
}

/**
 * Reverts the kubelets of the failing nodes, and if that helps, all others. Returns the error with which the run ends, or
 * undefined if Talos is next. Kubernetes is then not held.
 */
export async function rollBackKubelets(
  run: RunState,
  failed: KubeletFailure,
): Promise<UpgradeError | undefined> {
  const names = failed.kubelets.map(({ node }) => node);
  for (const name of names) run.changes.amend(name, { hasFailed: true }, "kubelet");
  run.regressions.kubelets = "suspected";
  const patches = revertiblePatches(run, failed.kubelets);
  const isDue = run.request.rollbackOnFailure && failed.regressions.length > 0;
  if (!isDue || run.progress.backup === undefined || patches.length < names.length)
    return undefined;
  run.ports.reporter.emit({ kind: "phase-started", of: "cluster", name: "", does: "Roll back" });
  const suspects = listSuspects(run);
  try {
    await protectWorkloads(run, suspects, names);
    const test = { nodes: names, regressions: failed.regressions };
    const pods = await findSuspectPods(run, test);
    const problem = await revertAll(run, patches, failed.code);
    const turns = suspects.map(({ turn }) => turn).filter(({ node }) => names.includes(node.name));
    const result: KubeletTestResult =
      problem === undefined
        ? await testKubelets(run, { ...test, turns, pods })
        : { outcome: "keeps-failing", problem };
    if (result.outcome === "works")
      return await revertOthers(run, failed, { ...result, patches }, pods);
    return await clearKubelets(run, failed, { ...result, patches });
  } catch (error) {
    for (const { turn } of suspects) await settleService(turn, turn.cordon !== undefined);
    return unfinishedError(names, failed.failure, error);
  }
}

/**
 * Begins a requested way back from a failure that the kubelets may have caused too. It holds nothing, and the next job
 * repeats it after a kill.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, CLUSTER_NOT_OBSERVABLE, RUN_STOPPED, LEASE_LOST.
 */
export async function revertKubeletsFirst(
  run: RunState,
  kubelets: readonly PatchChange[],
): Promise<void> {
  requireAllowed(run.planned);
  throwIfStopped(run, "before the kubelets were rolled back");
  for (const patch of revertiblePatches(run, kubelets)) {
    const problem = await revertPatch(run, patch);
    if (problem === undefined) continue;
    // If no kubelet can start on this Talos, each further revert would take down a node that still works.
    run.ports.reporter.warn(`The other kubelets are not reverted. ${render(summarize(problem))}`);
    break;
  }
  run.changes.forget(
    kubelets.map(({ node }) => node),
    "kubelet",
  );
  run.hopRecord.amendKubernetes({ isVerified: undefined });
  await replan(run);
}

function revertiblePatches(
  run: RunState,
  kubelets: readonly PatchChange[],
): readonly PatchedNode[] {
  const mayRevert = (changed: Pick<Change, "node" | "from">): boolean =>
    run.stopping.reason() === undefined && whyPatchStays(run, changed) === undefined;
  const { hopRecord, snapshot, changes } = run;
  return reversible(
    { hop: hopRecord.current, snapshot, patched: changes.patched, mayRevert },
    kubelets,
  );
}

/** The test takes minutes, in which no traffic may go to a broken node. */
async function protectWorkloads(
  run: RunState,
  suspects: readonly Suspect[],
  failing: readonly string[],
): Promise<void> {
  for (const node of failing) await saveEvidence(run, node);
  for (const { turn, isBroken } of suspects) {
    if (isBroken) await containOrWarn(turn);
    if (turn.node.role === "worker") run.progress.nodes.excuse(turn.node.name);
  }
  await evacuateIsolatedNodes(run);
}

/** Returns the error if a node does not run its previous kubelet either. After a kill, the next run tests again. */
async function revertAll(
  run: RunState,
  patches: readonly PatchedNode[],
  code: string,
): Promise<UpgradeError | undefined> {
  run.record.note({ kind: "step-started", step: "roll-back" });
  for (const { node, part } of patches)
    run.changes.amend(node.name, { rollback: patchRollbackRecord(code, part.to) }, "kubelet");
  let problem: UpgradeError | undefined;
  for (const each of patches) problem = (await revertPatch(run, each)) ?? problem;
  return problem;
}

/** The result of the test, and the kubelets that were reverted for it. */
type Tested<Outcome> = Extract<KubeletTestResult, { outcome: Outcome }> & {
  readonly patches: readonly PatchedNode[];
};

/** Ends the run only if no failing node has the new Talos, whose rollback would then test nothing. */
async function clearKubelets(
  run: RunState,
  { failure, regressions }: KubeletFailure,
  { outcome, problem, patches }: Tested<"keeps-failing" | "untested">,
): Promise<UpgradeError | undefined> {
  run.changes.forget(namesOf(patches), "kubelet");
  withdrawRejections(run);
  if (outcome === "keeps-failing") run.regressions.kubelets = undefined;
  const upgraded = nodesWithChange(run);
  const remaining = regressions.map((each) => ({
    ...each,
    nodes: each.nodes.filter((node) => upgraded.has(node)),
  }));
  if (remaining.some(({ nodes }) => nodes.length > 0)) {
    for (const each of remaining) concludeRegression(run, each);
    const verdict = outcome === "untested" ? "could not be tested" : "has not helped";
    run.ports.reporter.warn(`The previous kubelet ${verdict}: ${render(summarize(problem))}`);
    return undefined;
  }
  await releaseSuspects(run, patches);
  run.regressions.kubelets = "reverted";
  const tested = conclude(run, regressions, () => outcome);
  if (outcome === "untested") holdKubelet(run, patches);
  const change = {
    ...secondTryOfKubelets(run),
    regressions: tested,
    remaining: [],
    undone: describeReverted(patches),
  };
  return endRollback(run, { failure, changes: [change], problem });
}

async function revertOthers(
  run: RunState,
  { code, failure, regressions }: KubeletFailure,
  { patches, hasRestartedPods }: Tested<"works">,
  tried: readonly PodFacts[],
): Promise<UpgradeError> {
  const secondTry = secondTryOfKubelets(run);
  holdKubelet(run, patches);
  const isTested = ({ node }: PatchChange): boolean =>
    patches.some((each) => each.node.name === node);
  const left = kubeletsOfTalosHop(run.hopRecord.current).filter((each) => !isTested(each));
  const others = revertiblePatches(run, left.toReversed());
  const problem =
    (await revertAll(run, others, code)) ?? (await restartCrashedPods(run, others, tried));
  await releaseSuspects(run, patches);

  run.changes.forget(namesOf([...patches, ...others]), "kubelet");
  // Another try changes the kubelets in a hop of their own, after Talos.
  run.hopRecord.amendKubernetes({ isVerified: undefined });
  run.regressions.kubelets = "reverted";
  const recovered = conclude(run, regressions, (each) =>
    secondTry.wasRetried || isBeyondRestart(each, { hasRestartedPods }) ? "works" : "recovers-late",
  );
  for (const each of regressions) reportRegression(run, withoutEvidence(each));
  const kept = kubeletsOfTalosHop(run.hopRecord.current).map(({ node }) => node);
  const remaining = kept.length === 0 ? [] : [`the kubelet on ${listed(kept)}`];
  const undone = describeReverted([...patches, ...others]);
  const change = { ...secondTry, regressions: recovered, remaining, undone };
  return endRollback(run, { failure, changes: [change], problem });
}

/** Covers the reverted nodes, and the `tried` workloads on any node. Returns the error if a pod keeps crashing. */
async function restartCrashedPods(
  run: RunState,
  reverted: readonly PatchedNode[],
  tried: readonly PodFacts[],
): Promise<UpgradeError | undefined> {
  const templates = new Set(tried.map(templateKey));
  const crashed = (await findCrashedPods(run)).filter(
    (pod) => namesOf(reverted).includes(pod.node) || templates.has(templateKey(pod)),
  );
  await moveFailingPods(run, crashed);
  return awaitSteadyReplacements(run, crashed);
}

function holdKubelet(run: RunState, [first]: readonly PatchedNode[]): void {
  if (first === undefined) return;
  run.record.note({ kind: "rejected", rejection: patchRejection(first.node.name, first.part) });
}

function secondTryOfKubelets(
  run: RunState,
): Pick<UndoneChange, "hop" | "wasRetried" | "withdrawHold"> {
  const change = run.hopRecord.current?.kubernetes;
  return {
    hop: change && { kind: "kubernetes", to: change.to },
    wasRetried: change?.wasRetried === true,
    withdrawHold: (verdict) => {
      withdrawRejections(run);
      if (verdict === "retried") run.hopRecord.amendKubernetes({ wasRetried: true });
      return Promise.resolve();
    },
  };
}

/**
 * Whether the restart of a kubelet or of its pods cannot explain that the regression has ended. A confirmed one has
 * failed where another start works, which shows nothing if it was a single pod: the test has started another.
 */
export function isBeyondRestart(
  regression: ObservedRegression,
  { hasRestartedPods }: { readonly hasRestartedPods: boolean },
): boolean {
  if (regression.mayBeTransient === true || regression.isOfOnePod === true) return false;
  return isConfirmed(regression) || (originOf(regression) === "system" && !hasRestartedPods);
}

function conclude(
  run: RunState,
  regressions: readonly ObservedRegression[],
  resultOf: (regression: ObservedRegression) => Evidence["withoutChange"],
): readonly ObservedRegression[] {
  const tested = regressions.map((each) => updateEvidence(each, { withoutChange: resultOf(each) }));
  for (const each of tested) concludeRegression(run, each);
  return tested;
}

/** Talos has shown no fault on them. One that is still cordoned was in its turn, and the next run verifies it. */
async function releaseSuspects(run: RunState, tested: readonly PatchedNode[]): Promise<void> {
  const names = [...run.regressions.judgedNodes("avoided"), ...namesOf(tested)];
  await setTaints(run, [...new Set(names)], "absent");
  for (const { turn } of listSuspects(run)) {
    if (turn.cordon === undefined) await clearAfterUpgrade(run, turn.node.name);
    await settleService(turn, false);
  }
}
