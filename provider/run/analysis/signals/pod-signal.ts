import {
  begunRollouts,
  clusterWideChange,
  describeRollout,
  isSameWorkload,
} from "../../../model/changes/kubernetes-change";
import {
  type Evidence,
  type Regression,
  updateEvidence,
  withoutEvidence,
} from "../../../model/regression";
import { hasFinished, isActive, lastRunMsOf, type PodFacts } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import {
  isNodeBound,
  isSystemTemplate,
  templateKey,
  workloadName,
  workloadOf,
} from "../../../workloads/workload";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { isTestable, recoveryAfterRevert, reportRegression } from "../../job/regressions";
import {
  awaitingRepair,
  isClusterObserved,
  nodesWithChange,
  spreadingHop,
} from "../../job/hop/changed-nodes";
import type { KnownFacts, RunState } from "../../job/run-state";
import { exemptionOf } from "../../job/owners/excuse";
import { isConfirmed, judge } from "../../job/owners/judge";
import { extraPatienceMs } from "../../cluster/workloads/excuses";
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
import {
  moveFailingPods,
  readPlacement,
  setTaints,
  steerPodsAway,
} from "../../cluster/drain/move-pods";
import {
  failsAtEveryStart,
  hasCrashed,
  hasRevertibleKubelet,
  isOnItsWay,
  isTestedByRevert,
  type PodFault,
  type TemplateFaults,
} from "./pod-faults";
import { historyOf, workingMs } from "../../cluster/workloads/pod-history";
import {
  byTemplate,
  isUsualStart,
  type PodFinding,
  podRegressions,
  toRegression,
  toReports,
  witnessesOf,
} from "./pod-regressions";
import { chooseTest, decideVerdict, type FaultFacts, type TestFacts } from "./pod-verdict";
import type { Signal, SignalReport } from "./signal";
import { type Selection } from "../../job/analysis";

/** Pods that worked before the change must work on the changed nodes. */
export const podSignal: Signal = { observe, retest };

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

/** One failing template. */
interface Suspect extends Examination {
  readonly siblingFaults: TemplateFaults;
  readonly regression: Regression;
  readonly test: CounterTest;
}

/** Runs the counter-test of one template. Undefined if the observation goes on. */
async function examine(run: RunState, found: Examination): Promise<PodFinding | undefined> {
  const suspect = await readSuspect(run, found);
  const { fault, siblingFaults, hosts, regression, test } = suspect;
  const kind = chooseTest(faultFacts(run, suspect));
  switch (kind) {
    case "none": {
      await rescue(run, [siblingFaults], hosts);
      const known = run.regressions.ofPod(fault.pod) ?? regression;
      return { regression: known, pod: fault.pod, exposed: test.exposed, detail: earlierResult };
    }
    case "cluster":
      return blameCluster(run, found, regression);
    case "move":
    case "compare":
      return testAndDecide(run, suspect, kind);
  }
}

async function readSuspect(run: RunState, found: Examination): Promise<Suspect> {
  const { fault, hosts } = found;
  const siblings = byTemplate(found.faults).get(templateKey(fault.pod)) ?? [];
  const siblingFaults: TemplateFaults = [fault, ...siblings.filter((each) => each !== fault)];
  const regression = toRegression(run, siblingFaults, untested);
  const steadyMs = regression.steadyMs ?? minSteadyMs;
  const test = { ...(await readPlacement(run, fault.pod, hosts)), fault, steadyMs };
  return { ...found, siblingFaults, regression, test };
}

function faultFacts(run: KnownFacts, suspect: Suspect): FaultFacts {
  const { fault, siblingFaults, hosts, notBefore, regression, test } = suspect;
  const known = run.regressions.ofPod(fault.pod);
  const failsUnderOldKubelet = siblingFaults.some(
    ({ pod, symptom }) => !hosts.has(pod.node) && symptom !== "unsteady",
  );
  // A component that crashes is a likelier cause than its kubelet.
  const isComponent = fault.pod.isMirror && hasCrashed(fault) && isClusterObserved(run);
  return {
    isConfirmed: known !== undefined && isConfirmed(known),
    pointsAtCluster:
      isComponent || failsUnderOldKubelet || run.regressions.ofCluster.has(regression.subject),
    canMove: canMove(test),
    hasWaited: notBefore.has(regression.subject),
    isTestedByRevert: isTestedByRevert(run, fault),
  };
}

async function testAndDecide(
  run: RunState,
  suspect: Suspect,
  kind: TestFacts["test"],
): Promise<PodFinding | undefined> {
  const { fault, siblingFaults, notBefore, test } = suspect;
  const { pod } = fault;
  const template = templateKey(pod);
  // After a kill, the next run must know how long to watch this template.
  if (kind === "move") reportRegression(run, suspect.regression);
  const { outcome, detail } =
    kind === "move" ? await tryOnUnchangedNode(run, test) : compareSiblings(run, test);
  const { evidence, next } = decideVerdict({
    test: kind,
    outcome,
    wasRescued: run.regressions.wasRescued(template),
    mayNeedOnlyRestart: mayNeedOnlyRestart(run, siblingFaults),
    isQuicklyReverted: isQuicklyReverted(run, fault),
    hasWaited: notBefore.has(template),
  });
  const mayBeTransient =
    (siblingFaults.length === 1 && !failsAtEveryStart(fault)) ||
    run.regressions.inSharedOutage.has(template);
  const isOfOnePod = siblingFaults.length === 1 && !run.regressions.wasRescued(template);
  const regression = { ...suspect.regression, evidence, mayBeTransient, isOfOnePod };
  const finding = { regression, pod, exposed: test.exposed, detail };
  if (next === "clear") return clearNodes(run, suspect, finding);
  if (next === "wait") {
    const waitMs = Math.max(run.request.timeouts.recoveryMs, extraPatienceMs(run, pod));
    notBefore.set(template, historyOf(run, pod).since + waitMs);
    return undefined;
  }
  reportRegression(run, regression);
  if (kind === "move" && outcome === "works") await moveFailingPods(run, podsOf(siblingFaults));
  if (next === "report") return { ...finding, detail: explainEvidence(run, finding) };
  run.regressions.noteRescue(template);
  reportRegression(run, withoutEvidence(regression));
  await setTaints(run, test.exposed, "absent");
  return undefined;
}

/** A restart also cures one pod that hangs for a reason of its own, or that had worked with the change for hours. */
function mayNeedOnlyRestart(
  run: Pick<RunState, "hopRecord" | "workloads">,
  [fault, other]: TemplateFaults,
): boolean {
  if (other !== undefined) return false;
  if (run.workloads.hasFailedLate(fault.pod)) return !failsAtEveryStart(fault);
  // No drain may follow that would try it under a new kubelet again.
  return fault.symptom === "no-longer-ready" && run.hopRecord.current?.kind !== "kubernetes";
}

function explainEvidence(
  run: Pick<RunState, "workloads">,
  { regression, pod, detail }: PodFinding,
): string {
  if (!run.workloads.hasFailedLate(pod) || isConfirmed(regression)) return detail;
  return `${detail}, and no rollback tests a failure that began hours after the change`;
}

/** A lost readiness, or a container that cannot run at all, is evidence enough for a revert that takes seconds. */
function isQuicklyReverted(run: KnownFacts, { pod, symptom }: PodFault): boolean {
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
  for (const fault of found.faults) run.regressions.inSharedOutage.add(templateKey(fault.pod));
  const hop = run.hopRecord.current;
  const isShared =
    (clusterWideChange(hop) ?? (hop?.kubernetes ? undefined : hop?.afterKubernetes)) !== undefined;
  if (
    !isShared ||
    run.workloads.templateOf(pod).isUsersRollout ||
    run.workloads.hasFailedLate(pod)
  ) {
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
  if (!testsAddOns && !isSystemTemplate(templateKey(pod)))
    run.workloads.store(pod, { failsWithoutChange: true });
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
  const usualMs = hasCrashed(fault) ? Math.min(crashLoopPatienceMs, recoveryMs) : recoveryMs;
  const patienceMs = Math.max(usualMs, extraPatienceMs(run, fault.pod));
  const leftMs = patienceMs - run.regressions.openMs(suspected, run.ports.clock.now());
  const hasWaited =
    run.regressions.ofCluster.has(suspected.subject) && notBefore.has(suspected.subject);
  if ((isOwn && hasCrashed(fault)) || leftMs <= 0 || hasWaited) return finding;
  run.regressions.ofCluster.add(suspected.subject);
  reportRegression(run, finding.regression);
  notBefore.set(suspected.subject, run.ports.clock.now() + leftMs);
  return undefined;
}

/** A surge's failing pod is removed when the run stops, so a rollback would have nothing to test. */
function isSurging({ fault: { pod }, pods }: Examination): boolean {
  return pods.some((each) => each.isDetached && templateKey(each) === templateKey(pod));
}

function clusterFinding(
  run: Pick<RunState, "hopRecord">,
  found: Examination,
  suspected: Regression,
): PodFinding {
  const { pod } = found.fault;
  const { kubernetes, afterKubernetes = "" } = run.hopRecord.current ?? {};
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
  run.workloads.noteUnhealthy(templateKey(pod));
  if (run.changes.begun.length === 0) run.workloads.noteFailingReplacement(pod);
  run.ports.reporter.warn(`${workloadName(pod)}: ${detail}, so the change is not the cause`);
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
  const isPending = spreadingHop(run) !== undefined && awaitingRepair(run).size === 0;
  const findings: PodFinding[] = [];
  for (const regression of podRegressions(run)) {
    const pods = all.filter((pod) => templateKey(pod) === regression.subject);
    const pod = pods.find(
      (each) => !hasFinished(each) && exemptionOf(run.request, each) === undefined,
    );
    if (pod === undefined) {
      reportRegression(run, updateEvidence(regression, { isWaived: true }));
      continue;
    }
    // A pod that has stayed shows by itself whether the cause is gone.
    const witnesses = witnessesOf(regression, hosts);
    const hasStayed = pods.some((each) => isActive(each) && witnesses.has(each.node));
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
    run.hopRecord.current?.kind === "kubernetes" || regression.nodes.length === 0;
  const [witness] = pods
    .filter(({ node }) => isEverywhere || run.changes.isRolledBack(node))
    .toSorted((left, right) => workingMs(run, left) - workingMs(run, right));
  const hasFailed = ({ node }: PodFacts): boolean => regression.nodes.includes(node);
  const exposed = pods
    .filter(({ node }) => !isEverywhere && hosts.has(node))
    .toSorted((left, right) => workingMs(run, left) - workingMs(run, right));
  const suspect = exposed.find(hasFailed) ?? exposed[0];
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
  if (result.outcome === "keeps-failing") {
    const isShared = !isEverywhere && clusterWideChange(run.hopRecord.current) !== undefined;
    if (isShared && !isSystemTemplate(subject))
      run.workloads.store(pod, { failsWithoutChange: true });
    return report({ withoutChange: "keeps-failing" }, result.detail);
  }
  const persists = suspect !== undefined && !(await worksAgain(run, suspect, steadyMs));
  // The cause may have ended during the rollback. A node that never had the failure does not show that.
  if (suspect !== undefined && !persists && hasFailed(suspect))
    return report({ withChange: "works" }, `pod ${pod.name} now works with the change`);
  if (witness === undefined && canMove(test)) result = await tryOnUnchangedNode(run, test);
  if (result.outcome === "untested" && (await listTemplate(run, subject)).length === 0)
    result = { outcome: "recovers-late", detail: "its pod template was replaced during the test" };
  const followsRevert = result.outcome === "works" && !persists;
  const withoutChange = followsRevert ? recoveryAfterRevert(run, regression) : result.outcome;
  return report({ withoutChange }, result.detail);
}
