import { reasonOf, UpgradeError } from "../../../errors/upgrade-error";
import { unlessPortError } from "../../../ports";
import { waitUntilResolved } from "../../../verify/wait-for";
import { listed } from "../../../model/text";
import { jobCache, type RunState } from "../../job/run-state";
import { beforeDown, stopError } from "../../job/stopping";
import { hostsOfChange } from "../../job/hop/changed-nodes";
import { hasMetRegression } from "./detect-regressions";
import { describeFault } from "./pod-faults";
import { isUsualStart, pollPods } from "./pod-regressions";

const intervalMs = 15_000;

/** Parallel workers share the polls. */
const lastPoll = jobCache(() => ({ at: -Infinity }));

export function isWatching({ watch }: Pick<RunState, "watch">, node: string): boolean {
  return watch?.nextChange(node) !== undefined;
}

/** Observes the changed nodes during this node's turn, so that a failure is announced in time. Returns what ends that. */
export function watchPodsDuringTurn(run: RunState, node: string): () => void {
  const { clock, reporter } = run.ports;
  let hasEnded = false;
  const repeat = async (): Promise<void> => {
    for (;;) {
      await clock.sleep(intervalMs);
      if (hasEnded || hasMetRegression(run)) return;
      const isDue = clock.now() - lastPoll(run).at >= intervalMs && isWatching(run, node);
      if (!isDue || hostsOfChange(run).length === 0) continue;
      lastPoll(run).at = clock.now();
      await unlessPortError(pollPods(run, "under-way"));
    }
  };
  repeat().catch((error: unknown) => {
    if (!hasEnded) reporter.warn(`Cannot observe the changed nodes: ${reasonOf(error)}`);
  });
  return () => {
    hasEnded = true;
  };
}

/**
 * A failing pod is not tested while other workers are down, because it may need them. So no further one starts until the
 * pod works or they are back.
 *
 * @throws UpgradeError RUN_STOPPED, CHANGED_NODE_UNHEALTHY.
 */
export async function awaitTestablePods(run: RunState, node: string): Promise<void> {
  const { inFlight } = run.progress.nodes;
  if (inFlight.size === 0 || hostsOfChange(run).length === 0) return;
  const symptom = await waitUntilResolved(run.ports, {
    node,
    what: "the pods on the changed nodes to work",
    deadlineMs: run.request.drain.waitMs + run.request.timeouts.nodeMs,
    intervalMs: 5_000,
    interruption: () => stopError(run, beforeDown(node)),
    findProblem: async () => {
      if (inFlight.size === 0 || hasMetRegression(run)) return undefined;
      const { faults } = await pollPods(run, "under-way");
      const failing = faults.filter((fault) => !isUsualStart(run, fault));
      return failing.length === 0 ? undefined : listed(failing.map(describeFault));
    },
  });
  if (symptom !== undefined)
    throw new UpgradeError("CHANGED_NODE_UNHEALTHY", { values: { symptom } });
}
