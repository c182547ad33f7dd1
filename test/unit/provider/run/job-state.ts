import type { BegunHop, Unresolved } from "../../../../provider/model/unresolved";
import { newJobState, type RunState } from "../../../../provider/run/job/run-state";

/** The owners and the progress of a job that continues this hop, and writes no record. */
export function jobStateAfter(hopAtStart?: BegunHop): Partial<RunState> {
  const unresolved = { hopAtStart, begun: {}, areHooksPending: false } as Unresolved;
  const record = { note: () => undefined, flush: () => Promise.resolve() };
  return { unresolved, ...newJobState({ unresolved, record }) };
}
