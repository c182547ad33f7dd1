import type { Focus } from "../../../observe/settled-workers";
import { succeeds } from "../../../ports/waiting";
import type { UpgradeRun } from "../../job/run-state";

/** Parallel upgrades share observations. Each reads everything that any of its callers needs. */
export function sharedObservations(observe: UpgradeRun["observe"]): UpgradeRun["observe"] {
  const requested: (Focus | undefined)[] = [];
  const next = oneAtATime(() => observe(widest(requested.splice(0))));
  return (focus) => {
    requested.push(focus);
    return next();
  };
}

function widest(all: readonly (Focus | undefined)[]): Focus | undefined {
  if (!all.every((focus) => focus !== undefined)) return undefined;
  return {
    isSafetyCheck: all.some(({ isSafetyCheck }) => isSafetyCheck),
    nodes: all.flatMap(({ nodes = [] }) => nodes),
  };
}

/** Runs one call at a time. Callers that arrive meanwhile share the next call, so no result predates its request. */
export function oneAtATime<T>(call: () => Promise<T>): () => Promise<T> {
  let running: Promise<void> | undefined;
  let next: Promise<T> | undefined;
  const begin = (): Promise<T> => {
    const result = call();
    running = succeeds(result).then(() => (running = undefined));
    return result;
  };
  return () => {
    if (next !== undefined) return next;
    if (running === undefined) return begin();
    next = running.then(() => {
      next = undefined;
      return begin();
    });
    return next;
  };
}
