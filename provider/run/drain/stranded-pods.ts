import { withRetry } from "../../verify/wait-for";
import { needsEviction, type PodFacts } from "../../workloads/pod";
import { perRun, type RunState } from "../run-state";
import { liveScheduler } from "./assess";
import { pendingDamage } from "../damage";
import { findNode } from "./cordon";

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

/**
 * Lets the unready pods of a node that a repair finds not Ready go down with it. Without a kubelet, an evicted pod never
 * terminates. Returns a function that ends this.
 *
 * @throws UpgradeError CLUSTER_CALL_FAILED.
 */
export async function leavePodsWithoutKubelet(run: RunState, node: string): Promise<() => void> {
  const { ports } = run;
  const request = async (): Promise<readonly PodFacts[]> => {
    if (pendingDamage(run)?.nodes.has(node) !== true) return [];
    const facts = await findNode(ports.kubernetes, node);
    return facts?.ready === false ? ports.kubernetes.podsOnNode(node) : [];
  };
  const pods = await withRetry(ports, { node, what: "its pods to be listed", request });
  const unready = pods.filter(({ ready }) => !ready);
  for (const { uid } of unready) strandedPods(run).add(uid);
  return () => {
    for (const { uid } of unready) strandedPods(run).delete(uid);
  };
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
