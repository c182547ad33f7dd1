import type { Unresolved } from "../../model/unresolved";
import type { OpenCluster } from "../connect/dependencies";
import { UpgradeError } from "../../errors/upgrade-error";
import { isFailing } from "../../model/regression";
import { unlessPortError } from "../../ports";
import { isActive } from "../../workloads/pod";
import { templateKey } from "../../workloads/workload";

/**
 * The error of an update that may start no run, if the pods on which the last run has failed are still down. Waiting for
 * a maintenance window would otherwise report success during that outage.
 */
export async function findLastingRegression(
  { hopAtStart: hop }: Unresolved,
  { kubernetes }: Pick<OpenCluster, "kubernetes">,
): Promise<UpgradeError | undefined> {
  const failing =
    hop?.regressions?.filter((each) => each.signal === "pods" && isFailing(each)) ?? [];
  if (failing.length === 0) return undefined;
  const pods = await unlessPortError(kubernetes.listPods({}));
  const down = pods?.filter((pod) => isActive(pod) && !pod.ready).map(templateKey);
  const lasting = failing.find(({ subject }) => down === undefined || down.includes(subject));
  return (
    lasting && new UpgradeError("CHANGED_NODE_UNHEALTHY", { values: { symptom: lasting.symptom } })
  );
}
