import { patchChanges } from "../../../model/changes/hop-changes";
import { controlPlaneNames } from "../../../model/node";
import { nameOf } from "../../../model/text";
import { slowLoopMs } from "../../../workloads/failing-pods";
import type { PodFacts } from "../../../workloads/pod";
import { checksFailedError } from "../../cluster/checks/checks";
import { awaitPods, isFailingPod } from "../../cluster/workloads/await-pods";
import { workingMs } from "../../cluster/workloads/pod-history";
import { isOverruled } from "../../job/allow/overruling";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import type { RunState } from "../../job/run-state";

const what = "the new control plane to keep running";

/**
 * Requires that the components which the upgrade has patched outlive their last exit. One in a crash loop passes every
 * other check between two exits.
 *
 * @throws UpgradeError CHECKS_FAILED, CLUSTER_CALL_FAILED, RUN_STOPPED.
 */
export async function requireSteadyControlPlane(run: RunState): Promise<void> {
  const patched = patchChanges(run.hopRecord.current, "control-plane").flatMap(({ node }) =>
    controlPlaneNames.map((name) => `kube-system/${name}-${node}`),
  );
  if (patched.length === 0 || isOverruled(run, "control-plane-components")) return;
  // The reboot of its node is no exit of its own.
  const steadyMs = (pod: PodFacts): number =>
    run.changes.upgraded.has(pod.node) ? 0 : slowLoopMs(pod);
  const isExiting = (pod: PodFacts): boolean =>
    patched.includes(nameOf(pod)) &&
    (isFailingPod(run, pod) || workingMs(run, pod) < steadyMs(pod));
  const exiting = (await listPodsWithRetry(run, {}, "watch")).filter(isExiting);
  const problem = await awaitPods(run, {
    what,
    deadlineMs: run.request.timeouts.verifyMs + Math.max(0, ...exiting.map(steadyMs)),
    problemOf: (pod) => (isExiting(pod) ? `pod ${nameOf(pod)} keeps exiting` : undefined),
  });
  if (problem !== undefined) throw checksFailedError({ what }, problem.reason, "");
}
