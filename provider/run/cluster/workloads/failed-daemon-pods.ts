import { type Ports, unlessPortError } from "../../../ports";
import type { PodFacts } from "../../../workloads/pod";

const repeatMs = 30_000;

/**
 * A shutdown fails a node's DaemonSet pods. Their controller replaces a pod only after deleting it, and delays that more
 * after each recent reboot, by up to 15 minutes (Kubernetes: pkg/controller/daemon, failedPodsBackoff). The delay would
 * look like a fault of the change.
 */
export async function removeFailedDaemonPods(
  { kubernetes, reporter }: Ports,
  pods: readonly PodFacts[],
): Promise<void> {
  for (const pod of pods) {
    if (pod.controller?.kind !== "DaemonSet" || pod.phase !== "Failed") continue;
    reporter.emit({ kind: "status", node: pod.node, text: `removing the failed pod ${pod.name}` });
    await unlessPortError(kubernetes.evict(pod));
  }
}

/** Returns a callback that repeats the removal during a wait for the node. A short wait sends no request. */
export function failedDaemonPodRemover(ports: Ports, node: string): () => Promise<void> {
  const { clock, kubernetes } = ports;
  let dueAt = clock.now() + repeatMs;
  return async () => {
    if (clock.now() < dueAt) return;
    const pods = await unlessPortError(kubernetes.podsOnNode(node));
    await removeFailedDaemonPods(ports, pods ?? []);
    dueAt = clock.now() + repeatMs;
  };
}
