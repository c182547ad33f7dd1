import { withRetry } from "../../verify/wait-for";
import { needsEviction, type PodFacts } from "../../workloads/pod";
import { perRun, type RunState } from "../run-state";
import { liveScheduler } from "./assess";

/** The UIDs of the pods that drains leave in place right now. */
export const strandedPods = perRun(() => new Set<string>());

/**
 * Does the work while drains leave those pods of the nodes that no other node could run. A new kubelet does not stop
 * them, so their eviction would only cause an outage, or be blocked for good.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED, and those of the work.
 */
export async function leavingStrandedPods(
  run: RunState,
  nodes: readonly string[],
  work: (stranded: readonly PodFacts[]) => Promise<void>,
): Promise<void> {
  const stranded = nodes.length === 0 ? [] : await findStranded(run, nodes);
  for (const { uid } of stranded) strandedPods(run).add(uid);
  try {
    await work(stranded);
  } finally {
    for (const { uid } of stranded) strandedPods(run).delete(uid);
  }
}

async function findStranded(
  { ports, request }: RunState,
  nodes: readonly string[],
): Promise<readonly PodFacts[]> {
  const facts = await withRetry(ports, {
    what: "the pods and nodes to be listed",
    request: () => ports.kubernetes.scheduling(),
  });
  const scheduler = liveScheduler({ ...facts, addOns: request.addOns });
  const evictable = facts.pods.filter(needsEviction);
  return nodes.flatMap((node) =>
    scheduler.strandedPods(evictable.filter((pod) => pod.node === node)),
  );
}
