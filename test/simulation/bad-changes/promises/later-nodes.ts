import { effectiveImage } from "../../../../simulator/cluster/machine-configuration/default-images";
import type { SimulatedNode } from "../../../../simulator/cluster/types";
import type { ApplicationStack } from "../applications";
import { tagOf } from "./images";
import { requestedVersions } from "./requests";
import type { Row } from "./row";

type NodeRule = (node: SimulatedNode) => boolean;

/**
 * Restricts a fault to the hosts that get its version later, as if they had other hardware. A guilty Talos works until
 * the node also has the new kubelet, and then stays broken without it, so the order of events points at the kubelet.
 */
export function onLaterNodes(stack: ApplicationStack, row: Row, hasVersion: NodeRule): NodeRule {
  if (row.faultyFrom === "first node") return hasVersion;
  const nodes = [...stack.sim.nodes.values()];
  const workers = nodes.filter(({ role }) => role === "worker");
  const hosts = workers.length > 0 ? workers : nodes;
  const firstFaulty = {
    "second host": 1,
    "half of the hosts": Math.ceil(hosts.length / 2),
    "last host": hosts.length - 1,
  }[row.faultyFrom];
  const { kubernetesVersion } = requestedVersions(row);
  const hasKubelet: NodeRule = (node) =>
    tagOf(effectiveImage(node, "kubelet")) === kubernetesVersion;
  const order: SimulatedNode[] = [];
  const broken = new Set<SimulatedNode>();
  const isBroken: NodeRule = (node) => {
    if (!hosts.includes(node) || !hasVersion(node)) {
      broken.delete(node);
      return false;
    }
    if (!order.includes(node)) order.push(node);
    if (order.indexOf(node) >= firstFaulty && hasKubelet(node)) broken.add(node);
    return broken.has(node);
  };
  // Not every symptom evaluates the rule for every node.
  stack.sim.listeners.add(() => hosts.forEach(isBroken));
  return isBroken;
}
