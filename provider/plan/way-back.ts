import { isSameMachine } from "../model/node";
import type { Hop } from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { ClusterSnapshot } from "../model/snapshot";
import type { WayBack } from "../model/unresolved";
import { isOlder, minorOf } from "../model/version";
import { kubernetesDowngrades, talosDowngrades } from "./path/downgrades";
import { findPath } from "./path/find-path";
import type { Path, PathRequest } from "./path/search-space";

interface PathFacts {
  readonly snapshot: Pick<ClusterSnapshot, "nodes">;
  readonly matrix: SupportMatrix;
  readonly wayBack: WayBack | undefined;
}

/** `findPath`, which may also take the way back from a failed hop. All other limits of a downgrade still apply. */
export function findPathOrWayBack(request: PathRequest, facts: PathFacts): Path {
  const { matrix, wayBack } = facts;
  if (wayBack === undefined || !requestsWayBack(request, wayBack, facts))
    return findPath(request, matrix);
  const isTalos = wayBack.kind === "talos";
  const others = isTalos ? kubernetesDowngrades(request) : talosDowngrades(request);
  if (others.length === 0)
    return findPath({ ...request, allow: [...request.allow, "downgrade"] }, matrix);
  const path = findPath(request, matrix);
  if (path.kind !== "refused") return path;
  // Only the other component is in the way. The refusal of this one would offer to install the failed version.
  const own = isTalos ? "TALOS_DOWNGRADE" : "KUBERNETES_DOWNGRADE";
  const refusals = path.refusals.filter(({ code }) => code !== own);
  return refusals.length === 0 ? path : { ...path, refusals };
}

/** Whether the hops downgrade nothing else. To return to supported versions, a path can take back more than was requested. */
export function takesOnlyWayBack(
  hops: readonly Hop[],
  request: PathRequest,
  facts: Omit<PathFacts, "matrix">,
): boolean {
  const { wayBack } = facts;
  if (wayBack === undefined || !requestsWayBack(request, wayBack, facts)) return false;
  const downgrades = hops.filter(({ hazards }) => hazards.includes("downgrade"));
  return downgrades.every((hop) => hop.kind === wayBack.kind && returnsToStart(hop, wayBack));
}

function returnsToStart(hop: Hop, { kind, from, nodes }: WayBack): boolean {
  if (kind === "kubernetes") return hop.to === from;
  return hop.changes.every((change) => {
    if (!isOlder(change.to, change.from)) return true;
    return (
      "node" in change && nodes.some((each) => each.node === change.node && each.from === change.to)
    );
  });
}

/** Whether each requested downgrade of the hop's component undoes a change of that hop. */
function requestsWayBack(
  request: PathRequest,
  wayBack: WayBack,
  { snapshot }: Pick<PathFacts, "snapshot">,
): boolean {
  const { kind, failed, from, nodes } = wayBack;
  if (kind === "kubernetes") {
    const isPatch = from !== undefined && minorOf(from) === minorOf(failed);
    const running = request.nodes.flatMap(({ kubernetes }) => kubernetes);
    const isOfHop = running.every((version) => version === failed || version === from);
    return isPatch && isOfHop && request.kubernetes === from;
  }
  const downgrades = talosDowngrades(request);
  const undone = downgrades.filter(({ node: { name }, running, target }) => {
    const changed = nodes.find(({ node }) => node === name);
    const live = snapshot.nodes.find((node) => node.name === name);
    if (changed?.from !== target || running !== failed || live === undefined) return false;
    const { systemUuid = "", nodeId } = changed;
    return isSameMachine(live, { systemUuid, ...(nodeId !== undefined && { nodeId }) });
  });
  return undone.length > 0 && undone.length === downgrades.length;
}
