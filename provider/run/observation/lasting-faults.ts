import { UpgradeError } from "../../errors/upgrade-error";
import { getOrCreate } from "../../model/memoize";
import { unlessPortError } from "../../ports";
import { type PollResult, waitFor } from "../../verify/wait-for";
import type { RunState } from "../run-state";
import { stopError } from "../stopping";
import { type HopStage, observedNodes } from "./changed-nodes";
import { observePods, type PodFault } from "./pod-faults";
import { listed } from "../../model/text";
import { describeUnreadyPod, isStalled } from "../../workloads/failing-pods";
import { type PodFacts, restartCount } from "../../workloads/pod";
import { templateKey } from "../../workloads/workload";

const intervalMs = 2_000;
/** The kubelet's longest backoff. A pod that was waiting for another has been started again by then. */
const maxBackoffMs = 300_000;

/** Which faults to test. */
export interface Selection {
  readonly stage: HopStage;
  /** Default: all pods. */
  readonly includes?: (pod: PodFacts) => boolean;
  /** The UIDs of pods that have had their time to start already. */
  readonly overdue?: ReadonlySet<string>;
}

/**
 * Waits until the pods on the changed nodes work, or returns those that keep failing. A pod that crashes until its database
 * is back gets one more start after all other pods are ready.
 */
export async function awaitLastingFaults(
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

export function describeFault(pod: PodFacts, symptom: PodFault["symptom"]): string {
  if (symptom !== "crashing") return describeUnreadyPod(pod);
  return `pod ${pod.name} is in a crash loop (${restartCount(pod)} restarts)`;
}
