import type { Hop } from "../model/plan";
import { ifSameHop, type Unresolved } from "../model/unresolved";
import { isRollback, type Repair } from "../state/repair";

interface Situation {
  /** Present if the plan starts with a revert or a repair. */
  readonly repair?: Partial<Pick<Repair, "precedes" | "continues">> | undefined;
  readonly unresolved?: Pick<Unresolved, "hopAtStart"> | undefined;
}

/** Whether refusing the hop would leave the cluster on a version that has failed, or between two versions. */
export function isOnWayOut(
  { repair, unresolved }: Situation,
  hop: Pick<Hop, "kind" | "to"> | undefined,
): boolean {
  return repair !== undefined || ifSameHop(unresolved?.hopAtStart, hop) !== undefined;
}

/**
 * Whether each of the hops that a check protects has begun, or is part of a revert or a repair. An ordinary hop that
 * follows one of those must pass the check like any other.
 */
export function areAllOnWayOut(
  { repair, unresolved, plan }: Situation & { readonly plan: { readonly hops: readonly Hop[] } },
  protectedHops: readonly Hop[] = plan.hops,
): boolean {
  const spansComponents = (repair?.precedes ?? repair?.continues) !== undefined;
  const isPartOfRepair = (hop: Hop): boolean =>
    repair !== undefined && (spansComponents || hop.kind === plan.hops[0]?.kind || isRollback(hop));
  return (
    isOnWayOut({ repair, unresolved }, plan.hops[0]) &&
    protectedHops.every((hop) => isPartOfRepair(hop) || ifSameHop(unresolved?.hopAtStart, hop))
  );
}
