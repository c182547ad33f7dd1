import type { RunState } from "../../job/run-state";
import { stopError } from "../../job/stopping";
import { awaitConditions, type Condition } from "../../../verify/await-conditions";
import { type CachedReads, newCachedReads } from "./cached-reads";

/** `awaitConditions` in a run. `before` names the change that is waiting, such as `before cp-1 went down`. */
export function requireConditions(
  run: RunState,
  conditions: readonly (Condition<CachedReads> | undefined)[],
  { node, before }: { readonly node?: string | undefined; readonly before: string },
): Promise<CachedReads> {
  return awaitConditions(run.ports, {
    node,
    conditions: conditions.filter((condition) => condition !== undefined),
    newReads: () => newCachedReads(run),
    interruption: () => stopError(run, before),
  });
}
