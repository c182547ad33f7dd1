import { internalsOf } from "./internals";
import type { LogEntry, SimulatedCluster, SimulatedChange } from "./types";

/** Tells every listener of a change. What listeners change themselves is told afterwards. */
export function announce(sim: SimulatedCluster, change: SimulatedChange): void {
  const { untold } = internalsOf(sim);
  untold.push(change);
  if (untold.length > 1) return;
  try {
    for (let next = untold[0]; next !== undefined; next = untold[0]) {
      for (const listener of [...sim.listeners]) listener(next);
      untold.shift();
    }
  } finally {
    untold.length = 0;
  }
}

/** Something a caller asked for and that changes the cluster. */
export function recordMutation(
  sim: SimulatedCluster,
  entry: Omit<LogEntry, "at" | "isMutation">,
): void {
  record(sim, { ...entry, at: sim.clock.now(), isMutation: true });
}

function record(sim: SimulatedCluster, told: LogEntry): void {
  const by = actorOf(sim);
  const entry = by === undefined ? told : { by, ...told };
  sim.log.push(entry);
  announce(sim, { kind: "log", entry });
}

/** Something that happened: a boot, a backup, a refusal. */
export function recordFact(
  sim: SimulatedCluster,
  entry: Omit<LogEntry, "at" | "isMutation">,
): void {
  record(sim, { ...entry, at: sim.clock.now(), isMutation: false });
}

/** Who acts on the world just now; undefined is the caller whose acts the referee judges. */
export function actorOf(sim: SimulatedCluster): string | undefined {
  return internalsOf(sim).actor;
}

/** Does something at once in the name of another actor. */
export function actAs<T>(sim: SimulatedCluster, actor: string | undefined, act: () => T): T {
  const inside = internalsOf(sim);
  const { actor: former } = inside;
  inside.actor = actor;
  try {
    return act();
  } finally {
    inside.actor = former;
  }
}
