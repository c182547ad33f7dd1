import { listed, nameOf } from "../../../model/text";
import { type BegunHop, ifSameHop } from "../../../model/unresolved";
import { withRetry } from "../../../verify/wait-for";
import { isCrashLooping } from "../../../workloads/failing-pods";
import { needsEviction, type PodFacts, restartCount } from "../../../workloads/pod";
import { scopeFor } from "../../../workloads/workload-cache";
import { requireHealthChecks } from "../../cluster/checks/checks";
import { listPodsWithRetry } from "../../job/connection/retried-reads";
import { removeTaints } from "../../cluster/cordon/taints";
import { continuedHop, recordSoak } from "../../job/hop/begun-hop";
import { observedNodes } from "../../job/hop/changed-nodes";
import { hopPolicy } from "../../job/hop/hop-policy";
import { clusterNow } from "../../job/cluster-time";
import { pendingNodeNames } from "../../job/progress";
import type { KnownFacts, RunState } from "../../job/run-state";
import { newCachedReads } from "../../cluster/workloads/cached-reads";
import { clearBaselines, storeBaselines } from "../../cluster/workloads/stored-baselines";
import { recordBaseline, requireRecovery } from "../../cluster/workloads/workload-baseline";
import { watchUntil } from "../node/watch-until";

/**
 * The soak period that an earlier run of this hop did not complete. One that was interrupted continues, so that it may
 * be longer than a maintenance window. After a failure it starts again.
 */
export function dueSoak(run: KnownFacts): BegunHop["soak"] {
  const { soak: due } = continuedHop(run) ?? {};
  if (due === undefined || run.request.soakMs === 0) return undefined;
  return pendingNodeNames(run).has(due.node) ? undefined : due;
}

/**
 * The first node is empty after its drain, so its soak period says nothing about applications. One more is due once a
 * later drain has moved some to a changed node.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function hasUnsoakedPods(run: RunState): Promise<boolean> {
  return lacksSoakWithPods(run) && isAnyOnChangedNode(run, await listApplicationPods(run));
}

export function lacksSoakWithPods(run: Pick<RunState, "hopRecord" | "plannedHop">): boolean {
  return ifSameHop(run.hopRecord.current, run.plannedHop)?.needsSoakWithPods === true;
}

function isAnyOnChangedNode(run: KnownFacts, pods: readonly PodFacts[]): boolean {
  const changed = new Set(observedNodes(run, "ending").map(({ node }) => node));
  return pods.some(({ node }) => changed.has(node));
}

async function listApplicationPods(run: RunState): Promise<readonly PodFacts[]> {
  const pods = await listPodsWithRetry(run, {}, "watch");
  return pods.filter(
    (pod) => needsEviction(pod) && !pod.runsToCompletion && pod.namespace !== "kube-system",
  );
}

const soakIntervalMs = 30_000;

/**
 * Watches the pods of upgraded nodes for the soak period, and runs the user's health checks. Everything that was ready
 * at its start must be ready at its end.
 *
 * @throws UpgradeError SOAK_FAILED, HEALTH_CHECK_CLOSED, RUN_STOPPED.
 */
export async function soak(run: RunState, after: string, since?: number): Promise<void> {
  const { request, snapshot } = run;
  // What is broken on the nodes that a repair has not reached yet is known already.
  const skipped = hopPolicy(run).excused === undefined ? new Set<string>() : pendingNodeNames(run);
  const nodes = snapshot.nodes.map(({ name }) => name).filter((name) => !skipped.has(name));
  // Otherwise every pod that is created during the soak would go to the node that is not yet trusted.
  await removeTaints(run);
  const before = await recordStart(run, nodes);
  const pods = await listApplicationPods(run);
  const isEmpty = pods.length > 0 && !isAnyOnChangedNode(run, pods);
  run.hopRecord.amend({ needsSoakWithPods: isEmpty || undefined });
  const now = Math.round(clusterNow(run));
  const passedMs = Math.max(0, now - (since ?? now));
  recordSoak(run, { node: after, since: now - passedMs });
  const where = `during the soak period after ${after}`;
  await watchUntil(run, {
    wait: { node: after, what: "the soak period to end" },
    until: now - passedMs + request.soakMs,
    durationMs: request.soakMs,
    intervalMs: soakIntervalMs,
    where,
    poll: async () => {
      // A pod that is merely unready has until the end of the soak.
      const includes = (pod: PodFacts): boolean => isCrashLooping(pod, clusterNow(run));
      await run.analysis.requireChangedNodesHealthy(run, { stage: "ending", includes });
      await requireHealthChecks(run, where);
    },
  });
  await requireRecovery(run, nodes, "SOAK_FAILED");
  recordSoak(run, undefined);
  await clearBaselines(run, nodes);
  const restarted = [...(await readRestarts(run, nodes)).restarts].filter(
    ([pod, restarts]) => restarts > (before.get(pod) ?? 0),
  );
  if (restarted.length > 0)
    run.ports.reporter.warn(
      `${after}: containers restarted during the soak period in ${listed(restarted.map(([pod]) => pod))}`,
    );
}

/** Stores the baselines, and returns the restart counts from the same list of pods. */
async function recordStart(run: RunState, nodes: readonly string[]) {
  const { restarts, reads } = await readRestarts(run, nodes);
  await recordBaseline(run, nodes, { withReplicas: true, reads });
  await storeBaselines(run, nodes);
  return restarts;
}

/** The container restart count of each pod, and the poll that has read them. */
function readRestarts(run: RunState, nodes: readonly string[]) {
  return withRetry(run.ports, {
    node: "cluster",
    what: "Kubernetes to list its pods",
    request: async () => {
      const reads = newCachedReads(run, scopeFor(nodes));
      const pods = await reads.workloads.allPods();
      const restarts = new Map(pods.map((pod) => [nameOf(pod), restartCount(pod)]));
      return { reads, restarts };
    },
  });
}
