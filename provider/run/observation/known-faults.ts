import { allowCommand } from "../../errors/commands";
import { UpgradeError } from "../../errors/upgrade-error";
import { allowEntries, lossEntry } from "../../model/allow";
import { timeOfDay } from "../../ports";
import { withRetry } from "../../verify/wait-for";
import { continuedHop, isRepairing } from "../begun-hop";
import type { RunState } from "../run-state";
import { describeChange, observedNodes } from "./changed-nodes";
import { isExempt } from "./pod-faults";
import { nameOf } from "../../model/text";
import { isCrashLooping } from "../../workloads/failing-pods";
import { isActive, type PodFacts } from "../../workloads/pod";
import { templateKey, workloadName, workloadOf } from "../../workloads/workload";

/** The values that name the pod's workload in an error, and the command that accepts its loss. */
export function valuesFor({ request }: RunState, pod: PodFacts) {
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
  if (isRepairing(run)) return;
  // This includes a node that is gone: an autoscaler removes one that its pods have left.
  for (const changed of continuedHop(run)?.nodes ?? []) {
    const { node, fault } = changed;
    if (fault === undefined) continue;
    const request = (): Promise<readonly PodFacts[]> => run.ports.kubernetes.listPods({}, "watch");
    const all = await withRetry(run.ports, { node, what: "the pods to be listed", request });
    const pods = all.filter(
      (pod) => isActive(pod) && templateKey(pod) === fault.template && !isExempt(run, pod),
    );
    const [pod] = pods;
    if (pod === undefined || (fault.isNodeBound && worksAgain(run, node, pods))) continue;
    throw new UpgradeError("CHANGE_BREAKS_PODS", {
      values: {
        ...valuesFor(run, pod),
        node,
        change: describeChange(run, changed),
        symptom: "an earlier run saw its pod fail",
        evidence: "the same template worked on an unchanged node",
      },
    });
  }
}

/** A pod that has stayed on the changed node shows by itself whether the cause is gone. */
function worksAgain(run: RunState, node: string, pods: readonly PodFacts[]): boolean {
  if (observedNodes(run, "under-way").every((each) => each.node !== node)) return false;
  const now = timeOfDay(run.ports.clock);
  return pods.some((pod) => pod.node === node && pod.ready && !isCrashLooping(pod, now));
}
