import { isSelected } from "../../model/kubernetes-objects";
import type { PlacedPodFacts } from "../../ports/inspection";
import {
  type NodeCapacityFacts,
  type NodeTerm,
  type PersistentVolumeFacts,
  tolerates,
} from "../../ports/scheduling";

type LabelledNode = Pick<NodeCapacityFacts, "node" | "labels">;

/** Whether the pod's node selector and required node affinity select the node. */
export function selectsNode(
  pod: Pick<PlacedPodFacts, "nodeSelector" | "placement">,
  node: LabelledNode,
): boolean {
  return (
    isSelected({ matchLabels: pod.nodeSelector }, node.labels) &&
    matchesAnyTerm(pod.placement?.nodeAffinity, node)
  );
}

export function toleratesNode(pod: PlacedPodFacts, { taints }: NodeCapacityFacts): boolean {
  return taints.every((taint) => tolerates(pod.tolerations ?? [], taint));
}

/** Whether the pod could use its volume from the node. */
export function reachesVolume(
  { nodes, nodeAffinity }: PersistentVolumeFacts,
  node: NodeCapacityFacts,
): boolean {
  if (nodes === undefined) return matchesAnyTerm(nodeAffinity, node);
  return nodes.includes(node.node) || nodes.includes(node.labels["kubernetes.io/hostname"] ?? "");
}

/** As in Kubernetes: staging/src/k8s.io/component-helpers/scheduling/corev1/nodeaffinity. An empty term matches no node. */
function matchesAnyTerm(terms: readonly NodeTerm[] | undefined, node: LabelledNode): boolean {
  return (
    terms?.some(
      ({ matchExpressions = [], matchFields = [] }) =>
        matchExpressions.length + matchFields.length > 0 &&
        matchExpressions.every((requirement) => isMet(requirement, node.labels)) &&
        isSelected({ matchExpressions: matchFields }, { "metadata.name": node.node }),
    ) ?? true
  );
}

function isMet(
  requirement: NonNullable<NodeTerm["matchExpressions"]>[number],
  labels: NodeCapacityFacts["labels"],
): boolean {
  const { key, operator, values = [] } = requirement;
  if (operator !== "Gt" && operator !== "Lt")
    return isSelected({ matchExpressions: [requirement] }, labels);
  if (!/^[+-]?\d+$/.test(labels[key] ?? "")) return false;
  const difference = Number(labels[key]) - Number(values[0]);
  return operator === "Gt" ? difference > 0 : difference < 0;
}
