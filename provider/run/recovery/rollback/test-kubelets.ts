// Finds out whether a failure ends once the failing nodes have their previous kubelet, while they keep their new Talos.
import type { UpgradeError } from "../../../errors/upgrade-error";
import { groupBy } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { isStalled, isCrashLooping } from "../../../workloads/failing-pods";
import { isActive, needsEviction, type PodFacts, restartCount } from "../../../workloads/pod";
import { minSteadyMs, steadyMsFor } from "../../../workloads/pod-symptoms";
import { templateKey, workloadName } from "../../../workloads/workload";
import {
  type TestResult,
  tryOnRestoredNode,
  worksAgain,
} from "../../analysis/signals/counter-test";
import { requireNoLoss } from "../../analysis/signals/detect-regressions";
import { listTemplate } from "../../analysis/signals/pod-signal";
import { checksFailedError, requireHealthChecks } from "../../cluster/checks/checks";
import { requireSteadyComponents } from "../../cluster/control-plane/failed-components";
import { restoreCordon } from "../../cluster/cordon/cordon";
import { moveFailingPods, readPlacement, setTaints } from "../../cluster/drain/move-pods";
import { findSurgingWorkloads } from "../../cluster/drain/plan-live-surge";
import { excuseOf } from "../../cluster/workloads/excuses";
import { awaitOwnPods } from "../../cluster/workloads/own-pods";
import { requireRecovery } from "../../cluster/workloads/workload-baseline";
import { nodesWithChange } from "../../job/hop/changed-nodes";
import type { ObservedRegression } from "../../job/owners/judge";
import { type RunState, withShortWaits } from "../../job/run-state";
import { requirePodNetwork } from "../../upgrade/manifests/data-path";
import type { NodeTurn } from "../../upgrade/node/node-turn";
import { returnToService, verify } from "../../upgrade/node/return-to-service";
import { problemOf } from "./outcomes";
import { requireEnded } from "./rollback-test";
import { outcomeOf } from "../../upgrade/node/changed-turns";
import { verifyClusterAfterNode } from "../../upgrade/node/verify-node";
import { clusterNow } from "../../job/cluster-time";
import { listPodsWithRetry } from "../../job/connection/retried-reads";

/** If Talos is the cause, its rollback waits for this test, so nothing gets as long as after a change. */
const maxWaitMs = 120_000;

export interface KubeletTest {
  /** The nodes that have their previous kubelet again. */
  readonly nodes: readonly string[];
  /** The turns of those that have the new Talos. */
  readonly turns: readonly NodeTurn[];
  readonly regressions: readonly ObservedRegression[];
  /** From `findSuspectPods`. */
  readonly pods: readonly PodFacts[];
}

export type KubeletTestResult =
  /** With `hasRestartedPods`, pods that were failing on the nodes were replaced, which may have been the cure. */
  | { readonly outcome: "works"; readonly hasRestartedPods: boolean }
  | { readonly outcome: "keeps-failing" | "untested"; readonly problem: UpgradeError };

/** @throws UpgradeError RUN_STOPPED, CORDON_NOT_RESTORED. */
export async function testKubelets(run: RunState, test: KubeletTest): Promise<KubeletTestResult> {
  const trials: Trials = { hasRestartedPods: false, isInconclusive: false };
  const problem = await problemOf(requireWorking(withShortWaits(run, maxWaitMs), test, trials));
  if (problem === undefined) return { outcome: "works", hasRestartedPods: trials.hasRestartedPods };
  const isUntested = trials.isInconclusive || problem.code === "CLUSTER_CALL_FAILED";
  return { outcome: isUntested ? "untested" : "keeps-failing", problem };
}

/** What the trials of pods have done and seen. */
interface Trials {
  hasRestartedPods: boolean;
  isInconclusive: boolean;
}

/** A node returns to service only once its own pods and its pod network work. */
async function requireWorking(run: RunState, test: KubeletTest, trials: Trials): Promise<void> {
  const { nodes, turns, regressions, pods: suspects } = test;
  for (const pod of suspects.filter((each) => !needsEviction(each)))
    await requirePod(run, pod, test, trials);
  for (const node of nodes) {
    const turn = turns.find((each) => each.node.name === node);
    await (turn === undefined ? returnUnbooted(run, node, test) : verifyAndReturn(run, turn));
  }
  for (const pod of suspects.filter(needsEviction)) await requirePod(run, pod, test, trials);
  await requireRecovery(run, nodes);
  await requireEnded(run, regressions);
  // The restart of its kubelet makes a node Ready for a while, also if Talos is the cause.
  await requireSteadyComponents(run, nodes, ["kubelet", "node"]);
  // A pod that was restarted for this test may have failed again during that watch.
  await requireRecovery(run, nodes);
  if (regressions.some(({ signal }) => signal === "health-check"))
    await requireHealthChecks(run, "after the rollback of the kubelet");
}

/** A node is still cordoned if its kubelet has failed before its reboot. */
async function returnUnbooted(run: RunState, node: string, test: KubeletTest): Promise<void> {
  await awaitOwnPods(run, node);
  if (test.regressions.some(({ signal }) => signal === "data-path"))
    await requirePodNetwork(run, node);
  await restoreCordon(run.ports, node);
  run.progress.nodes.returnToService(node);
}

async function verifyAndReturn(run: RunState, turn: NodeTurn): Promise<void> {
  const node = turn.node.name;
  if (turn.cordon === undefined && outcomeOf(run, node) !== "awaits-rollback") {
    run.progress.nodes.returnToService(node);
    await verifyClusterAfterNode(run, turn.change);
    return requireNoLoss(run, node, turn.change.address);
  }
  const direction = { kind: "revert", node, hasPassed: false, isOffline: false } as const;
  const reverting = { ...turn, run: { ...run, direction } };
  try {
    const verification = await verify(reverting);
    if (verification.hasOwnPods) await requireNoLoss(run, node, turn.change.address);
    await returnToService(reverting, verification);
    if (!verification.hasOwnPods) await requireNoLoss(run, node, turn.change.address);
  } finally {
    // The rollback of Talos continues the same turn.
    Object.assign(turn, reverting, { run: turn.run });
    if (turn.cordon === undefined) run.progress.nodes.returnToService(node);
  }
}

/**
 * The pods that fail on the nodes, and one of each failing template that has left them. Call before the revert, during
 * which a kubelet reports all its pods as unready.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function findSuspectPods(
  run: RunState,
  { nodes, regressions }: Pick<KubeletTest, "nodes" | "regressions">,
): Promise<readonly PodFacts[]> {
  const subjects = regressions.flatMap(({ signal, subject }) => (signal === "pods" ? subject : []));
  const pods = (await listPodsWithRetry(run)).filter(isActive);
  const isFailing = (pod: PodFacts): boolean =>
    nodes.includes(pod.node) && keepsCrashing(run, pod) && excuseOf(run, pod) === undefined;
  const suspects = pods.filter((pod) => subjects.includes(templateKey(pod)) || isFailing(pod));
  return [...groupBy(suspects, templateKey).values()].flatMap((siblings) => {
    const own = siblings.filter(({ node }) => nodes.includes(node));
    return own.length > 0 ? own : siblings[0];
  });
}

/** The kubelet would keep such a pod in its backoff for up to five minutes. */
function keepsCrashing(run: RunState, pod: PodFacts): boolean {
  return isStalled(pod) || isCrashLooping(pod, clusterNow(run));
}

async function requirePod(
  run: RunState,
  pod: PodFacts,
  test: KubeletTest,
  trials: Trials,
): Promise<void> {
  const { outcome, detail } = await tryPod(run, pod, test, trials);
  if (outcome === "works") return;
  trials.isInconclusive = outcome !== "keeps-failing";
  const what = `${workloadName(pod)} to work under the previous kubelet`;
  throw checksFailedError({ what }, detail, "");
}

async function tryPod(
  run: RunState,
  pod: PodFacts,
  { nodes, regressions }: KubeletTest,
  trials: Trials,
): Promise<TestResult> {
  const known = regressions.find(({ subject }) => subject === templateKey(pod));
  const steadyMs = known?.steadyMs ?? (restartCount(pod) > 0 ? steadyMsFor(pod) : minSteadyMs);
  // A node that had only the new kubelet has no change left.
  const placement = await readPlacement(run, pod, nodesWithChange(run).union(new Set(nodes)));
  const isThere = nodes.includes(pod.node);
  const isReplaceable = placement.protection === undefined && pod.controller && !pod.isMirror;
  if (isThere && !(isReplaceable && keepsCrashing(run, pod))) {
    const outcome = (await worksAgain(run, pod, steadyMs)) ? "works" : "keeps-failing";
    return { outcome, detail: `pod ${pod.name} still fails on ${pod.node}` };
  }
  if (!isReplaceable || (!isThere && !placement.exposed.some((node) => nodes.includes(node))))
    return { outcome: "untested", detail: `pod ${pod.name} cannot be moved back` };

  trials.hasRestartedPods ||= isThere;
  const tainted = run.regressions.judgedNodes("avoided");
  const others = placement.exposed.filter((node) => ![...nodes, ...tainted].includes(node));
  const surging = isThere ? undefined : await unlessPortError(findSurgingWorkloads(run, [pod]));
  const trial = {
    ...placement,
    fault: { pod, symptom: "unsteady" },
    steadyMs,
    isSurged: surging?.has(workloadName(pod)) === true,
  } as const;
  await setTaints(run, others, "present");
  await setTaints(run, nodes, "absent");
  const result = await tryOnRestoredNode(run, trial, nodes);
  if (result.outcome !== "works" && placement.targets.length > 0) await rescue(run, pod, nodes);
  await setTaints(run, others, "absent");
  return result;
}

/** The pod must not stay down until Talos has gone back. */
async function rescue(run: RunState, pod: PodFacts, nodes: readonly string[]): Promise<void> {
  await setTaints(run, nodes, "present");
  const siblings = await listTemplate(run, templateKey(pod));
  await moveFailingPods(
    run,
    siblings.filter(({ node }) => nodes.includes(node)),
  );
}
