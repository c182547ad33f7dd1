import { internalsOf } from "../internals";
import type { KubernetesObject } from "../object-store";
import type { SimulatedCluster } from "../types";
import { isActive, nodeNameOf } from "./read-objects";
import { type LabelSelector, matchesSelector } from "./selectors";

interface SpreadConstraint {
  readonly maxSkew: number;
  readonly topologyKey: string;
  readonly whenUnsatisfiable: string;
  readonly labelSelector?: LabelSelector;
  readonly matchLabelKeys?: readonly string[];
}

/** Whether the pod would break a required constraint by hostname on this node. Every node is a domain, also a cordoned one. */
export function exceedsSkew(sim: SimulatedCluster, pod: KubernetesObject, node: string): boolean {
  const { topologySpreadConstraints = [] } = (pod.spec ?? {}) as {
    topologySpreadConstraints?: readonly SpreadConstraint[];
  };
  return topologySpreadConstraints.filter(isEnforced).some((constraint) => {
    const peers = internalsOf(sim)
      .store.peekAll("Pod", pod.metadata.namespace)
      .filter((other) => isActive(other) && isCounted(constraint, pod, other));
    const countOn = (name: string): number =>
      peers.filter((peer) => nodeNameOf(peer) === name).length;
    const fewest = Math.min(...[...sim.nodes.keys()].map(countOn));
    return countOn(node) + 1 - fewest > constraint.maxSkew;
  });
}

function isEnforced({ topologyKey, whenUnsatisfiable }: SpreadConstraint): boolean {
  return topologyKey === "kubernetes.io/hostname" && whenUnsatisfiable === "DoNotSchedule";
}

function isCounted(
  { labelSelector, matchLabelKeys = [] }: SpreadConstraint,
  pod: KubernetesObject,
  { metadata: { labels = {} } }: KubernetesObject,
): boolean {
  if (labelSelector === undefined || !matchesSelector(labelSelector, labels)) return false;
  return matchLabelKeys.every((key) => labels[key] === pod.metadata.labels?.[key]);
}
