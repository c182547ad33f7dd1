import type { UpgradeError } from "../../../errors/upgrade-error";
import { patchChanges } from "../../../model/changes/hop-changes";
import {
  begunRollouts,
  describeRollout,
  isKubeProxy,
  isSameWorkload,
} from "../../../model/changes/kubernetes-change";
import { patchKinds, type Rejection } from "../../../model/fallback";
import { isSameRegression } from "../../../model/regression";
import { listed } from "../../../model/text";
import type { KubernetesChange, WorkloadRollout } from "../../../model/unresolved";
import { patchRejection, templateRejection } from "../../../state/held-kubernetes";
import { isSystemTemplate, templateKey } from "../../../workloads/workload";
import { checksFailedError } from "../../cluster/checks/checks";
import { requireSteadyComponents } from "../../cluster/control-plane/failed-components";
import { restoreCordon } from "../../cluster/cordon/cordon";
import { reattachPods } from "../../cluster/drain/surge";
import { concludeRegression, reportRegression } from "../../job/regressions";
import { recordSuspectRollouts } from "../../job/hop/begun-hop";
import type { RunState } from "../../job/run-state";
import { awaitPodNetwork } from "../../upgrade/manifests/data-path";
import { describeRestored } from "../../upgrade/manifests/restore-add-ons";
import { awaitRollouts, describeFailure } from "../../upgrade/manifests/verify-rollouts";
import { setTaints, moveFailingPods } from "../../cluster/drain/move-pods";
import type { ObservedRegression } from "../../job/owners/judge";
import { clearBaselines } from "../../cluster/workloads/stored-baselines";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import type { UndoneChange, Verdict } from "./end-rollback";
import type { Round } from "./kubernetes-suspects";
import { problemOf } from "./outcomes";
import { describeReverted, namesOf, patchRollbackRecord } from "./revert-patch";
import { revertRound } from "./revert-round";
import {
  awaitSteadyReplacements,
  concludeTests,
  findCrashedPods,
  requireRelief,
  retestHealthChecks,
  retestSignals,
  testedRegressions,
} from "./rollback-test";
import { callFailedError } from "../../../verify/wait-for";

export interface KubernetesRollback {
  readonly change: KubernetesChange;
  /** The rollouts that may be the cause. */
  readonly suspects: readonly WorkloadRollout[];
  readonly rounds: readonly Round[];
  /** The code of the error that has caused it. */
  readonly code: string;
  /** What it is meant to end. */
  readonly regressions: readonly ObservedRegression[];
  /** Throws if something else that must work afterwards does not. */
  readonly verify?: () => Promise<void>;
}

/** What the tests after a round have shown. */
interface RoundResult {
  /** The regression that they have confirmed. */
  readonly confirmed?: UpgradeError | undefined;
  /** What still fails. */
  readonly problem: UpgradeError | undefined;
}

export type KubernetesResult = UndoneChange & RoundResult;

/**
 * Undoes one round after another, until the regressions have ended.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function rollBackKubernetes(
  run: RunState,
  rollback: KubernetesRollback,
): Promise<KubernetesResult> {
  const { change, rounds } = rollback;
  const latest = (): readonly ObservedRegression[] =>
    run.regressions
      .concluded()
      .filter((each) => rollback.regressions.some((other) => isSameRegression(each, other)));
  const done: Round[] = [];
  let result: RoundResult = { problem: undefined };
  for (const round of rounds) {
    // An earlier round has cleared only its own part.
    for (const each of rollback.regressions) reopen(run, each);
    recordRound(run, rollback, round);
    const reverted = await revertRound(run, round);
    done.push(reverted.done);
    if (reverted.problem !== undefined) {
      result = { problem: reverted.problem };
      concludeTests(run, testedRegressions(run), "keeps-failing");
      break;
    }
    if (round.controlPlane.length > 0) requireEveryMember(run);
    result = await testRound(run, rollback, reverted.done);
    if (latest().every(({ evidence }) => evidence.withoutChange !== "keeps-failing")) break;
  }
  closeRecord(run, done);
  const regressions = latest();
  const remaining = describeRemaining(run);
  if (result.problem === undefined)
    await clearBaselines(run, [...run.progress.workloadBaselines.keys()]);
  // The next run must see them work, and not take them for broken before.
  else if (remaining.length > 0)
    for (const each of rollback.regressions) reopen(run, { ...each, nodes: [] });
  const withdrawHold = (verdict: Verdict): Promise<void> => {
    withdrawRejections(run);
    // A rollback that has not helped is no first recovery, so the next one cannot be the second.
    if (verdict !== "retried") return Promise.resolve();
    const rejection = done.map((round) => rejectionFor(run, rollback, round)).at(-1);
    if (rejection?.templates !== undefined)
      run.record.note({ kind: "rejected", rejection: { ...rejection, isRetried: true } });
    // The failure has ended without them, so another writer's revert of one must not hold the version.
    recordSuspectRollouts(run, []);
    run.hopRecord.amendKubernetes({ wasRetried: true });
    return Promise.resolve();
  };
  return {
    ...result,
    hop: { kind: "kubernetes", to: change.to },
    regressions,
    remaining,
    undone: done.flatMap(describeRound),
    wasRetried: change.wasRetried === true,
    withdrawHold,
  };
}

/** A member that is down keeps its components, so the rollback stays open for the next job. */
function requireEveryMember({ hopRecord, snapshot }: RunState): void {
  const patched = patchChanges(hopRecord.current, "control-plane").map(({ node }) => node);
  const down = snapshot.unreadable.find(({ name }) => patched.includes(name));
  if (down !== undefined) throw callFailedError(`${down.name} cannot be read: ${down.reason}`);
}

function reopen(run: RunState, regression: ObservedRegression): void {
  concludeRegression(run, regression);
  if (regression.signal === "pods") reportRegression(run, regression);
}

/** After a kill, the next run must finish the round, and must not install the version again. */
function recordRound(run: RunState, rollback: KubernetesRollback, round: Round): void {
  const { change, code } = rollback;
  const record = patchRollbackRecord(code, change.to);
  const isOfCluster = round.addOns.length + round.controlPlane.length > 0;
  run.record.note({ kind: "step-started", step: "roll-back" });
  if (run.hopRecord.current?.kind === "kubernetes")
    for (const node of namesOf(round.kubelets))
      run.changes.amend(node, { hasFailed: true, rollback: record });
  if (isOfCluster) run.changes.amendControlPlane(() => ({ rollback: record }));
  withdrawRejections(run);
  run.record.note({ kind: "rejected", rejection: rejectionFor(run, rollback, round) });
}

export function withdrawRejections(run: RunState): void {
  const change = run.hopRecord.current?.kubernetes;
  if (change === undefined) return;
  for (const kind of patchKinds) {
    const { node, image } = patchRejection("", { ...change, kind });
    run.record.note({ kind: "rejection-withdrawn", node, image });
  }
}

function rejectionFor(
  run: Pick<RunState, "request" | "snapshot">,
  { change, suspects: rollouts }: KubernetesRollback,
  round: Round,
): Rejection {
  const [first] = [...round.controlPlane, ...round.kubelets];
  const node = first?.node.name ?? run.snapshot.nodes[0]?.name ?? "";
  const suspects = rollouts.filter(
    (each) => !isKubeProxy(each) && round.addOns.some((addOn) => isSameWorkload(addOn, each)),
  );
  if (suspects.length === 0)
    return patchRejection(node, first?.part ?? { ...change, kind: "control-plane" });
  return {
    ...templateRejection(node, change, suspects),
    request: { talosVersion: run.request.talosVersion },
  };
}

async function testRound(
  run: RunState,
  { change, verify }: KubernetesRollback,
  round: Round,
): Promise<RoundResult> {
  // Their reverts have waited for them.
  const ofComponents = patchKinds.flatMap((signal) => testedRegressions(run, signal));
  concludeTests(run, ofComponents, "works");
  if (run.hopRecord.current?.kind === "kubernetes") await releaseNodes(run);
  const crashed = await findCrashedPods(run);
  // The rollouts may need these. Any other pod would start again on an add-on that has yet to be replaced.
  await moveFailingPods(
    run,
    crashed.filter((pod) => isSystemTemplate(templateKey(pod))),
  );
  const ofDataPath = await testDataPath(run, change);
  if (ofDataPath !== undefined) {
    concludeTests(run, testedRegressions(run), "keeps-failing");
    return { problem: ofDataPath };
  }
  for (const signal of ["data-path", "rollout"] as const)
    concludeTests(run, testedRegressions(run, signal), "works");

  await moveFailingPods(run, await findCrashedPods(run, crashed));
  const { confirmed, unconfirmed } = await retestSignals(run, testedRegressions(run));
  const unsteady = await findUnsteadyComponent(run, round);
  if (unsteady !== undefined) concludeTests(run, ofComponents, "keeps-failing");
  const unrecovered =
    unsteady ?? unconfirmed ?? (await problemOf(requireWorkloads(run, round).then(verify)));
  const problem = unrecovered ?? (await awaitSteadyReplacements(run, crashed));
  if (problem !== undefined) {
    concludeTests(run, testedRegressions(run), "keeps-failing");
    return { confirmed, problem };
  }
  for (const signal of ["workloads", "system"] as const)
    concludeTests(run, testedRegressions(run, signal), "works");
  return { confirmed, problem: await retestHealthChecks(run) };
}

/** @throws UpgradeError CLUSTER_CALL_FAILED: a node that cannot be watched neither clears nor confirms the version. */
async function findUnsteadyComponent(
  run: RunState,
  { kubelets, controlPlane }: Round,
): Promise<UpgradeError | undefined> {
  const nodes = namesOf([...kubelets, ...controlPlane]);
  const problem = await problemOf(requireSteadyComponents(run, nodes));
  if (problem?.code === "CLUSTER_CALL_FAILED") throw problem;
  return problem;
}

async function requireWorkloads(run: RunState, { kubelets }: Round): Promise<void> {
  await requireRecovery(run, [...run.progress.workloadBaselines.keys()]);
  await requireRelief(run, namesOf(kubelets));
}

async function testDataPath(
  run: RunState,
  change: KubernetesChange,
): Promise<UpgradeError | undefined> {
  const failure = await awaitRollouts(run, begunRollouts(change));
  const what = "the workloads of the manifests to work";
  if (failure !== undefined) return checksFailedError({ what }, describeFailure(failure), "");
  const [node] = testedRegressions(run, "data-path").flatMap(({ nodes }) => nodes);
  const ofNode = node === undefined ? undefined : await awaitPodNetwork(run, node);
  return ofNode ?? awaitPodNetwork(run);
}

/** Also those that a killed run has cordoned, since the plan is refused from now on. */
async function releaseNodes(run: RunState): Promise<void> {
  const { ports, changes, progress, before } = run;
  await setTaints(run, changes.nodes, "absent");
  const left = before.nodes
    .filter((node) => node.cordonState !== undefined)
    .map(({ name }) => name);
  for (const node of new Set([...progress.nodes.outOfService, ...left])) {
    await reattachPods(ports, node);
    await restoreCordon(ports, node);
    progress.nodes.returnToService(node);
  }
}

/** Ends the rollback in the record, which then has only what is left of the change. */
function closeRecord(run: RunState, done: readonly Round[]): void {
  const { changes, hopRecord } = run;
  for (const { node, kind, rollback } of changes.own)
    if (kind === "kubelet" && rollback)
      changes.amend(node, { hasFailed: true, rollback: undefined });
  changes.forget(namesOf(done.flatMap(({ kubelets }) => kubelets)), "kubelet");
  const reverted = done.flatMap(({ controlPlane }) => controlPlane);
  const restored = done.flatMap(({ addOns }) => addOns);
  // A reverted component that stayed in the record would look like an operator's revert.
  changes.amendControlPlane(({ node, patched }) => {
    const undone = reverted.find((each) => each.node.name === node)?.part.previousTags ?? {};
    const left = Object.entries(patched.previousTags).filter(([name]) => !(name in undone));
    const remainder = { ...patched, previousTags: Object.fromEntries(left) };
    return left.length === 0
      ? undefined
      : { patched: remainder, hasFailed: undefined, rollback: undefined };
  });
  const { rollouts = [] } = hopRecord.current?.kubernetes ?? {};
  hopRecord.amendKubernetes({
    isVerified: undefined,
    rollouts: rollouts.filter((each) => !restored.some((other) => isSameWorkload(each, other))),
  });
  // Another try must apply the manifests again.
  if (reverted.length + restored.length > 0) hopRecord.amend({ isControlPlaneVerified: undefined });
}

function describeRemaining({
  hopRecord: { current: hop },
}: Pick<RunState, "hopRecord">): readonly string[] {
  const { to = "" } = hop?.kubernetes ?? {};
  const controlPlane = patchChanges(hop, "control-plane");
  const kubelets = patchChanges(hop, "kubelet").map(({ node }) => node);
  return [
    ...(controlPlane.length > 0 ? [`the control plane of Kubernetes ${to}`] : []),
    ...(kubelets.length > 0 ? [`kubelet ${to} on ${listed(kubelets)}`] : []),
    ...begunRollouts(hop?.kubernetes).map(describeRollout),
  ];
}

function describeRound({ kubelets, addOns, controlPlane }: Round): readonly string[] {
  return [...addOns.map(describeRestored), ...describeReverted([...kubelets, ...controlPlane])];
}
