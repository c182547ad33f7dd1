// No later drain gives a fault time to show on the last nodes of a hop, so the hop waits for it.
import { knownAddOns } from "../../../add-ons/catalogue";
import { willFinish } from "../../../add-ons/match";
import { groupBy } from "../../../model/text";
import { endOfLastWatch, lastWatchMs, provenMs } from "../../../model/watches";
import { pacedMs } from "../../../ports";
import { isActive, type PodFacts } from "../../../workloads/pod";
import { templateKey } from "../../../workloads/workload";
import { excuseOf } from "../../cluster/workloads/excuses";
import { workingMs } from "../../cluster/workloads/pod-history";
import { clusterNow } from "../../job/cluster-time";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { observedNodes } from "../../job/hop/changed-nodes";
import type { RunState } from "../../job/run-state";
import { watchSecondTry } from "./second-try";
import { watchUntil } from "./watch-until";

const intervalMs = 10_000;

/**
 * Call once a hop has made its last change, and before its last comparison.
 *
 * @throws UpgradeError RUN_STOPPED, and those of `watchSecondTry` and `requirePodsHealthy`.
 */
export async function finishWatches(run: RunState): Promise<void> {
  await watchSecondTry(run);
  const returns = new Map(
    observedNodes(run, "ending").map(({ node, verified }) => [node, verified.at ?? -Infinity]),
  );
  const { clock } = run.ports;
  const returnedAt = Math.max(...returns.values());
  const watchMs = pacedMs(clock, lastWatchMs(run.request));
  if (clusterNow(run) >= returnedAt + watchMs) return;
  const poll = (): Promise<void> => run.analysis.requirePodsHealthy(run, { stage: "ending" });
  await poll();
  const workingSince = await readWorkingSince(run, returns);
  await watchUntil(run, {
    wait: { what: "the workloads on the last nodes to keep working" },
    until: endOfLastWatch({
      returnedAt,
      workingSince,
      provenMs: pacedMs(clock, provenMs),
      watchMs,
    }),
    durationMs: watchMs,
    intervalMs,
    where: "while it observed the workloads on the last nodes",
    poll,
  });
}

/** For each workload, since when it has worked with the change. `returns` has the time at which each node got that. */
async function readWorkingSince(
  run: RunState,
  returns: ReadonlyMap<string, number>,
): Promise<readonly number[]> {
  const addOns = knownAddOns(run.request);
  const pods = (await listPodsWithRetry(run, {}, "watch"))
    // The checks of the control plane cover its static pods.
    .filter((pod) => returns.has(pod.node) && isActive(pod) && !pod.isMirror)
    .filter((pod) => !willFinish(addOns, pod) && excuseOf(run, pod) === undefined);
  const now = clusterNow(run);
  const sinceOf = (pod: PodFacts): number =>
    Math.max(now - workingMs(run, pod), returns.get(pod.node) ?? now);
  return [...groupBy(pods, templateKey).values()].map((own) => Math.min(...own.map(sinceOf)));
}
