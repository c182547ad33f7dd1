import { internalsOf } from "./internals";
import type { LogEntry, SimulatedCluster, SimulatedChange } from "./types";

/** Notifies all listeners. Changes that a listener makes are queued and delivered afterwards. */
export function notifyListeners(sim: SimulatedCluster, change: SimulatedChange): void {
  const { pendingChanges } = internalsOf(sim);
  pendingChanges.push(change);
  if (pendingChanges.length > 1) return;
  try {
    for (let next = pendingChanges[0]; next !== undefined; next = pendingChanges[0]) {
      for (const listener of [...sim.listeners]) listener(next);
      pendingChanges.shift();
    }
  } finally {
    pendingChanges.length = 0;
  }
}

/** Logs a client request that changes the cluster. */
export function recordMutation(
  sim: SimulatedCluster,
  entry: Omit<LogEntry, "at" | "isMutation">,
): void {
  record(sim, { ...entry, at: sim.clock.now(), isMutation: true });
}

function record(sim: SimulatedCluster, anonymous: LogEntry): void {
  const by = actorOf(sim);
  const entry = by === undefined ? anonymous : { by, ...anonymous };
  sim.log.push(entry);
  notifyListeners(sim, { kind: "log", entry });
}

/** Logs an event that is not a mutation, such as a boot, a backup or a rejected request. */
export function recordEvent(
  sim: SimulatedCluster,
  entry: Omit<LogEntry, "at" | "isMutation">,
): void {
  record(sim, { ...entry, at: sim.clock.now(), isMutation: false });
}

/** The current actor. Undefined is the client under test, whose actions the invariant checker evaluates. */
export function actorOf(sim: SimulatedCluster): string | undefined {
  return internalsOf(sim).actor;
}

/** Runs a synchronous action as another actor. */
export function actAs<T>(sim: SimulatedCluster, actor: string | undefined, act: () => T): T {
  const internals = internalsOf(sim);
  const { actor: former } = internals;
  internals.actor = actor;
  try {
    return act();
  } finally {
    internals.actor = former;
  }
}
