import { type ClusterState, type SearchSpace, violationOf } from "./search-space";
import {
  addCosts,
  compareCosts,
  type Cost,
  kubernetesMoves,
  type Move,
  noCost,
  talosMoves,
} from "./moves";

/** One move with the state in which it is made. */
export interface Stage {
  readonly before: ClusterState;
  readonly move: Move;
}

/**
 * The cheapest way from a state to the request, inside the matrix at its end; undefined if there is none. Of equal
 * ways the one that moves Kubernetes first. It depends on the state alone, so the search on the way gives the rest
 * of it.
 */
export function search(start: ClusterState, space: SearchSpace): readonly Stage[] | undefined {
  const remaining = createMemory(space);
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

function createMemory(space: SearchSpace): Remaining {
  const known = new Map<string, Cost | undefined>();
  return function remaining(state) {
    if (known.has(state.key)) return known.get(state.key);
    // A state met again while its own cost is sought lies on no cheapest way.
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
  return movesOf(state, space)
    .filter((move) => {
      const cost = costOf(move, remaining);
      return cost !== undefined && compareCosts(cost, best) === 0;
    })
    .toSorted(compareMoves)[0];
}

function movesOf(state: ClusterState, space: SearchSpace): readonly Move[] {
  return [...kubernetesMoves(state, space), ...talosMoves(state, space)];
}

function costOf(move: Move, remaining: Remaining): Cost | undefined {
  const rest = remaining(move.after);
  return rest === undefined ? undefined : addCosts(move.cost, rest);
}

/** Kubernetes first, then what is least hazardous, then the smallest step. */
function compareMoves(left: Move, right: Move): number {
  if (left.kind !== right.kind) return left.kind === "kubernetes" ? -1 : 1;
  return left.hazards.length - right.hazards.length || left.to.rank - right.to.rank;
}

/** Nothing is left to move, and what runs lies inside the matrix. */
function isReached(
  state: ClusterState,
  { requestedTalos, requestedKubernetes }: SearchSpace,
): boolean {
  const hasKubernetes =
    requestedKubernetes === undefined ||
    state.kubernetes.every((point) => point === requestedKubernetes);
  const hasTalos =
    requestedTalos === undefined ||
    state.groups.every(
      ({ isRequested, talos, waitsForImage }) =>
        !isRequested || (talos === requestedTalos && !waitsForImage),
    );
  return hasKubernetes && hasTalos && violationOf(state) === 0;
}
