import type { Hop } from "../model/plan";
import { ifSameHop, type Unresolved } from "../model/unresolved";

interface Situation {
  /** Present if the plan starts with a revert or a repair. */
  readonly repair?: object | undefined;
  readonly unresolved?: Pick<Unresolved, "hopAtStart"> | undefined;
}

/** Whether refusing the hop would leave the cluster on a version that has failed, or between two versions. */
export function isOnWayOut(
  { repair, unresolved }: Situation,
  hop: Pick<Hop, "kind" | "to"> | undefined,
): boolean {
  return repair !== undefined || ifSameHop(unresolved?.hopAtStart, hop) !== undefined;
}
