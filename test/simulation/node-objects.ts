import { internalsOf } from "../../simulator/cluster/internals";
import { isCordoned } from "../../simulator/cluster/kubernetes/read-objects";
import type { World } from "../../simulator/cluster/types";

/** Names of the cordoned nodes. Works without an API server. */
export function cordonedNodes(world: World): readonly string[] {
  return internalsOf(world)
    .store.peekAll("Node")
    .filter(isCordoned)
    .map(({ metadata }) => metadata.name)
    .toSorted();
}

export function nodeAnnotations(world: World, node: string): Readonly<Record<string, string>> {
  return world.kubernetes.get("Node", undefined, node)?.metadata.annotations ?? {};
}

/** Does what `kubectl cordon` does, and removes it from the log so that it does not count as ours. */
export function cordonByHuman(world: World, name: string): void {
  const node = world.kubernetes.get("Node", undefined, name);
  if (node === undefined) throw new Error(`There is no node ${name}.`);
  const spec = { ...(node.spec as Record<string, unknown>), unschedulable: true };
  world.kubernetes.update({ ...node, spec });
  world.log.length = 0;
}
