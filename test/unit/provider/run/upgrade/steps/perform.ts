import type { RunState, Step } from "../../../../../../provider/run/job/run-state";
import type { Simulation } from "../../../../../simulation/simulate";

/** A backup as an earlier step of the same run would have left it. */
export const backup = { path: "/srv/a.snapshot", size: 1, sha256: "00", etcdRevision: 1 };

/** Runs one step as the run loop does. */
export async function perform(
  { settle }: Pick<Simulation, "settle">,
  run: RunState,
  step: Step,
): Promise<void> {
  step.precondition?.(run);
  await settle(step.action(run));
}
