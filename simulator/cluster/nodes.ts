import type { SimulatedCluster, SimulatedNode } from "./types";

export function controlPlanesOf({ nodes }: Pick<SimulatedCluster, "nodes">): SimulatedNode[] {
  return [...nodes.values()].filter(({ role }) => role === "controlplane");
}

export function findNode(
  { nodes }: SimulatedCluster,
  nameOrAddress: string,
): SimulatedNode | undefined {
  const named = nodes.get(nameOrAddress);
  if (named !== undefined) return named;
  for (const node of nodes.values()) if (node.address === nameOrAddress) return node;
  return undefined;
}
