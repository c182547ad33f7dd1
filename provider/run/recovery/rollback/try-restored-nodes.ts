import type { UpgradeError } from "../../../errors/upgrade-error";
import { isServing, type PodFacts } from "../../../workloads/pod";
import { isStateful, workloadName, workloadOf } from "../../../workloads/workload";
import { checksFailedError } from "../../cluster/checks/checks";
import { isConfirmedOfPods, type ObservedRegression } from "../../job/owners/judge";
import { canMove, type TestResult, tryOnRestoredNode } from "../../analysis/signals/counter-test";
import { readPlacement } from "../../cluster/drain/move-pods";
import { listTemplate } from "../../analysis/signals/pod-signal";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import type { RunState } from "../../job/run-state";

export interface RestoredNodeTest {
  /** The workloads that could not be tried without an outage. */
  readonly untested: readonly string[];
  /** Present if one still fails there. */
  readonly problem?: UpgradeError;
}

/**
 * Tries the workloads that have left these nodes on one of them again. What broke them may have been the reboot.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, RUN_STOPPED, LEASE_LOST.
 */
export async function tryRestoredNodes(
  run: RunState,
  regressions: readonly ObservedRegression[],
  restored: readonly string[],
): Promise<RestoredNodeTest> {
  const untested: string[] = [];
  for (const regression of regressions.filter(isConfirmedOfPods)) {
    const pods = await listTemplate(run, regression.subject);
    const [pod] = pods;
    if (pod === undefined || pods.some((each) => restored.includes(each.node) && each.ready))
      continue;
    const result = canLoseOne(pod, pods) ? await tryPod(run, pod, regression, restored) : undefined;
    if (result?.outcome === "keeps-failing") {
      const what = `${workloadName(pod)} to work after the rollback`;
      return { untested, problem: checksFailedError({ what }, result.detail, "") };
    }
    if (result?.outcome !== "works") untested.push(workloadName(pod));
  }
  return { untested };
}

function canLoseOne(pod: PodFacts, pods: readonly PodFacts[]): boolean {
  return pods.length > 1 && pods.every(isServing) && !isStateful(workloadOf(pod));
}

async function tryPod(
  run: RunState,
  pod: PodFacts,
  { steadyMs = minSteadyMs }: ObservedRegression,
  restored: readonly string[],
): Promise<TestResult | undefined> {
  const placement = await readPlacement(run, pod, new Set());
  const test = { ...placement, fault: { pod, symptom: "unsteady" as const }, steadyMs };
  if (!canMove(test) || !test.targets.some((node) => restored.includes(node))) return undefined;
  return tryOnRestoredNode(run, test, restored);
}
