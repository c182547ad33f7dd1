import type { World, WorldNode } from "./types";

export function controlPlanesOf({ nodes }: Pick<World, "nodes">): WorldNode[] {
  return [...nodes.values()].filter(({ role }) => role === "controlplane");
}

export function findNode({ nodes }: World, nameOrAddress: string): WorldNode | undefined {
  const named = nodes.get(nameOrAddress);
  if (named !== undefined) return named;
  for (const node of nodes.values()) if (node.address === nameOrAddress) return node;
  return undefined;
}
