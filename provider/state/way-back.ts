import type { Hop } from "../model/plan";
import type { Request } from "../model/request";
import type { BegunHop, WayBack } from "../model/unresolved";
import { parseUrn } from "../model/urn";
import type { Version } from "../model/version";
import { isRollback } from "./repair";

type Requester = Pick<Request, "urn">;

/** Undefined unless a run has failed on the last hop, or has begun to undo such a hop. A stop or a kill is no failure. */
export function findWayBack(hop: BegunHop | undefined, request: Requester): WayBack | undefined {
  if (hop === undefined || isOfOtherStack(hop, request)) return undefined;
  if (hop.reverts !== undefined) return hop.reverts;
  if (hop.kind === "reboot" || !hop.isUpgrade || hop.failure === undefined) return undefined;
  const changed = hop.kind === "talos" ? hop.nodes : [];
  const nodes = changed.map(({ node, from, systemUuid, nodeId }) => ({
    node,
    from,
    systemUuid,
    nodeId,
  }));
  return { kind: hop.kind, failed: hop.to, from: hop.from, nodes };
}

interface NextChange {
  /** The version that its hop started from. */
  readonly from: Version | undefined;
  /** The pending hops, including its own. */
  readonly hops: readonly Hop[];
  readonly request: Requester;
}

/** What the record of the next hop needs for `findWayBack`. It replaces the record of the failed hop. */
export function wayBackFields(
  last: BegunHop | undefined,
  { from, hops, request }: NextChange,
): Pick<BegunHop, "from" | "stack" | "reverts"> {
  const reverts = hops.some(isRollback) ? findWayBack(last, request) : undefined;
  return { from, stack: stackOf(request), reverts };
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
