import type { Request } from "../model/request";
import type { BegunHop, BegunUpgrade, WayBack } from "../model/unresolved";
import { parseUrn } from "../model/urn";
import { isOlder } from "../model/version";

type Requester = Pick<Request, "urn">;

/** Undefined unless a run has failed on the last hop, or on one that it repairs. A stop or a kill is no failure. */
export function findWayBack(hop: BegunHop | undefined, request: Requester): WayBack | undefined {
  if (hop?.failure === undefined || isOfOtherStack(hop, request)) return undefined;
  const upgrades = upgradesOf(hop);
  return upgrades.length === 0 ? undefined : { kind: hop.kind, upgrades };
}

/** The upgrades of the unfinished update. */
export function upgradesOf(hop: BegunHop | undefined): readonly BegunUpgrade[] {
  return hop?.upgrades ?? [];
}

/** What the record of the next change needs for `findWayBack`. The change may also be a downgrade, or keep the version. */
export function wayBackFields(
  last: BegunHop | undefined,
  change: BegunUpgrade,
  request: Requester,
): { readonly stack: string | undefined; readonly upgrades: readonly BegunUpgrade[] } {
  const upgrades = last === undefined || isOfOtherStack(last, request) ? [] : [...upgradesOf(last)];
  const isKnown = upgrades.some(
    (each) => each.kind === change.kind && each.from === change.from && each.to === change.to,
  );
  if (!isKnown && isOlder(change.from, change.to)) upgrades.push(change);
  return { stack: stackOf(request), upgrades };
}

/** A second stack that still requests the old version would undo every retry of the first. */
function isOfOtherStack({ stack }: BegunHop, request: Requester): boolean {
  const own = stackOf(request);
  return stack !== undefined && own !== undefined && stack !== own;
}

/** Undefined for the command line. */
function stackOf({ urn }: Requester): string | undefined {
  const { project, stack } = parseUrn(urn);
  return project && stack ? `${project}/${stack}` : undefined;
}
