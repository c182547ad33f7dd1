import { type FailClosedWebhook, servesWebhook } from "../../../disruption/webhooks";
import type { KubernetesApi } from "../../../ports";
import type { PodFacts } from "../../../workloads/pod";
import { isStalled } from "../../../workloads/failing-pods";

/**
 * The pods that can be evicted now without taking a fail-closed webhook down early. A webhook's pods are evicted one at
 * a time, and with `awaitsReplicas` the last ready one stays while a replacement is starting. If the webhook intercepts
 * evictions, its pods are evicted last. Throws PortError.
 */
export async function evictableNow(
  kubernetes: Pick<KubernetesApi, "podsIn">,
  pods: readonly PodFacts[],
  { webhooks, awaitsReplicas }: { webhooks: readonly FailClosedWebhook[]; awaitsReplicas: boolean },
): Promise<readonly PodFacts[]> {
  const servedBy = (pod: PodFacts): readonly FailClosedWebhook[] =>
    pod.ready ? webhooks.filter((webhook) => servesWebhook(pod, webhook)) : [];
  const others = pods.filter((pod) => servedBy(pod).length === 0);
  const serving = pods.filter((pod) => !others.includes(pod));
  const evictable = [...others];
  for (const pod of serving.toSorted((a, b) => rank(servedBy(a)) - rank(servedBy(b)))) {
    const own = servedBy(pod);
    const isPeer = (peer: PodFacts): boolean =>
      peer.uid !== pod.uid && own.some((webhook) => servesWebhook(peer, webhook));
    if (evictable.some(isPeer)) continue;
    if (rank(own) > 0 && evictable.length > 0) continue;
    const peers = (await kubernetes.podsIn(pod.namespace)).filter(
      (peer) => isPeer(peer) && !peer.terminating,
    );
    const mayBecomeReady = (peer: PodFacts): boolean =>
      !isStalled(peer) && ["Pending", "Running"].includes(peer.phase);
    const isLast = !peers.some(({ ready }) => ready);
    if (!(awaitsReplicas && isLast && peers.some(mayBecomeReady))) evictable.push(pod);
  }
  return evictable;
}

function rank(webhooks: readonly FailClosedWebhook[]): number {
  return Number(webhooks.some(({ intercepts }) => intercepts.includes("evictions")));
}
