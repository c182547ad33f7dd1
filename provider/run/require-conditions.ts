import { newPoll } from "./workloads/workload-health";
import type { Poll } from "./workloads/workload-recovery";
import type { RunState } from "./run-state";
import { stopError } from "./stopping";
import { awaitConditions, type Condition } from "../verify/await-conditions";

/** `awaitConditions` in a run. `before` names the change that is waiting, such as `before cp-1 went down`. */
export function requireConditions(
  run: RunState,
  conditions: readonly (Condition<Poll> | undefined)[],
  { node, before }: { readonly node?: string | undefined; readonly before: string },
): Promise<Poll> {
  return awaitConditions(run.ports, {
    node,
    conditions: conditions.filter((condition) => condition !== undefined),
    newReads: () => newPoll(run),
    interruption: () => stopError(run, before),
  });
}
