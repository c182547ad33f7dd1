import { describeDuration, nameOf } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { waitFor } from "../../../verify/wait-for";
import { isActive, type PodFacts } from "../../../workloads/pod";
import type { KnownFacts, RunState } from "../../job/run-state";
import { abortError } from "../../job/stopping";
import { workingMs } from "./pod-history";
import { failureReason } from "../../../workloads/failing-pods";
import { clusterNow } from "../../job/cluster-time";
import { exemptionOf } from "../../job/owners/excuse";

interface PodWait {
  readonly what: string;
  readonly deadlineMs: number;
  /** A clause, unless the pod is as it should be. */
  readonly problemOf: (pod: PodFacts, all: readonly PodFacts[]) => string | undefined;
}

/**
 * Waits until no active pod has a problem. Returns the problem that is left at the deadline.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function awaitPods(
  run: RunState,
  { problemOf, ...wait }: PodWait,
): Promise<{ readonly pod: PodFacts; readonly reason: string } | undefined> {
  let last: PodFacts | undefined;
  const result = await waitFor(run.ports, {
    ...wait,
    intervalMs: 5_000,
    interruption: () => abortError(run, `while it waited for ${wait.what}`),
    poll: async () => {
      const pods = await unlessPortError(run.ports.kubernetes.listPods({}, "watch"));
      if (pods === undefined) return { kind: "no-answer", reason: "the pods cannot be listed" };
      last = pods.find((pod) => isActive(pod) && problemOf(pod, pods) !== undefined);
      const reason = last && problemOf(last, pods);
      return reason ? { kind: "waiting", reason } : { kind: "passed", value: undefined };
    },
  });
  return result.kind === "passed" ? undefined : last && { pod: last, reason: result.lastReason };
}

/** A pod that crashes some time after each start is ready until then. */
export function unsteadiness(run: KnownFacts, pod: PodFacts, steadyMs: number): string | undefined {
  if (pod.node === "" || workingMs(run, pod) >= steadyMs) return undefined;
  return `pod ${nameOf(pod)} has not stayed ready for ${describeDuration(steadyMs)}`;
}

/** Whether the pod definitely fails, and the user has not exempted it. */
export function isFailingPod(run: KnownFacts, pod: PodFacts): boolean {
  if (!isActive(pod) || exemptionOf(run.request, pod) !== undefined) return false;
  return failureReason(pod, clusterNow(run)) !== undefined;
}
