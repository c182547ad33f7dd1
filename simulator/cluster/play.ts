import { actAs, actorOf } from "./record";
import type { SimulatedCluster, SimulatedNode } from "./types";
import { ClusterError } from "./cluster-error";

/** What happens over time: each yielded number is a wait in milliseconds. */
export type Procedure<T = void> = Generator<number, T, undefined>;

/** Plays a story to its end in the name of the present actor. It does not depend on any node being up. */
export function play<T>(
  sim: SimulatedCluster,
  procedure: Procedure<T>,
  onEnd?: (result: T) => void,
): void {
  const next = procedure.next();
  if (next.done === true) {
    onEnd?.(next.value);
    return;
  }
  const actor = actorOf(sim);
  sim.clock.after(next.value, () => {
    actAs(sim, actor, () => {
      play(sim, procedure, onEnd);
    });
  });
}

/** Plays a story on a node until that goes down or boots, or `isCurrent` says no. */
export function playOn(
  sim: SimulatedCluster,
  node: SimulatedNode,
  procedure: Procedure,
  isCurrent: () => boolean = () => true,
): void {
  const { bootId } = node;
  play(
    sim,
    during(procedure, () => node.isUp && node.bootId === bootId && isCurrent()),
  );
}

function* during(procedure: Procedure, isCurrent: () => boolean): Procedure {
  for (let next = procedure.next(); next.done !== true; next = procedure.next()) {
    yield next.value;
    if (!isCurrent()) return;
  }
}

/**
 * Plays what a caller waits for on a node. Rejects with WorldError `unavailable` when the node goes down, and with
 * what the story throws.
 */
export function answer<T>(
  sim: SimulatedCluster,
  node: SimulatedNode,
  procedure: Procedure<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const told = function* (): Procedure {
      try {
        resolve(yield* unlessDown(node, procedure));
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    };
    play(sim, told());
  });
}

function* unlessDown<T>(node: SimulatedNode, procedure: Procedure<T>): Procedure<T> {
  const { bootId } = node;
  demandUp(node);
  let next = procedure.next();
  while (next.done !== true) {
    yield next.value;
    if (!node.isUp || node.bootId !== bootId) {
      procedure.return(undefined as T);
      throw unavailable(node);
    }
    next = procedure.next();
  }
  return next.value;
}

function unavailable(node: SimulatedNode): ClusterError {
  return new ClusterError(
    "unavailable",
    `connection error: desc = "transport: Error while dialing: dial tcp ${node.address}:50000: connect: connection refused"`,
  );
}

/** Throws WorldError `unavailable` for a node on which nothing answers. */
export function demandUp(node: SimulatedNode): void {
  if (!node.isUp) throw unavailable(node);
}
