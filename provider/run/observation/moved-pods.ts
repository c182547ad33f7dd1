import { hasCode, UpgradeError } from "../../errors/upgrade-error";
import { unlessPortError } from "../../ports";
import { type PollResult, waitFor, withRetry } from "../../verify/wait-for";
import { perRun, type RunState } from "../run-state";
import { stopError } from "../stopping";
import { storeBaselines } from "../workloads/stored-baselines";
import { requireRecovery } from "../workloads/workload-baseline";
import { listed, nameOf } from "../../model/text";
import { describeUnreadyPod, isStalled } from "../../workloads/failing-pods";
import { needsEviction, type PodFacts } from "../../workloads/pod";
import { templateKey, workloadKey, workloadOf } from "../../workloads/workload";
import { observedNodes, unchangedNodes } from "./changed-nodes";
import { judgePods } from "./observe-changes";
import {
  hasStayedReady,
  isExempt,
  notStartedMs,
  observePods,
  type PodFault,
  type PodObservation,
  wasHealthy,
} from "./pod-faults";
import type { Symptom } from "./pod-symptoms";
import { getOrCreate } from "../../model/memoize";

/** The templates that no drain waits for any more, because their failure has another cause than the change. */
const cleared = perRun(() => new Set<string>());

/** Without a watch, each observation lists all pods, so it is repeated only this often. */
const listIntervalMs = 10_000;
const lastList = perRun(() => new Map<string, number>());

function isWatching({ watch }: RunState, node: string): boolean {
  return watch?.nextChange(node) !== undefined;
}

function changedNames(run: RunState, drained: string): readonly string[] {
  return observedNodes(run, "under-way").flatMap(({ node }) => (node === drained ? [] : node));
}

/** Whether the pod belongs to a workload that the node ran, and now runs or waits somewhere else. */
function hasMoved(run: RunState, pod: PodFacts, drained: string): boolean {
  const { ready = {} } = run.progress.workloadBaselines.get(drained) ?? {};
  if (pod.node === drained || !needsEviction(pod) || cleared(run).has(templateKey(pod)))
    return false;
  return workloadKey(workloadOf(pod)) in ready;
}

async function observeMovedPods(run: RunState, drained: string): Promise<PodObservation> {
  const { pods, faults } = await observePods(run, observedNodes(run, "under-way"));
  return {
    pods: pods.filter((pod) => hasMoved(run, pod, drained)),
    faults: faults.filter(({ pod }) => hasMoved(run, pod, drained)),
  };
}

/**
 * The error that interrupts the node's drain if one of its workloads crashes or does not start on a changed node. That
 * would hold up the drain until its timeout, or let it evict the last working replica. Undefined if the pods cannot be read.
 */
export async function findMovedPodFailure(
  run: RunState,
  drained: string,
): Promise<UpgradeError | undefined> {
  if (changedNames(run, drained).length === 0) return undefined;
  const now = run.ports.clock.now();
  const ageMs = now - getOrCreate(lastList(run), drained, () => now);
  if (!isWatching(run, drained) && ageMs < listIntervalMs) return undefined;
  lastList(run).set(drained, now);
  const observation = await unlessPortError(observeMovedPods(run, drained));
  const { pod } = observation?.faults.find((fault) => isOverdue(run, fault)) ?? {};
  if (pod === undefined) return undefined;
  const values = { node: pod.node, symptom: `pod ${nameOf(pod)} does not work` };
  return new UpgradeError("CHANGED_NODE_UNHEALTHY", { values });
}

/** Less than the 10 minutes after which a surge gives up on a Deployment with the default progress deadline. */
const maxStartMs = 9 * 60_000;
/** For a pod whose kubelet reports an error. Its PDB lets the drain time out sooner. */
const maxStalledMs = 60_000;

function isOverdue(run: RunState, { pod, symptom }: PodFault): boolean {
  if (symptom !== "not-started") return symptom === "crashing";
  const limitMs = isStalled(pod) ? maxStalledMs : maxStartMs;
  return notStartedMs(run, pod) >= Math.min(limitMs, run.request.timeouts.recoveryMs);
}

/**
 * Call after a drain, while the node can still take its pods back. Waits until each evicted workload that has pods on
 * changed nodes has stayed ready on one. Returns false if such a pod fails instead.
 *
 * @throws UpgradeError RUN_STOPPED, LEASE_LOST.
 */
export async function awaitMovedPods(run: RunState, drained: string): Promise<boolean> {
  const changed = changedNames(run, drained);
  if (changed.length === 0) return true;
  let symptoms: readonly Symptom[] = [];
  const poll = async (): Promise<PollResult<boolean>> => {
    const { pods, faults } = await observeMovedPods(run, drained);
    symptoms = faults.map(({ symptom }) => symptom);
    if (isPostponed(run, drained, { pods, faults })) return { kind: "passed", value: true };
    if (symptoms.includes("crashing")) return { kind: "passed", value: false };
    const proven = new Set(pods.filter((pod) => hasStayedReady(run, pod)).map(templateKey));
    const ready = pods.filter(
      (pod) =>
        pod.ready && changed.includes(pod.node) && wasHealthy(run, pod) && !isExempt(run, pod),
    );
    const awaited = [...faults.map(({ pod }) => pod), ...ready].filter(
      (pod) => !proven.has(templateKey(pod)),
    );
    if (awaited.length === 0) return { kind: "passed", value: true };
    if (!isWatching(run, drained)) await run.ports.clock.sleep(listIntervalMs);
    const reasons = awaited.map((pod) =>
      pod.ready ? `pod ${pod.name} must stay ready` : describeUnreadyPod(pod),
    );
    return { kind: "waiting", reason: listed(reasons) };
  };
  const result = await waitFor(run.ports, {
    node: drained,
    what: "its evicted pods to start on the changed nodes",
    deadlineMs: run.request.timeouts.recoveryMs,
    intervalMs: 1_000,
    interruption: () => stopError(run, `before ${drained} went down`),
    poll,
  });
  if (result.kind === "passed") return result.value;
  // A pod that runs without failing is only slow. The wait after the node's reboot gives it more time.
  return symptoms.every((symptom) => symptom === "starting");
}

/**
 * A pod may need another that can only return with the drained node, such as a database on a local volume. Waiting would
 * prolong that outage, so it is left until after the reboot, as long as a later node can still be the way back.
 */
function isPostponed(run: RunState, drained: string, { pods, faults }: PodObservation): boolean {
  if (pods.every(({ unscheduled }) => unscheduled === undefined)) return false;
  const hasLaterNode = unchangedNodes(run).some((node) => node !== drained);
  return (
    hasLaterNode ||
    !faults.some(({ symptom }) => symptom === "crashing" || symptom === "backing-off")
  );
}

/**
 * Tests the evicted pods that fail on changed nodes. Call when the drained node is back in service. If it returns, the
 * change is not the cause, and the next drain does not wait for those pods.
 *
 * @throws UpgradeError as `requireChangedNodesHealthy`.
 */
export async function judgeMovedPods(run: RunState, drained: string): Promise<void> {
  const request = (): Promise<PodObservation> => observeMovedPods(run, drained);
  const { faults } = await withRetry(run.ports, {
    node: drained,
    what: "its pods to be listed",
    request,
  });
  // After a kill, the next run must wait for these pods, and not take them for broken before.
  await storeBaselines(run, [drained]);
  await judgePods(run, {
    stage: "under-way",
    includes: (pod) => hasMoved(run, pod, drained),
    overdue: new Set(faults.map(({ pod }) => pod.uid)),
  });
  for (const { pod } of faults) cleared(run).add(templateKey(pod));
}

/**
 * Waits until the workloads of a rebooted node have recovered. A pod that fails on another changed node is tested, and a
 * crash loop is tested at once.
 *
 * @throws UpgradeError CHANGE_BREAKS_PODS, and those of `requireRecovery`.
 */
export async function requireEvictedWorkloads(run: RunState, node: string): Promise<void> {
  let failure: UpgradeError | undefined;
  const endsEarly = async (): Promise<boolean> =>
    (failure = await findMovedPodFailure(run, node)) !== undefined;
  try {
    await requireRecovery(run, [node], "NODE_HAS_LESS", { endsEarly });
  } catch (error) {
    const isOfPods = hasCode(error, "NODE_HAS_LESS", "LAST_REPLICA_NOT_BACK");
    if (isOfPods && changedNames(run, node).length > 0) await requireInnocence(run, node);
    throw error;
  }
  if (failure === undefined) return;
  await requireInnocence(run, node);
  await requireRecovery(run, [node]);
}

/** Without a verdict, the error of the wait describes the missing pods better. */
async function requireInnocence(run: RunState, node: string): Promise<void> {
  await judgeMovedPods(run, node).catch((error: unknown) => {
    if (!hasCode(error, "CHANGED_NODE_UNHEALTHY")) throw error;
  });
}
