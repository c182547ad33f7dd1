import { allowCommand } from "../../errors/commands";
import { UpgradeError } from "../../errors/upgrade-error";
import { allowEntries, lossEntry } from "../../model/allow";
import { getOrCreate } from "../../model/memoize";
import { timeOfDay, unlessPortError } from "../../ports";
import { createQueue } from "../../ports/waiting";
import { type PollResult, waitFor, withRetry } from "../../verify/wait-for";
import { updateChangedNode } from "../begun-hop";
import { findNode } from "../drain/cordon";
import { perRun, type RunState } from "../run-state";
import { stopError } from "../stopping";
import { describeChange, type HopStage, observedNodes } from "./changed-nodes";
import { moveFailingPods, runCounterTest, setTaints, type TestResult } from "./counter-test";
import { requireSameBoots } from "./observe-boots";
import { acceptPods, isExempt, observePods, type PodFault, recordUnhealthy } from "./pod-faults";
import { listed, nameOf } from "../../model/text";
import { describeUnreadyPod, isCrashLooping, isStalled } from "../../workloads/failing-pods";
import { isActive, type PodFacts, restartCount } from "../../workloads/pod";
import { templateKey, workloadName, workloadOf } from "../../workloads/workload";

const intervalMs = 2_000;
/** The kubelet's longest backoff. A pod that was waiting for another has been started again by then. */
const maxBackoffMs = 300_000;

const memory = perRun(() => ({
  /** Parallel workers take turns, so that a pod is tested once. */
  queue: createQueue(),
  verdict: undefined as Verdict | undefined,
}));

/** Which faults to test. */
interface Selection {
  readonly stage: HopStage;
  /** Default: all pods. */
  readonly includes?: (pod: PodFacts) => boolean;
  /** The UIDs of pods that have had their time to start already. */
  readonly overdue?: ReadonlySet<string>;
}

/** The change breaks a workload's pods. */
export interface Verdict {
  readonly error: UpgradeError;
  /** The changed nodes that have such a pod, or could get one. */
  readonly exposed: readonly string[];
  /** Those on which a pod fails that cannot move. */
  readonly broken: readonly string[];
}

export function verdictOf(run: RunState): Verdict | undefined {
  return memory(run).verdict;
}

/** After a verdict, only the nodes that still have the change need to keep pods away. */
export function untaintRolledBackNodes(run: RunState): Promise<void> {
  const { exposed = [] } = verdictOf(run) ?? {};
  const rolledBack = exposed.filter((node) => run.progress.upgraded.get(node)?.isRolledBack);
  return setTaints(run, rolledBack, "absent");
}

/** Puts a node that has passed its verification under observation. Throws UpgradeError CLUSTER_CALL_FAILED. */
export async function startObservation(run: RunState, node: string): Promise<void> {
  const recorded = run.progress.hop?.nodes.flatMap(({ verified }) => verified?.unhealthy ?? []);
  const request = async (): Promise<void> => {
    const { bootId = "", systemUuid = "" } = (await findNode(run.ports.kubernetes, node)) ?? {};
    const unhealthy = await acceptPods(run, node, recorded ?? []);
    updateChangedNode(run, node, {
      verified: { bootId, systemUuid, unhealthy },
    });
  };
  await withRetry(run.ports, { node, what: "its pods to be listed", request });
}

/**
 * Requires that the nodes which this hop has changed are still as healthy as at their verification.
 *
 * @throws UpgradeError CHANGE_BREAKS_PODS, CHANGED_NODE_UNHEALTHY, CHANGED_NODE_REBOOTED, CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export function requireChangedNodesHealthy(
  run: RunState,
  selection: Selection = { stage: "under-way" },
): Promise<void> {
  return memory(run).queue(async () => {
    const { verdict } = memory(run);
    if (verdict !== undefined) throw verdict.error;
    if (run.progress.rollback !== undefined) return;
    const changed = observedNodes(run, selection.stage);
    if (changed.length > 0) await requireSameBoots(run, changed);
    // A pod may need a node that is down. That node's own turn waits for its recovery.
    if (run.progress.nodes.inFlight.size === 0) await judgeFaults(run, selection);
  });
}

/**
 * Tests the selected pods that fail. If it returns, the change is not the cause.
 *
 * @throws UpgradeError as `requireChangedNodesHealthy`.
 */
export function judgePods(run: RunState, selection: Selection): Promise<void> {
  return memory(run).queue(async () => {
    const { verdict } = memory(run);
    if (verdict !== undefined) throw verdict.error;
    await judgeFaults(run, selection);
  });
}

/** Tests each lasting fault. */
async function judgeFaults(run: RunState, selection: Selection): Promise<void> {
  const { stage } = selection;
  for (;;) {
    const [first] = await awaitLastingFaults(run, selection);
    if (first === undefined) return;
    const changed = observedNodes(run, stage).map(({ node }) => node);
    const result = await runCounterTest(run, first.pod, changed);
    if (result.kind !== "innocent") throw await conclude(run, { stage, first, result });
    recordUnhealthy(run, first.pod);
    run.ports.reporter.warn(
      `${workloadName(first.pod)} also fails on an unchanged node, so the change is not the cause`,
    );
  }
}

/**
 * Waits until the pods on the changed nodes work, or returns those that keep failing. A pod that crashes until its database
 * is back gets one more start after all other pods are ready.
 */
async function awaitLastingFaults(
  run: RunState,
  { stage, includes = () => true, overdue }: Selection,
): Promise<readonly PodFault[]> {
  const { clock } = run.ports;
  const { recoveryMs } = run.request.timeouts;
  const started = clock.now();
  let hasFaults = false;
  const restartsBefore = new Map<string, number>();
  const isLasting = ({ pod, symptom }: PodFault): boolean => {
    const waitedMs = clock.now() - started;
    if (symptom === "not-started") return overdue?.has(pod.uid) === true || waitedMs >= recoveryMs;
    if (waitedMs >= recoveryMs + maxBackoffMs) return !pod.ready;
    const hasCrashedAgain =
      restartCount(pod) > (restartsBefore.get(pod.uid) ?? Infinity) && isStalled(pod);
    return symptom === "crashing" && hasCrashedAgain;
  };
  const poll = async (): Promise<PollResult<readonly PodFault[]>> => {
    const observation = await observePods(run, observedNodes(run, stage));
    const faults = observation.faults.filter(
      ({ pod, symptom }) => symptom !== "starting" && includes(pod),
    );
    hasFaults = faults.length > 0;
    if (!hasFaults) return { kind: "passed", value: [] };
    const isSettled =
      clock.now() - started >= recoveryMs || !hasStartingPods(run, observation.pods, faults);
    if (isSettled) {
      for (const { pod } of faults) getOrCreate(restartsBefore, pod.uid, () => restartCount(pod));
      const lasting = await withoutSlowPulls(run, faults.filter(isLasting));
      if (lasting.length > 0) return { kind: "passed", value: lasting };
    }
    const reasons = faults.map(({ pod, symptom }) => `${pod.node}: ${describeFault(pod, symptom)}`);
    return { kind: "waiting", reason: listed(reasons) };
  };
  const result = await waitFor(run.ports, {
    what: "the pods on the changed nodes to work",
    deadlineMs: recoveryMs + 2 * maxBackoffMs,
    intervalMs,
    // A run that must stop still completes a verification that finds nothing.
    interruption: () =>
      hasFaults ? stopError(run, "while pods were failing on a changed node") : undefined,
    poll,
  });
  if (result.kind === "passed") return result.value;
  throw new UpgradeError("CHANGED_NODE_UNHEALTHY", { values: { symptom: result.lastReason } });
}

/** Whether a pod of another workload is on its way to Ready, so that the failing ones may only be waiting for it. */
function hasStartingPods(
  run: RunState,
  pods: readonly PodFacts[],
  faults: readonly PodFault[],
): boolean {
  const failing = new Set(faults.map(({ pod }) => templateKey(pod)));
  const { unreadyPods } = run.progress.baseline ?? {};
  return pods
    .filter(
      (pod) => !pod.ready && !failing.has(templateKey(pod)) && unreadyPods?.has(pod.uid) !== true,
    )
    .some((pod) => !isStalled(pod, run.request.brokenPods));
}

/** A node that has the image would start the pod at once, which would look like evidence against the change. */
async function withoutSlowPulls(
  run: RunState,
  faults: readonly PodFault[],
): Promise<readonly PodFault[]> {
  const kept: PodFault[] = [];
  for (const fault of faults) {
    const { namespace, name } = fault.pod;
    const selection = { apiVersion: "v1", kind: "Event", namespace, involvedName: name };
    const events =
      fault.symptom === "not-started"
        ? await unlessPortError(run.ports.kubernetes.objects(selection), "not-permitted")
        : [];
    const count = (reason: string): number =>
      (events ?? []).filter((event) => event["reason"] === reason).length;
    if (count("Pulling") <= count("Pulled")) kept.push(fault);
  }
  return kept;
}

function describeFault(pod: PodFacts, symptom: PodFault["symptom"]): string {
  if (symptom !== "crashing") return describeUnreadyPod(pod);
  return `pod ${pod.name} is in a crash loop (${restartCount(pod)} restarts)`;
}

interface Case {
  readonly stage: HopStage;
  /** The fault that was tested. */
  readonly first: PodFault;
  readonly result: Exclude<TestResult, { kind: "innocent" }>;
}

/** Returns the error that ends the run. If the change is guilty, first moves the workload's other failing pods away. */
async function conclude(run: RunState, { stage, first, result }: Case): Promise<UpgradeError> {
  const { pod } = first;
  const changed = observedNodes(run, stage);
  const host = changed.find(({ node }) => node === pod.node);
  const values = {
    ...valuesFor(run, pod),
    change: host ? describeChange(run, host) : "the change",
    symptom: describeFault(pod, first.symptom),
  };
  if (result.kind === "unknown")
    return new UpgradeError("CHANGED_NODE_UNHEALTHY", {
      values: { ...values, reason: result.reason },
    });
  const { witness, exposed, hasMoved } = result;
  const before = run.snapshot.nodes.find(({ name }) => name === witness.node)?.talosVersion ?? "";
  const evidence = `pod ${witness.name} of the same template works on ${witness.node}, which runs Talos ${before} without the change`;
  const error = new UpgradeError("CHANGE_BREAKS_PODS", { values: { ...values, evidence } });
  const observation = await unlessPortError(observePods(run, changed));
  const failing = (observation?.faults ?? [])
    .map((fault) => fault.pod)
    .filter((each) => templateKey(each) === templateKey(pod));
  const broken = hasMoved ? [] : [...new Set([pod, ...failing].map(({ node }) => node))];
  memory(run).verdict = { error, exposed, broken };
  updateChangedNode(run, pod.node, {
    fault: { template: templateKey(pod), isNodeBound: !hasMoved },
  });
  if (hasMoved) await moveFailingPods(run, failing);
  return error;
}

function valuesFor({ request }: RunState, pod: PodFacts) {
  return {
    node: pod.node,
    workload: workloadName(pod),
    namespace: pod.namespace,
    accept: allowCommand(allowEntries(request), lossEntry(nameOf(workloadOf(pod)))),
  };
}

/**
 * Refuses to continue a hop whose change an earlier run has found guilty, because the next drain would move the same pods
 * to the same nodes. A new template, an exemption or a rollback ends that.
 *
 * @throws UpgradeError CHANGE_BREAKS_PODS, CLUSTER_CALL_FAILED.
 */
export async function requireNoKnownFault(run: RunState): Promise<void> {
  for (const observed of observedNodes(run, "under-way")) {
    const { node, fault } = observed;
    if (fault === undefined) continue;
    const request = (): Promise<readonly PodFacts[]> => run.ports.kubernetes.listPods({}, "watch");
    const pods = (
      await withRetry(run.ports, { node, what: "the pods to be listed", request })
    ).filter((pod) => isActive(pod) && templateKey(pod) === fault.template && !isExempt(run, pod));
    const now = timeOfDay(run.ports.clock);
    // A pod that has stayed on the node shows by itself whether the cause is gone.
    const pod = pods.find(
      (each) =>
        !fault.isNodeBound || (each.node === node && (!each.ready || isCrashLooping(each, now))),
    );
    if (pod === undefined) continue;
    throw new UpgradeError("CHANGE_BREAKS_PODS", {
      values: {
        ...valuesFor(run, pod),
        node,
        change: describeChange(run, observed),
        symptom: "an earlier run saw its pod fail",
        evidence: "the same template worked on an unchanged node",
      },
    });
  }
}
