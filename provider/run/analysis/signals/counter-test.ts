import type { Evidence } from "../../../model/regression";
import { nameOf } from "../../../model/text";
import { type PollResult, waitFor } from "../../../verify/wait-for";
import {
  crashLoopRestarts,
  describeUnreadyPod,
  failureReason,
  isPullFailing,
  isStalled,
} from "../../../workloads/failing-pods";
import {
  isActive,
  lastRunMsOf,
  lastStartedAt,
  type PodFacts,
  restartCount,
} from "../../../workloads/pod";
import { templateKey, workloadName } from "../../../workloads/workload";
import { evictFailingPod } from "../../cluster/drain/evict-failing";
import { unchangedNodes } from "../../job/hop/changed-nodes";
import { clusterNow } from "../../job/cluster-time";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { expectedStartMs, usualStartMs } from "../../cluster/workloads/start-times";
import { maxBackoffMs } from "./lasting-faults";
import { type Placement, setTaints, steerPodsAway } from "../../cluster/drain/move-pods";
import { isOnItsWay, isTestedByRevert, type PodFault } from "./pod-faults";
import { historyOf, unchangedMs, workingMs } from "../../cluster/workloads/pod-history";
import { isPulling } from "../../cluster/images/is-pulling";
import { reattachAfterFailure } from "../../cluster/drain/surge";

const intervalMs = 2_000;

/** The result of trying a failing pod without the change. */
export interface TestResult {
  readonly outcome: Evidence["withoutChange"];
  /** A clause: what was seen, or why nothing was. */
  readonly detail: string;
}

export interface CounterTest extends Placement {
  readonly fault: PodFault;
  /** How long a pod must work to pass. */
  readonly steadyMs: number;
  /** The pod keeps serving while its replacement is tried. Default: it is evicted. */
  readonly isSurged?: boolean;
}

/** For a pod that cannot be tried elsewhere. Unchanged nodes may run the same template. */
export function compareSiblings(run: KnownFacts, test: CounterTest): TestResult {
  const { fault, siblings, steadyMs, targets, protection } = test;
  const unchanged = unchangedNodes(run);
  const now = clusterNow(run);
  const controls = siblings.filter((pod) => isActive(pod) && unchanged.includes(pod.node));
  const failing = controls.find(
    (pod) =>
      failureReason(pod, now) !== undefined ||
      (fault.symptom === "no-longer-ready" && historyOf(run, pod).wasReadyMs !== undefined),
  );
  if (failing !== undefined) return fails(failing);
  // A pod that has been running since before the failure says nothing about a start, such as with a new ConfigMap.
  const failedAt = now - unchangedMs(run, fault.pod);
  const witness = controls.find(
    (pod) => (lastStartedAt(pod) ?? 0) >= failedAt && workingMs(run, pod) >= steadyMs,
  );
  if (witness !== undefined) return works(run, witness);
  if (protection !== undefined && targets.length > 0 && !isTestedByRevert(run, fault))
    return { outcome: "untested", detail: protection };
  return { outcome: "needs-rollback", detail: "no unchanged node can start such a pod" };
}

export function canMove({ targets, protection }: Placement): boolean {
  return targets.length > 0 && protection === undefined;
}

/**
 * Evicts the pod, and watches its replacement on an unchanged node. If that works, the exposed nodes keep a taint.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function tryOnUnchangedNode(run: RunState, test: CounterTest): Promise<TestResult> {
  const { fault, exposed, steadyMs } = test;
  const { pod } = fault;
  run.ports.reporter.warn(
    `${pod.node}: pod ${nameOf(pod)} fails here, and is evicted to try an unchanged node`,
  );
  // A start that is slow everywhere, as with a large volume, must not pass here only because it gets more time.
  const isSlow = isOnItsWay(fault) && !isStalled(pod);
  const startLimitMs = isSlow ? unchangedMs(run, pod) / 2 : undefined;
  await steerPodsAway(run, exposed);
  let result: TestResult | undefined;
  try {
    const find = replacementFinder(run, test, unchangedNodes(run));
    result = await watchTrial(run, { pod, find, steadyMs, startLimitMs, mustBePrompt: true });
    return result;
  } finally {
    if (result?.outcome !== "works") await setTaints(run, exposed, "absent").catch(() => undefined);
  }
}

/**
 * Moves a working pod to one of the nodes that were rolled back. The unchanged node on which it works has not rebooted.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function tryOnRestoredNode(
  run: RunState,
  test: CounterTest,
  restored: readonly string[],
): Promise<TestResult> {
  const { fault, targets, steadyMs } = test;
  const { pod } = fault;
  const avoided = [...targets, pod.node].filter((node) => !restored.includes(node));
  const action = test.isSurged ? "gets a second replica" : "is evicted";
  run.ports.reporter.info(`${pod.node}: pod ${nameOf(pod)} ${action} to test the rollback`);
  await setTaints(run, avoided, "present");
  try {
    const startLimitMs =
      Math.min(run.request.timeouts.recoveryMs, 4 * usualStartMs) + expectedStartMs(run, pod);
    const find = replacementFinder(run, test, restored);
    return await watchTrial(run, { pod, find, steadyMs, startLimitMs });
  } finally {
    if (test.isSurged) await reattachAfterFailure(run, pod.node, [workloadName(pod)]);
    await setTaints(run, avoided, "absent").catch(() => undefined);
  }
}

/** The pod to watch, or the result of a poll that has none. */
type Found = PodFacts | PollResult<TestResult>;

function replacementFinder(
  run: RunState,
  { fault: { pod }, siblings, isSurged }: CounterTest,
  unchanged: readonly string[],
): () => Promise<Found> {
  const known = new Set(siblings.map(({ uid }) => uid));
  let isReplaced = false;
  return async () => {
    if (!isReplaced && isSurged) {
      await run.ports.kubernetes.setPodDetached(pod, true);
    } else if (!isReplaced) {
      const eviction = await evictFailingPod(run.ports, pod);
      if (eviction.kind === "refused") return { kind: "waiting", reason: eviction.reason };
    }
    isReplaced = true;
    const replacement = (await run.ports.kubernetes.podsIn(pod.namespace)).find(
      (each) => templateKey(each) === templateKey(pod) && isActive(each) && !known.has(each.uid),
    );
    if (!replacement?.node) return { kind: "waiting", reason: "no replacement is scheduled" };
    if (unchanged.includes(replacement.node)) return replacement;
    const detail = `its replacement was scheduled on ${replacement.node}, which has the change too`;
    return { kind: "passed", value: { outcome: "needs-rollback", detail } };
  };
}

/** Watches a pod where it is, until it has worked for `steadyMs` or has failed again. */
export function watchInPlace(run: RunState, pod: PodFacts, steadyMs: number): Promise<TestResult> {
  return watchTrial(run, { pod, find: podFinder(run, pod), steadyMs });
}

function podFinder(run: RunState, pod: PodFacts): () => Promise<Found> {
  return async () => {
    const pods = await run.ports.kubernetes.listPods(
      pod.node === "" ? { namespace: pod.namespace } : { node: pod.node },
    );
    const gone = { outcome: "untested", detail: `pod ${pod.name} is gone` } as const;
    return pods.find(({ uid }) => uid === pod.uid) ?? { kind: "passed", value: gone };
  };
}

interface Trial {
  /** Names the trial. */
  readonly pod: PodFacts;
  readonly find: () => Promise<Found>;
  readonly steadyMs: number;
  /** How long the pod may be unready. */
  readonly startLimitMs?: number | undefined;
  /** The pod has crashed repeatedly before, so one more crash is enough. */
  readonly endsAtCrash?: boolean;
  /** A recovery that takes longer than a start is no evidence. */
  readonly mustBePrompt?: boolean;
}

/** Whether a ready pod has needed no longer than its predecessors. Pulls and volumes precede its start. */
function hasStartedPromptly(run: Pick<RunState, "workloads">, pod: PodFacts): boolean {
  const startMs = (pod.readyChangedAt ?? 0) - (lastStartedAt(pod) ?? Infinity);
  const usualMs = usualStartMs + (pod.probeFailureMs ?? 0) + 2 * run.workloads.knownStartMs(pod);
  return restartCount(pod) <= 1 && startMs <= usualMs;
}

/** One restart decides nothing, since many pods exit once while their sidecar starts. */
async function watchTrial(run: RunState, trial: Trial): Promise<TestResult> {
  const { clock } = run.ports;
  const { timeouts, drain } = run.request;
  // With a short recoverySeconds, the pod must still have time for a backoff and a start.
  const { find, steadyMs, startLimitMs = Math.max(timeouts.recoveryMs, maxBackoffMs) } = trial;
  let first: PodFacts | undefined;
  let last: PodFacts | undefined;
  let since = clock.now();
  const poll = async (): Promise<PollResult<TestResult>> => {
    const pod = await find();
    if ("kind" in pod) return pod;
    first ??= pod;
    const hasRestarted = last !== undefined && restartCount(pod) !== restartCount(last);
    if (pod.ready !== last?.ready || (pod.ready && hasRestarted)) since = clock.now();
    last = pod;
    const restarts = restartCount(pod) - restartCount(first);
    // An exit after a longer run is no problem of the start, but that run may have begun before the trial.
    const isOwnRun = restartCount(first) === 0 || restarts > 1 || isStalled(pod);
    const hasRecurred = isOwnRun && lastRunMsOf(pod) >= usualStartMs;
    const isEnough = hasRecurred || (trial.endsAtCrash === true && isStalled(pod));
    if (restarts >= (isEnough ? 1 : crashLoopRestarts))
      return { kind: "passed", value: fails(pod) };
    const elapsedMs = clock.now() - since;
    if (pod.ready && elapsedMs >= steadyMs) {
      const isLate = trial.mustBePrompt === true && !hasStartedPromptly(run, pod);
      return { kind: "passed", value: isLate ? recoversLate(pod) : works(run, pod) };
    }
    if (pod.ready) return { kind: "waiting", reason: `pod ${pod.name} must stay ready` };
    if (elapsedMs > startLimitMs && !isPullFailing(pod) && !(await isPulling(run, pod)))
      return { kind: "passed", value: fails(pod) };
    return { kind: "waiting", reason: describeUnreadyPod(pod) };
  };
  const result = await waitFor(run.ports, {
    what: `the test of ${workloadName(trial.pod)} to end`,
    deadlineMs: drain.timeoutMs + startLimitMs + 2 * steadyMs,
    intervalMs,
    interruption: () => abortError(run, "while a failing pod was tried without the change"),
    poll,
  });
  if (result.kind === "passed") return result.value;
  return { outcome: "untested", detail: `the test timed out: ${result.lastReason}` };
}

function works(
  { snapshot, hopRecord, progress, changes }: KnownFacts,
  { name, node }: PodFacts,
): TestResult {
  const observed = snapshot.nodes.find((each) => each.name === node)?.talosVersion;
  const version = changes.upgraded.get(node)?.to ?? observed ?? "";
  const isOfKubernetes =
    hopRecord.current?.kind === "kubernetes" || progress.restoredVersions.size > 0;
  const system = isOfKubernetes ? "" : `, which runs Talos ${version}`;
  const detail = `pod ${name} of the same template works on ${node}${system} without the change`;
  return { outcome: "works", detail };
}

function recoversLate({ name, node }: PodFacts): TestResult {
  const detail = `pod ${name} kept failing on ${node} without the change, and then recovered`;
  return { outcome: "recovers-late", detail };
}

function fails({ name, node }: PodFacts): TestResult {
  return {
    outcome: "keeps-failing",
    detail: `pod ${name} also fails on ${node} without the change`,
  };
}

/** Whether a pod that still has the change works now, or after its next start. */
export async function worksAgain(run: RunState, pod: PodFacts, steadyMs: number): Promise<boolean> {
  const startLimitMs = isStalled(pod) ? maxBackoffMs : usualStartMs;
  const trial = { pod, find: podFinder(run, pod), steadyMs, startLimitMs, endsAtCrash: true };
  return (await watchTrial(run, trial)).outcome === "works";
}
