import { actAs, actorOf } from "./record";
import type { SimulatedCluster, SimulatedNode } from "./types";
import { ClusterError } from "./cluster-error";

/** A process in simulated time. Each yielded number is a delay in milliseconds. */
export type Procedure<T = void> = Generator<number, T, undefined>;

/** Runs a procedure to completion as the current actor, regardless of the state of any node. */
export function runProcedure<T>(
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
      runProcedure(sim, procedure, onEnd);
    });
  });
}

/** Runs a procedure until the node goes down or reboots, or `isCurrent` returns false. */
export function runOnNode(
  sim: SimulatedCluster,
  node: SimulatedNode,
  procedure: Procedure,
  isCurrent: () => boolean = () => true,
): void {
  const { bootId } = node;
  runProcedure(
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
 * Runs a procedure that a client waits for. Rejects with ClusterError `unavailable` if the node goes down, or with
 * the error that the procedure throws.
 */
export function runRequest<T>(
  sim: SimulatedCluster,
  node: SimulatedNode,
  procedure: Procedure<T>,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const withResult = function* (): Procedure {
      try {
        resolve(yield* unlessDown(node, procedure));
      } catch (error) {
        reject(error instanceof Error ? error : new Error(String(error)));
      }
    };
    runProcedure(sim, withResult());
  });
}

function* unlessDown<T>(node: SimulatedNode, procedure: Procedure<T>): Procedure<T> {
  const { bootId } = node;
  requireUp(node);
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

/** @throws ClusterError `unavailable` if the node is down. */
export function requireUp(node: SimulatedNode): void {
  if (!node.isUp) throw unavailable(node);
}
