import { waitingTaint } from "../../model/node";
import { timeOfDay, unlessPortError } from "../../ports";
import { type PollResult, waitFor, withRetry } from "../../verify/wait-for";
import { liveScheduler } from "../drain/assess";
import { removeTaints } from "../drain/taints";
import type { RunState } from "../run-state";
import { stopError } from "../stopping";
import { unchangedNodes } from "./changed-nodes";
import { steadyMsFor } from "./pod-symptoms";
import { listed, nameOf } from "../../model/text";
import {
  describeUnreadyPod,
  failureReason,
  isStalled,
  isStarting,
} from "../../workloads/failing-pods";
import {
  isActive,
  isServing,
  needsEviction,
  type PodFacts,
  restartCount,
} from "../../workloads/pod";
import { templateKey } from "../../workloads/workload";
import { notStartedMs } from "./pod-faults";

const intervalMs = 2_000;

/** The result of trying a failing pod without the change. */
export type TestResult =
  /** `witness` works on an unchanged node. `exposed` are the changed nodes that have such a pod, or could get one. */
  | {
      readonly kind: "guilty";
      readonly witness: PodFacts;
      readonly exposed: readonly string[];
      readonly hasMoved: boolean;
    }
  /** The pod fails on an unchanged node too. */
  | { readonly kind: "innocent" }
  /** `reason` is a clause. */
  | { readonly kind: "unknown"; readonly reason: string };

/**
 * Finds out whether a pod that fails on a changed node works on an unchanged one. A pod that can move is evicted for that.
 * If the change is guilty, the exposed nodes keep a taint that steers new pods away from them.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function runCounterTest(
  run: RunState,
  pod: PodFacts,
  changed: readonly string[],
): Promise<TestResult> {
  const { kubernetes } = run.ports;
  const facts = await withRetry(run.ports, {
    node: pod.node,
    what: "the nodes that could run its pods to be listed",
    request: () => kubernetes.scheduling([pod.namespace]),
  });
  const unchanged = unchangedNodes(run);
  const siblings = facts.pods.filter((each) => templateKey(each) === templateKey(pod));
  const placed = siblings.find(({ uid }) => uid === pod.uid);
  const scheduler = liveScheduler({ ...facts, addOns: run.request.addOns });
  const canMove = placed?.controller !== undefined && needsEviction(placed);
  const targets = canMove ? scheduler.schedulableNodes(placed) : [];
  const hosts = siblings.map(({ node }) => node);
  const exposed = changed.filter((node) => hosts.includes(node) || targets.includes(node));
  if (!targets.some((node) => unchanged.includes(node)))
    return compareSiblings(run, { siblings, exposed });

  // Otherwise the scheduler would prefer the changed nodes, which are emptier and have no taint.
  await removeTaints(run);
  await setTaints(run, exposed, "present");
  let result: TestResult | undefined;
  try {
    result = await moveToUnchangedNode(run, pod, { siblings, exposed });
    return result;
  } finally {
    if (result?.kind !== "guilty") await setTaints(run, exposed, "absent").catch(() => undefined);
  }
}

interface Subject {
  /** The pods of the failing pod's template, before the test. */
  readonly siblings: readonly PodFacts[];
  readonly exposed: readonly string[];
}

/** A pod that is bound to its node cannot be tried elsewhere, but other nodes may run the same template. */
function compareSiblings(run: RunState, { siblings, exposed }: Subject): TestResult {
  const unchanged = unchangedNodes(run);
  const now = timeOfDay(run.ports.clock);
  const controls = siblings.filter((pod) => isActive(pod) && unchanged.includes(pod.node));
  if (controls.some((pod) => failureReason(pod, now) !== undefined)) return { kind: "innocent" };
  const witness = controls.find(isServing);
  if (witness !== undefined) return { kind: "guilty", witness, exposed, hasMoved: false };
  return { kind: "unknown", reason: "no unchanged node can run such a pod" };
}

async function moveToUnchangedNode(
  run: RunState,
  pod: PodFacts,
  { siblings, exposed }: Subject,
): Promise<TestResult> {
  const { kubernetes, clock, reporter } = run.ports;
  reporter.warn(
    `${pod.node}: pod ${nameOf(pod)} fails here, and is evicted to try an unchanged node`,
  );
  const known = new Set(siblings.map(({ uid }) => uid));
  const unchanged = unchangedNodes(run);
  // A start that is slow everywhere, as with a large volume, must not pass here only because it gets more time.
  const startLimitMs = isCreating(pod) ? notStartedMs(run, pod) / 2 : Infinity;
  let isEvicted = false;
  let readySince: number | undefined;
  const poll = async (): Promise<PollResult<TestResult>> => {
    if (!isEvicted) {
      const eviction = await kubernetes.evict(pod);
      if (eviction.kind === "refused") return { kind: "waiting", reason: eviction.reason };
      isEvicted = true;
    }
    const replacement = (await kubernetes.podsIn(pod.namespace)).find(
      (each) => templateKey(each) === templateKey(pod) && isActive(each) && !known.has(each.uid),
    );
    if (!replacement?.node) return { kind: "waiting", reason: "no replacement is scheduled" };
    if (!unchanged.includes(replacement.node)) {
      const reason = `its replacement was scheduled on ${replacement.node}, which has the change too`;
      return { kind: "passed", value: { kind: "unknown", reason } };
    }
    const isSlowToo = isCreating(replacement) && notStartedMs(run, replacement) > startLimitMs;
    if (isSlowToo || restartCount(replacement) > 0)
      return { kind: "passed", value: { kind: "innocent" } };
    readySince = replacement.ready ? (readySince ?? clock.now()) : undefined;
    if (readySince === undefined)
      return { kind: "waiting", reason: describeUnreadyPod(replacement) };
    if (clock.now() - readySince < steadyMsFor(pod))
      return { kind: "waiting", reason: `pod ${replacement.name} must stay ready` };
    return {
      kind: "passed",
      value: { kind: "guilty", witness: replacement, exposed, hasMoved: true },
    };
  };
  const result = await waitFor(run.ports, {
    what: `a replacement of pod ${nameOf(pod)} to work on an unchanged node`,
    // With a short recoverySeconds, the pod must still have time to terminate and to start.
    deadlineMs:
      Math.max(run.request.timeouts.recoveryMs, run.request.drain.timeoutMs) + steadyMsFor(pod),
    intervalMs,
    interruption: () => stopError(run, "while a failing pod was tried on an unchanged node"),
    poll,
  });
  if (result.kind === "passed") return result.value;
  return { kind: "unknown", reason: `the attempt to move it timed out: ${result.lastReason}` };
}

/** Whether none of the pod's containers has run yet, and its kubelet reports no error. */
function isCreating(pod: PodFacts): boolean {
  return !pod.ready && restartCount(pod) === 0 && !isStarting(pod) && !isStalled(pod);
}

/** Evicts the pods, so that their replacements start on unchanged nodes. Whatever fails here only leaves a pod down. */
export async function moveFailingPods(run: RunState, pods: readonly PodFacts[]): Promise<void> {
  const { kubernetes } = run.ports;
  const poll = async (): Promise<PollResult<undefined>> => {
    const refused: string[] = [];
    for (const pod of pods)
      if ((await unlessPortError(kubernetes.evict(pod)))?.kind !== "gone")
        refused.push(nameOf(pod));
    if (refused.length === 0) return { kind: "passed", value: undefined };
    return { kind: "waiting", reason: `${listed(refused)} remaining` };
  };
  const what = "the failing pods to leave the changed nodes";
  await waitFor(run.ports, { what, deadlineMs: run.request.drain.timeoutMs, intervalMs, poll });
}

/** @throws UpgradeError CLUSTER_CALL_FAILED, LEASE_LOST. */
export async function setTaints(
  { ports }: RunState,
  nodes: readonly string[],
  state: "present" | "absent",
): Promise<void> {
  for (const node of nodes) {
    const request = (): Promise<void> => ports.kubernetes.setNodeTaint(node, waitingTaint, state);
    await withRetry(ports, { node, what: "its taints to be updated", request });
  }
}
