import type { Node } from "../model/node";
import type { ClusterSnapshot } from "../model/snapshot";
import type { KubernetesNodeFacts } from "../ports";
import { lastStartedAt, type PodFacts } from "../workloads/pod";

/** A new node becomes Ready, and starts its containers, within this time. */
const joinMs = 15 * 60_000;

/** The last sign that these nodes were disturbed. The cluster vouches for its health since then. */
export function findLastRestart(
  nodes: readonly Pick<Node, "name" | "components">[],
  facts: {
    readonly kubernetesNodes: readonly Pick<KubernetesNodeFacts, "name" | "times" | "ready">[];
    readonly systemPods: readonly Pick<PodFacts, "node" | "labels" | "isMirror" | "containers">[];
  },
): Pick<ClusterSnapshot, "lastRestart"> {
  // A node that is not Ready is an outage. It restarts when it recovers.
  const ready = facts.kubernetesNodes.filter((node) => node.ready);
  const timesByName = new Map(ready.map(({ name, times }) => [name, times]));
  const restarts = nodes.flatMap(({ name, components }) => {
    const times = timesByName.get(name);
    if (times === undefined) return [];
    const starts = components.flatMap((component) =>
      facts.systemPods
        .filter(({ node, isMirror }) => node === name && isMirror)
        .filter(({ labels }) => labels["k8s-app"] === component.name)
        .flatMap((pod) => lastStartedAt(pod) ?? []),
    );
    return [times.readyChanged, ...starts].filter((at) => at > times.created + joinMs);
  });
  return restarts.length === 0
    ? {}
    : { lastRestart: new Date(Math.max(...restarts)).toISOString() };
}
