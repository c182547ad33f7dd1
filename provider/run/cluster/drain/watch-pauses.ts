import type { RunState } from "../../job/run-state";
import { nameOf } from "../../../model/text";
import { isServing } from "../../../workloads/pod";
import { describeWorkload, workloadName, type WorkloadRef } from "../../../workloads/workload";
import type { WorkloadCache } from "../../../workloads/workload-cache";
import { newCachedReads } from "../workloads/cached-reads";

const intervalMs = 2_000;
/** A read is retried during an outage, so it may only be slow rather than fail. */
const unreachableMs = 5_000;

type Watcher = Pick<RunState, "ports" | "request">;

/**
 * Reports when each of the workloads has no ready replica, until the returned function is called. Without a timeline
 * nothing is read. While `isOnlyNodeUpgrading`, an unreachable API server means that all workloads are down with it.
 */
export function watchPauses(
  run: Watcher,
  workloads: readonly WorkloadRef[],
  isOnlyNodeUpgrading: () => boolean = () => false,
): () => void {
  if (run.ports.reporter.recordsTimeline !== true || workloads.length === 0) return () => undefined;
  const watch = { isOver: false, isOnlyNodeUpgrading };
  void pollUntilOver(run, workloads, watch);
  return () => {
    watch.isOver = true;
    for (const workload of workloads) report(run, workload, undefined);
  };
}

/** Never throws: it is not awaited, and the upgrade does not depend on it. */
async function pollUntilOver(
  run: Watcher,
  workloads: readonly WorkloadRef[],
  watch: { readonly isOver: boolean; readonly isOnlyNodeUpgrading: () => boolean },
): Promise<void> {
  const { clock } = run.ports;
  const poll = async (workload: WorkloadRef, cache: WorkloadCache): Promise<void> => {
    const reading = isPaused(run, workload, cache).then(
      (pauses) => ({ pauses }),
      () => undefined,
    );
    if (watch.isOnlyNodeUpgrading()) {
      const timeout = clock.sleep(unreachableMs).then(() => undefined);
      const isDown = (await Promise.race([reading, timeout])) === undefined;
      if (isDown && !watch.isOver) report(run, workload, "pauses");
    }
    const pauses = (await reading)?.pauses;
    if (pauses !== undefined && !watch.isOver) report(run, workload, pauses ? "pauses" : undefined);
  };
  while (!watch.isOver) {
    const cache = newCachedReads(run).workloads;
    await Promise.all(workloads.map((workload) => poll(workload, cache)));
    await clock.sleep(intervalMs);
  }
}

/** Undefined if the workload has no count of replicas. Throws PortError. */
async function isPaused(
  { ports }: Watcher,
  workload: WorkloadRef,
  cache: WorkloadCache,
): Promise<boolean | undefined> {
  const ready = (await cache.replicas(workload))?.ready;
  if (ready === undefined) return undefined;
  if (ready > 0) return false;
  // A status lags behind the pods, and does not count one that a surge has detached.
  const pods = await ports.kubernetes.podsIn(workload.namespace, "watch");
  return !pods.some((pod) => isServing(pod) && workloadName(pod) === describeWorkload(workload));
}

function report({ ports }: Watcher, workload: WorkloadRef, does: string | undefined): void {
  ports.reporter.emit({ kind: "phase-started", of: "workload", name: nameOf(workload), does });
}
