import { UpgradeError } from "../../../errors/upgrade-error";
import { getOrCreate } from "../../../model/memoize";
import { listed } from "../../../model/text";
import {
  callFailedError,
  type PollResult,
  retryTimeoutMs,
  waitFor,
} from "../../../verify/wait-for";
import { isStalled } from "../../../workloads/failing-pods";
import { type PodFacts, restartCount } from "../../../workloads/pod";
import { templateKey, workloadName } from "../../../workloads/workload";
import { unlessComponentFailed } from "../../cluster/control-plane/failed-components";
import { isOnlyApiServer } from "../only-api-server";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import {
  deadlineMsOf,
  describeFault,
  hasCrashed,
  type PodFault,
  type PodObservation,
} from "./pod-faults";
import { historyOf, unchangedMs } from "../../cluster/workloads/pod-history";
import { pollPods } from "./pod-regressions";
import { isPulling } from "../../cluster/images/is-pulling";
import { usualStartMs } from "../../cluster/workloads/start-times";
import { type Selection } from "../../job/analysis";

const intervalMs = 2_000;
/** Just over the kubelet's longest backoff. A pod that was waiting for another has been started again by then. */
export const maxBackoffMs = 330_000;

export interface FaultWait extends Selection {
  /** For templates that get more time: when their failures begin to count, by the run's clock. */
  readonly notBefore: ReadonlyMap<string, number>;
  /** Faults for which this is true count at once. */
  readonly isUrgent: (fault: PodFault) => boolean;
}

export interface LastingFaults extends PodObservation {
  /** Empty if all selected pods work. */
  readonly lasting: readonly PodFault[];
}

/**
 * Waits until the pods on the changed nodes work, or one of them has used up its own time.
 *
 * @throws UpgradeError CHANGED_NODE_UNHEALTHY if neither happens; CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function awaitLastingFaults(run: RunState, wait: FaultWait): Promise<LastingFaults> {
  const { stage, includes = () => true, isUrgent } = wait;
  const { clock } = run.ports;
  const { recoveryMs } = run.request.timeouts;
  const isLasting = createDeadlines(run, wait);
  let hasFaults = false;
  const started = clock.now();
  let readAt = started;
  const poll = async (): Promise<PollResult<LastingFaults>> => {
    const observation = await pollPods(run, stage);
    readAt = clock.now();
    const faults = observation.faults.filter(({ pod }) => includes(pod));
    hasFaults = faults.length > 0;
    // In a large cluster, some pod is always starting.
    const starting = readAt - started < recoveryMs ? startingPods(run, observation) : [];
    const lasting: PodFault[] = [];
    for (const fault of faults) {
      const isDue = isUrgent(fault) || isLasting(fault, starting);
      // A node that has the image would start the pod at once, which would look like evidence against the change.
      if (isDue && !(await isPulling(run, fault.pod))) lasting.push(fault);
    }
    if (!hasFaults || lasting.length > 0)
      return { kind: "passed", value: { ...observation, lasting } };
    const reasons = faults.map((fault) => `${fault.pod.node}: ${describeFault(fault)}`);
    return { kind: "waiting", reason: listed(reasons) };
  };
  const interruption = (): UpgradeError | undefined => {
    if (clock.now() - readAt > Math.max(recoveryMs, retryTimeoutMs))
      return callFailedError("the pods of the changed nodes cannot be listed");
    // A run that must stop still completes a verification that finds nothing.
    return hasFaults ? abortError(run, "while pods were failing on a changed node") : undefined;
  };
  const what = "the pods on the changed nodes to work";
  const result = await waitFor(run.ports, {
    what,
    deadlineMs: Math.max(recoveryMs, run.request.drain.waitMs) + recoveryMs + 2 * maxBackoffMs,
    intervalMs,
    interruption,
    poll: () => unlessComponentFailed(run, { what }, poll()),
  });
  if (result.kind === "passed") return result.value;
  throw new UpgradeError("CHANGED_NODE_UNHEALTHY", { values: { symptom: result.lastReason } });
}

type IsLasting = (fault: PodFault, starting: readonly PodFacts[]) => boolean;

/** A pod that fails until its database is back gets one more chance after the pods of other workloads have started. */
function createDeadlines(run: KnownFacts, { notBefore }: FaultWait): IsLasting {
  const { clock } = run.ports;
  const lastChances = new Map<string, { readonly at: number; readonly restarts: number }>();
  return (fault, starting) => {
    const { pod, symptom } = fault;
    const template = templateKey(pod);
    const now = clock.now();
    if (now < (notBefore.get(template) ?? now)) return false;
    const isOverdue = unchangedMs(run, pod) >= deadlineMsOf(run, fault);
    if (symptom === "not-started") return isOverdue;
    if (starting.some((other) => templateKey(other) !== template)) {
      lastChances.delete(pod.uid);
      return false;
    }
    const restarts = restartCount(pod);
    const chance = getOrCreate(lastChances, pod.uid, () => ({ at: now, restarts }));
    if (!hasCrashed(fault)) return isOverdue && now - chance.at >= usualStartMs;
    if (now - chance.at >= maxBackoffMs && restarts === chance.restarts) return !pod.ready;
    // The only API server can be read only while it runs, so its backoff is never seen.
    const isDown = isStalled(pod) || isOnlyApiServer(run, workloadName(pod));
    return symptom === "crashing" && restarts > chance.restarts && isDown;
  };
}

/** The pods that are on their way to Ready, and for which a failing pod may be waiting. */
function startingPods(run: KnownFacts, { pods, faults }: PodObservation): readonly PodFacts[] {
  const { unreadyPods } = run.progress.baseline ?? {};
  const { recoveryMs } = run.request.timeouts;
  const crashed = new Set(faults.filter(hasCrashed).map(({ pod }) => templateKey(pod)));
  return pods.filter((pod) => {
    if (pod.ready || unreadyPods?.has(pod.uid) || crashed.has(templateKey(pod))) return false;
    if (isStalled(pod, run.request.brokenPods)) return false;
    return historyOf(run, pod).wasReadyMs === undefined && unchangedMs(run, pod) < recoveryMs;
  });
}
