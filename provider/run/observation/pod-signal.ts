import {
  type Evidence,
  type Regression,
  updateEvidence,
  withoutEvidence,
} from "../../model/regression";
import { hasFinished, isActive, lastRunMsOf, type PodFacts } from "../../workloads/pod";
import {
  isNodeBound,
  isSystemTemplate,
  templateKey,
  workloadName,
  workloadOf,
} from "../../workloads/workload";
import { continuedHop } from "../begun-hop";
import { isCleared, isConfirmed, judge } from "../failure/judge";
import {
  findPodRegression,
  isTestable,
  openMsOf,
  recoveryAfterRevert,
  reportRegression,
} from "../failure/regressions";
import { listPodsWithRetry } from "../retried-reads";
import { isRolledBack, perRun, type RunState } from "../run-state";
import { recordFailingReplacement } from "../workloads/crashing-pods";
import { recordFailureWithoutChange } from "../workloads/earlier-problems";
import { awaitingRepair, isClusterObserved, nodesWithChange } from "./changed-nodes";
import {
  canMove,
  compareSiblings,
  type CounterTest,
  type TestResult,
  tryOnUnchangedNode,
  watchInPlace,
  worksAgain,
} from "./counter-test";
import { awaitLastingFaults, type LastingFaults } from "./lasting-faults";
import { moveFailingPods, readPlacement, setTaints, steerPodsAway } from "./move-pods";
import {
  failsAtEveryStart,
  hasCrashed,
  hasRevertibleKubelet,
  isExempt,
  isOnItsWay,
  isTestedByRevert,
  type PodFault,
  type TemplateFaults,
} from "./pod-faults";
import { historyOf, workingMs } from "./pod-history";
import {
  byTemplate,
  isUsualStart,
  type PodFinding,
  podRegressions,
  toRegression,
  toReports,
} from "./pod-regressions";
import { minSteadyMs } from "./pod-symptoms";
import type { Selection, Signal, SignalReport } from "./signal";
import { recordUnhealthy, isUsersRollout } from "./working-templates";
import {
  begunRollouts,
  clusterWideChange,
  describeRollout,
  isSameWorkload,
} from "../../model/changes/kubernetes-change";

/** Pods that worked before the change must work on the changed nodes. */
export const podSignal: Signal = { observe, retest };

/** The templates whose pod has once been moved away without a verdict. */
const rescued = perRun(() => new Set<string>());

/** The templates that have also failed under an old kubelet. */
const ofCluster = perRun(() => new Set<string>());

/** The templates that failed together with one that also failed without the change. They may recover at any moment. */
const inSharedOutage = perRun(() => new Set<string>());

const untested: Evidence = { withChange: "keeps-failing", withoutChange: "untested" };
const earlierResult = "an earlier run saw the same template work on an unchanged node";

async function observe(run: RunState, selection: Selection): Promise<readonly SignalReport[]> {
  const notBefore = new Map<string, number>();
  const known = await findKnownFaults(run);
  if (known.length > 0) return toReports(run, await withOtherWorkloads(run, selection, known));
  for (;;) {
    const found = await awaitLastingFaults(run, { ...selection, notBefore, isUrgent: () => false });
    const [fault] = found.lasting;
    if (fault === undefined) return [];
    const finding = await examine(run, { ...found, fault, notBefore });
    if (finding !== undefined)
      return toReports(run, await withOtherWorkloads(run, selection, [finding]));
  }
}

interface Examination extends LastingFaults {
  readonly fault: PodFault;
  readonly notBefore: Map<string, number>;
}

/** Runs the counter-test of one template. Undefined if the observation goes on. */
async function examine(run: RunState, found: Examination): Promise<PodFinding | undefined> {
  const { fault, notBefore, hosts } = found;
  const { pod } = fault;
  const template = templateKey(pod);
  const siblings = byTemplate(found.faults).get(template) ?? [];
  const faults: TemplateFaults = [fault, ...siblings.filter((each) => each !== fault)];
  const suspected = toRegression(run, faults, untested);
  const steadyMs = suspected.steadyMs ?? minSteadyMs;
  const test = { ...(await readPlacement(run, pod, hosts)), fault, steadyMs };
  const { exposed } = test;
  const known = findPodRegression(run, pod);
  if (known !== undefined && isConfirmed(known)) {
    await rescue(run, [faults], hosts);
    return { regression: known, pod, exposed, detail: earlierResult };
  }

  const otherFaults = faults.filter(
    (each) => !hosts.has(each.pod.node) && each.symptom !== "unsteady",
  );
  // A component that crashes is a likelier cause than its kubelet.
  const isComponent = pod.isMirror && hasCrashed(fault) && isClusterObserved(run);
  if (isComponent || otherFaults.length > 0 || ofCluster(run).has(template))
    return blameCluster(run, found, suspected);

  const worksElsewhere = countWorkingNodes(run, test, suspected) >= suspected.nodes.length;
  const isMoved = canMove(run, test) && !notBefore.has(template) && !isTestedByRevert(run, fault);
  if (isMoved) {
    // After a kill, the next run must know how long to watch this template.
    reportRegression(run, suspected);
  }
  const { outcome, detail } = isMoved
    ? await tryOnUnchangedNode(run, test)
    : compareSiblings(run, test);
  // A restart also cures one pod that hangs for a reason of its own.
  const isFirstRescue = isMoved && !rescued(run).has(template);
  const isSingle = isFirstRescue && fault.symptom === "no-longer-ready" && faults.length === 1;
  // But no drain may follow that would try it under a new kubelet again.
  const withChange =
    isSingle && run.progress.recordedHop?.kind !== "kubernetes" ? "fails" : "keeps-failing";
  const hasRecovered = outcome === "works" || outcome === "recovers-late";
  // A second recovery is no coincidence.
  const withoutChange = hasRecovered && !isFirstRescue ? "works" : outcome;
  const evidence: Evidence = { withChange, withoutChange, worksElsewhere };
  const mayBeTransient =
    (faults.length === 1 && !failsAtEveryStart(fault)) || inSharedOutage(run).has(template);
  const regression = { ...suspected, evidence, mayBeTransient };
  if (isCleared(regression)) return clearNodes(run, found, { regression, pod, exposed, detail });
  const hasStayed = !isMoved || outcome === "needs-rollback";
  const isQuick = !worksElsewhere && isQuicklyReverted(run, fault);
  if (hasStayed && !isQuick && !notBefore.has(template)) {
    // A pod that cannot move gets all of `recoverySeconds`, because only a stop or a rollback can follow.
    notBefore.set(template, historyOf(run, pod).since + run.request.timeouts.recoveryMs);
    return undefined;
  }
  reportRegression(run, regression);
  if (isMoved && outcome === "works") await moveFailingPods(run, podsOf(faults));
  if (isFirstRescue && hasRecovered && !isConfirmed(regression)) {
    // Nothing is down any more. The pod's next start on a changed node shows whether the failure repeats.
    rescued(run).add(template);
    reportRegression(run, withoutEvidence(regression));
    await setTaints(run, exposed, "absent");
    return undefined;
  }
  const reason = worksElsewhere ? "the same template works on other changed nodes" : detail;
  return { regression, pod, exposed, detail: reason };
}

/** A lost readiness, or a container that cannot run at all, is evidence enough for a revert that takes seconds. */
function isQuicklyReverted(run: RunState, { pod, symptom }: PodFault): boolean {
  if (isTestedByRevert(run, { pod, symptom })) return true;
  if (symptom !== "crashing" || !hasRevertibleKubelet(run, pod)) return false;
  return isNodeBound(workloadOf(pod)) || lastRunMsOf(pod) < minSteadyMs;
}

/** The pod also fails on an unchanged node. That clears the changed nodes, but not the Kubernetes that all nodes share. */
function clearNodes(
  run: RunState,
  found: Examination,
  finding: PodFinding,
): PodFinding | undefined {
  const { regression, pod } = finding;
  for (const fault of found.faults) inSharedOutage(run).add(templateKey(fault.pod));
  const { recordedHop: hop } = run.progress;
  const isShared =
    (clusterWideChange(hop) ?? (hop?.kubernetes ? undefined : hop?.afterKubernetes)) !== undefined;
  if (!isShared || isUsersRollout(run, pod)) {
    reportInnocence(run, finding);
    return undefined;
  }
  const testsAddOns =
    hop?.kind === "kubernetes" &&
    begunRollouts(hop.kubernetes).length > 0 &&
    run.request.rollbackOnFailure &&
    isTestable(run, regression) &&
    !isSurging(found);
  // Otherwise every job would restart it, and stop at the same point.
  if (!testsAddOns) recordFailureWithoutChange(run, pod);
  return blameCluster(run, found, regression);
}

/** A load peak or the outage of a database usually ends sooner. */
const crashLoopPatienceMs = 300_000;

/** Undefined while the workload still has time to recover by itself. */
function blameCluster(
  run: RunState,
  found: Examination,
  suspected: Regression,
): PodFinding | undefined {
  const { fault, notBefore } = found;
  const { recoveryMs } = run.request.timeouts;
  const finding = clusterFinding(run, found, suspected);
  const isOwn = isSystemTemplate(suspected.subject);
  const patienceMs = hasCrashed(fault) ? Math.min(crashLoopPatienceMs, recoveryMs) : recoveryMs;
  const leftMs = patienceMs - openMsOf(run, suspected);
  const hasWaited = ofCluster(run).has(suspected.subject) && notBefore.has(suspected.subject);
  if ((isOwn && hasCrashed(fault)) || leftMs <= 0 || hasWaited) return finding;
  ofCluster(run).add(suspected.subject);
  reportRegression(run, finding.regression);
  notBefore.set(suspected.subject, run.ports.clock.now() + leftMs);
  return undefined;
}

/** A surge's failing pod is removed when the run stops, so a rollback would have nothing to test. */
function isSurging({ fault: { pod }, pods }: Examination): boolean {
  return pods.some((each) => each.isDetached && templateKey(each) === templateKey(pod));
}

function clusterFinding(run: RunState, found: Examination, suspected: Regression): PodFinding {
  const { pod } = found.fault;
  const { kubernetes, afterKubernetes = "" } = run.progress.recordedHop ?? {};
  const evidence: Evidence = isSurging(found)
    ? untested
    : { ...untested, withoutChange: "needs-rollback" };
  const rollout = begunRollouts(kubernetes).find((each) => isSameWorkload(each, workloadOf(pod)));
  const detail =
    rollout === undefined
      ? `all nodes use Kubernetes ${kubernetes?.to ?? afterKubernetes}`
      : `the manifests have changed ${describeRollout(rollout)} on all nodes`;
  return {
    regression: { ...suspected, nodes: [], impact: "cluster", evidence },
    pod,
    exposed: [],
    detail,
  };
}

function reportInnocence(run: RunState, { regression, pod, detail }: PodFinding): void {
  reportRegression(run, regression);
  recordUnhealthy(run, templateKey(pod));
  recordFailingReplacement(run, pod);
  run.ports.reporter.warn(`${workloadName(pod)}: ${detail}, so the change is not the cause`);
}

function countWorkingNodes(run: RunState, test: CounterTest, { nodes }: Regression): number {
  const working = test.siblings
    .filter(({ node }) => test.exposed.includes(node) && !nodes.includes(node))
    .filter((pod) => isActive(pod) && workingMs(run, pod) >= test.steadyMs);
  return new Set(working.map(({ node }) => node)).size;
}

function podsOf(faults: readonly PodFault[]): readonly PodFacts[] {
  return faults.map(({ pod }) => pod);
}

/** The run will fail, so every other workload that fails is moved away and named, without a test of its own. */
async function withOtherWorkloads(
  run: RunState,
  { stage }: Selection,
  first: readonly PodFinding[],
): Promise<readonly PodFinding[]> {
  const findings = [...first];
  const includes = (pod: PodFacts): boolean =>
    findings.every(({ regression }) => regression.subject !== templateKey(pod));
  // A pod that is only slow keeps its deadline, unless it would hold up a rollback.
  const isUrgent = (fault: PodFault): boolean =>
    run.request.rollbackOnFailure || !isOnItsWay(fault);
  for (;;) {
    const wait = { stage, includes, isUrgent, notBefore: new Map<string, number>() };
    const { lasting, hosts } = await awaitLastingFaults(run, wait);
    const groups = [...byTemplate(lasting.filter((fault) => !isUsualStart(run, fault))).values()];
    if (groups.length === 0) return findings;
    for (const faults of groups) {
      const regression = toRegression(run, faults, untested);
      findings.push({ regression, pod: faults[0].pod, exposed: [], detail: "it was not tested" });
    }
    // The revert of a kubelet is faster than an eviction.
    const isReverted = first.some(({ regression }) => judge(regression).reverted.length > 0);
    const movable = groups.filter((faults) => faults.every(({ pod }) => hosts.has(pod.node)));
    await rescue(
      run,
      movable.filter(([fault]) => !isReverted || !isTestedByRevert(run, fault)),
      hosts,
    );
  }
}

async function rescue(
  run: RunState,
  groups: readonly TemplateFaults[],
  hosts: ReadonlySet<string>,
): Promise<void> {
  const pods: PodFacts[] = [];
  const avoided = new Set<string>();
  for (const faults of groups) {
    const { targets, exposed } = await readPlacement(run, faults[0].pod, hosts);
    if (targets.length === 0) continue;
    pods.push(...podsOf(faults));
    for (const node of exposed) avoided.add(node);
  }
  if (pods.length === 0) return;
  await steerPodsAway(run, [...avoided]);
  await moveFailingPods(run, pods);
}

/**
 * The confirmed regressions whose pods have left the changed nodes, to which the next drain would move them again. Also
 * reports the templates that the user has replaced, removed or exempted.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function findKnownFaults(run: RunState): Promise<readonly PodFinding[]> {
  if (podRegressions(run).length === 0) return [];
  const all = await listPodsWithRetry(run);
  const hosts = nodesWithChange(run);
  const isPending = continuedHop(run) !== undefined && awaitingRepair(run).size === 0;
  const findings: PodFinding[] = [];
  for (const regression of podRegressions(run)) {
    const pods = all.filter((pod) => templateKey(pod) === regression.subject);
    const pod = pods.find((each) => !hasFinished(each) && !isExempt(run, each));
    if (pod === undefined) {
      reportRegression(run, updateEvidence(regression, { isWaived: true }));
      continue;
    }
    // A pod that has stayed shows by itself whether the cause is gone.
    const hasStayed = pods.some((each) => isActive(each) && hosts.has(each.node));
    if (!isPending || hasStayed || !isConfirmed(regression)) continue;
    const { exposed } = await readPlacement(run, pod, hosts);
    findings.push({ regression, pod, exposed, detail: earlierResult });
  }
  return findings;
}

export async function listTemplate(run: RunState, template: string): Promise<readonly PodFacts[]> {
  const pods = await listPodsWithRetry(run);
  return pods.filter((pod) => isActive(pod) && templateKey(pod) === template);
}

async function retest(run: RunState, regression: Regression): Promise<SignalReport | undefined> {
  if (regression.signal !== "pods") return undefined;
  const { subject, steadyMs = minSteadyMs } = regression;
  const hosts = nodesWithChange(run);
  const pods = await listTemplate(run, subject);
  // A rollback of Kubernetes concerns all nodes.
  const isEverywhere =
    run.progress.recordedHop?.kind === "kubernetes" || regression.nodes.length === 0;
  const [witness] = pods
    .filter(({ node }) => isEverywhere || isRolledBack(run, node))
    .toSorted((left, right) => workingMs(run, left) - workingMs(run, right));
  const suspect = isEverywhere ? undefined : pods.find(({ node }) => hosts.has(node));
  const pod = suspect ?? witness;
  if (pod === undefined) return undefined;
  const placement = await readPlacement(run, pod, hosts);
  const report = (seen: Partial<Evidence>, detail: string): SignalReport | undefined => {
    const tested = updateEvidence(regression, seen);
    return toReports(run, [{ regression: tested, pod, exposed: placement.exposed, detail }])[0];
  };
  const test: CounterTest = { ...placement, fault: { pod, symptom: "crashing" }, steadyMs };
  let result: TestResult = { outcome: "untested", detail: "no such pod runs without the change" };
  if (witness !== undefined) result = await watchInPlace(run, witness, steadyMs);
  if (result.outcome === "keeps-failing")
    return report({ withoutChange: "keeps-failing" }, result.detail);
  // The cause may have ended during the rollback.
  if (suspect !== undefined && (await worksAgain(run, suspect, steadyMs)))
    return report({ withChange: "works" }, `pod ${pod.name} now works with the change`);
  if (witness === undefined && canMove(run, test)) result = await tryOnUnchangedNode(run, test);
  if (result.outcome === "untested" && (await listTemplate(run, subject)).length === 0)
    result = { outcome: "recovers-late", detail: "its pod template was replaced during the test" };
  const followsRevert = result.outcome === "works" && suspect === undefined;
  const withoutChange = followsRevert ? recoveryAfterRevert(run, regression) : result.outcome;
  return report({ withoutChange }, result.detail);
}
