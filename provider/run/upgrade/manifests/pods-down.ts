import { lastRunMsOf, type PodFacts } from "../../../workloads/pod";
import { minSteadyMs } from "../../../workloads/pod-symptoms";
import type { KnownFacts, RunState } from "../../job/run-state";
import { workingMs } from "../../cluster/workloads/pod-history";
import { usualStartMs } from "../../cluster/workloads/start-times";

/**
 * The check between two changes of the whole cluster. Operators exit whenever they lose their API server, so whether they
 * keep running is verified after the last one. Throws as `requirePodsHealthy`.
 */
export function requireNoPodDown(run: RunState): Promise<void> {
  return run.analysis.requirePodsHealthy(run, {
    stage: "under-way",
    includes: (pod) => isDownNow(run, pod),
  });
}

/** A container that exits soon after each start is ready in between. */
function isDownNow(run: KnownFacts, pod: PodFacts): boolean {
  const lastRunMs = lastRunMsOf(pod);
  return !pod.ready || (lastRunMs <= usualStartMs && workingMs(run, pod) < lastRunMs + minSteadyMs);
}
