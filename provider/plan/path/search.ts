import type { SupportMatrix } from "../../model/releases";
import {
  buildSearchSpace,
  type ClusterState,
  type PathRequest,
  type SearchSpace,
  stateOf,
  targetOf,
  violationOf,
} from "./search-space";
import {
  addCosts,
  compareCosts,
  type Cost,
  kubernetesMoves,
  type Move,
  noCost,
  type TalosMove,
  talosMoves,
} from "./moves";

/** A move and the state that it starts from. */
export interface Stage {
  readonly before: ClusterState;
  readonly move: Move;
}

/**
 * The cheapest path from a state to the request that ends within the support matrix, or undefined if there is none.
 * Ties go to the path that downgrades Talos or finishes a Talos hop first, and upgrades Kubernetes next. The result
 * depends only on the state, so searching again from any step yields the rest of the path.
 */
export function search(start: ClusterState, space: SearchSpace): readonly Stage[] | undefined {
  const remaining = memoizeRemainingCost(space);
  if (remaining(start) === undefined) return undefined;
  const stages: Stage[] = [];
  let before = start;
  while (!isReached(before, space)) {
    const move = bestMove(before, space, remaining);
    if (move === undefined) return undefined;
    stages.push({ before, move });
    before = move.after;
  }
  return stages;
}

type Remaining = (state: ClusterState) => Cost | undefined;

function memoizeRemainingCost(space: SearchSpace): Remaining {
  const known = new Map<string, Cost | undefined>();
  return function remaining(state) {
    if (known.has(state.key)) return known.get(state.key);
    // Breaks cycles: a path that revisits a state is never the cheapest.
    known.set(state.key, undefined);
    const cost = isReached(state, space)
      ? noCost
      : movesOf(state, space)
          .map((move) => costOf(move, remaining))
          .filter((found) => found !== undefined)
          .toSorted(compareCosts)[0];
    known.set(state.key, cost);
    return cost;
  };
}

function bestMove(state: ClusterState, space: SearchSpace, remaining: Remaining): Move | undefined {
  const best = remaining(state);
  if (best === undefined) return undefined;
  const cheapest = movesOf(state, space)
    .filter((move) => {
      const cost = costOf(move, remaining);
      return cost !== undefined && compareCosts(cost, best) === 0;
    })
    .toSorted(compareMoves);
  const repairs = cheapest.filter((move) => repairsFailure(move, state, space));
  const repair =
    repairs.find(({ kind }) => kind === space.request.failedUpdate?.kind) ?? repairs[0];
  if (repair !== undefined) return repair;
  const talos = cheapest.find((move) => move.kind === "talos");
  const kubernetes = cheapest.find((move) => move.kind === "kubernetes");
  if (talos === undefined || kubernetes === undefined || isRollback(talos)) return cheapest[0];
  // The run record has the way back of one hop, so another must not overtake it.
  if (kubernetes.to.version === space.request.begunKubernetes) return kubernetes;
  if (hasBegun(talos, state)) return talos;
  const isHalfDone = state.kubernetes.includes(kubernetes.to);
  return activatesStaged(talos, space) && !isHalfDone ? talos : cheapest[0];
}

/** Whether the move leaves a version that the failed update has installed. */
function repairsFailure(move: Move, state: ClusterState, { request }: SearchSpace): boolean {
  if (request.failedUpdate === undefined) return false;
  const left = move.kind === "talos" ? move.moving.map(({ talos }) => talos) : state.kubernetes;
  return request.failedUpdate.upgrades
    .filter(({ kind, to }) => kind === move.kind && to !== move.to.version)
    .some(({ to }) => left.some(({ version }) => version === to));
}

/**
 * Whether some nodes are ahead on this hop. Their manifests may not suit the others: from Talos 1.10, kube-proxy mounts
 * a path that 1.9 lacks (siderolabs/talos#10886).
 */
function hasBegun({ to, moving }: TalosMove, { groups }: ClusterState): boolean {
  const hasArrived = groups.some(
    (group) => group.isRequested && group.talos === to && !moving.includes(group),
  );
  const entersMinor = moving.some(({ talos }) => talos.minor < to.minor);
  return hasArrived || (entersMinor && groups.some(({ talos }) => talos.minor >= to.minor));
}

/** Whether the hop activates staged configurations, which would otherwise need reboots of their own. */
function activatesStaged({ moving }: TalosMove, { request }: SearchSpace): boolean {
  return (request.staged ?? []).some(({ role, talos }) =>
    moving.some((group) => group.role === role && group.talos.version === talos),
  );
}

function movesOf(state: ClusterState, space: SearchSpace): readonly Move[] {
  return [...kubernetesMoves(state, space), ...talosMoves(state, space)];
}

function costOf(move: Move, remaining: Remaining): Cost | undefined {
  const rest = remaining(move.after);
  return rest === undefined ? undefined : addCosts(move.cost, rest);
}

/** A Talos downgrade first, then Kubernetes, then what is least hazardous, then the smallest step. */
function compareMoves(left: Move, right: Move): number {
  if (isRollback(left) !== isRollback(right)) return isRollback(left) ? -1 : 1;
  if (left.kind !== right.kind) return left.kind === "kubernetes" ? -1 : 1;
  return left.hazards.length - right.hazards.length || left.to.rank - right.to.rank;
}

/** Its nodes are likely to be unhealthy on their version, which would stop any other hop. */
function isRollback(move: Move): boolean {
  return move.kind === "talos" && move.isDowngrade;
}

/** Whether the state matches the request and is within the support matrix. */
function isReached(state: ClusterState, space: SearchSpace): boolean {
  const { requestedKubernetes } = space;
  const hasKubernetes =
    requestedKubernetes === undefined ||
    state.kubernetes.every((point) => point === requestedKubernetes);
  const hasTalos = state.groups.every((group) => {
    const target = targetOf(group, space);
    return target === undefined || (group.talos === target && !group.waitsForImage);
  });
  return hasKubernetes && hasTalos && violationOf(state) === 0;
}

export function hasPath(request: PathRequest, matrix: SupportMatrix): boolean {
  const space = buildSearchSpace(request, matrix);
  return search(stateOf(request.nodes, space), space) !== undefined;
}
