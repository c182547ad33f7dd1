import { listed } from "../../../model/text";
import { unlessPortError } from "../../../ports";
import { failureReason } from "../../../workloads/failing-pods";
import { isActive } from "../../../workloads/pod";
import { workloadName } from "../../../workloads/workload";
import { clusterNow } from "../../job/cluster-time";
import { exemptionOf } from "../../job/owners/excuse";
import type { RunState } from "../../job/run-state";

/** Names the workloads that fail although every check has passed, so that "Done" does not vouch for them. */
export async function reportToleratedFailures(run: RunState): Promise<void> {
  const pods = (await unlessPortError(run.ports.kubernetes.listPods({}, "watch"))) ?? [];
  const failing = pods
    .filter((pod) => isActive(pod) && exemptionOf(run.request, pod) === undefined)
    .filter((pod) => failureReason(pod, clusterNow(run)) !== undefined);
  if (failing.length === 0) return;
  const names = listed([...new Set(failing.map(workloadName))].toSorted());
  run.ports.reporter.warn(
    `Pods of these workloads are failing, but nothing shows that this upgrade is the cause: ${names}.`,
  );
}
