import type { WorkloadRollout } from "../model/unresolved";

const maxLength = 5_120;

/** The rollouts that fit into the run record. Those that can be undone, have failed or have begun are dropped last. */
export function fitRollouts(rollouts: readonly WorkloadRollout[]): readonly WorkloadRollout[] {
  let length = 0;
  return rollouts
    .toSorted((left, right) => rankOf(left) - rankOf(right))
    .filter((rollout) => {
      length += JSON.stringify(rollout).length;
      return length <= maxLength;
    });
}

function rankOf({ isOfTalos, isSuspect, after }: WorkloadRollout): number {
  return [isOfTalos, isSuspect === true, after !== undefined, true].indexOf(true);
}
