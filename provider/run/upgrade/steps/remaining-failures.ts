import { begunRollouts, isSameWorkload } from "../../../model/changes/kubernetes-change";
import { listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { failureReason } from "../../../workloads/failing-pods";
import { isActive } from "../../../workloads/pod";
import { workloadName, workloadOf } from "../../../workloads/workload";
import { clusterNow } from "../../job/cluster-time";
import { exemptionOf } from "../../job/owners/excuse";
import type { RunState } from "../../job/run-state";
import { requireRollouts } from "../manifests/verify-rollouts";

/**
 * Call once every check has passed. An add-on that the upgrade has rolled out must work, whenever it began to fail. Other
 * failing workloads are named, so that "Done" does not vouch for them.
 *
 * @throws UpgradeError ROLLOUT_FAILED.
 */
export async function judgeRemainingFailures(run: RunState): Promise<void> {
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}, "watch"))) ?? [];
  const failing = pods
    .filter((pod) => isActive(pod) && exemptionOf(run.request, pod) === undefined)
    .filter((pod) => failureReason(pod, clusterNow(run)) !== undefined);
  if (failing.length === 0) return;
  const rollouts = begunRollouts(run.hopRecord.current?.kubernetes).filter((rollout) =>
    failing.some((pod) => isSameWorkload(workloadOf(pod), rollout)),
  );
  await requireRollouts(run, rollouts);
  const names = listed([...new Set(failing.map(workloadName))].toSorted());
  run.ports.reporter.warn(
    `Pods of these workloads are failing, but nothing shows that this upgrade is the cause: ${names}.`,
  );
}
