import type { Damage } from "../model/damage";
import type { PodFacts } from "./pod";
import { workloadKey, workloadOf } from "./workload";

/** Whether the pod may fail until a repair has finished. */
export function includesPod(damage: Damage | undefined, pod: PodFacts): boolean {
  if (damage === undefined) return false;
  return damage.includesPodsOn(pod.node) || damage.includesWorkload(workloadKey(workloadOf(pod)));
}
