import type { BlockingPdb } from "../disruption/pdb-outlook";
import type { Message } from "../errors/message";
import { type RepairableUpgrade, withRepairAdvice } from "../plan/declared-repair";
import { failureReason } from "../workloads/failing-pods";
import { isUnreadySince } from "../workloads/past-failures";
import type { PodFacts } from "../workloads/pod";
import { templateKey } from "../workloads/workload";

/** Appends how to make the upgrade a repair, if the PDB blocks a drain because pods fail. `now` is the cluster's time. */
export function withPdbRepairAdvice(
  advice: Message,
  { pdb, outlook }: BlockingPdb,
  upgrade: RepairableUpgrade & { readonly now: number },
): Message {
  const { unreadyPods = [] } = pdb;
  const isFailing = (pod: PodFacts): boolean => failureReason(pod, upgrade.now) !== undefined;
  if (outlook !== "degraded" && !unreadyPods.some(isFailing)) return advice;
  const { unsteadyTemplates = [], upgradeBeganAt = -Infinity } =
    upgrade.unresolved?.hopAtStart ?? {};
  const wasBroken = (pod: PodFacts): boolean =>
    isUnreadySince(pod, upgradeBeganAt) ||
    unsteadyTemplates.some((each) => each.wasBroken && each.template === templateKey(pod));
  return withRepairAdvice(advice, upgrade, { isOlderFailure: unreadyPods.some(wasBroken) });
}
