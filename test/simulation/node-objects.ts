import { internalsOf } from "../../simulator/cluster/internals";
import { isCordoned } from "../../simulator/cluster/kubernetes/read-objects";
import type { SimulatedCluster } from "../../simulator/cluster/types";

/** Names of the cordoned nodes. Works without an API server. */
export function cordonedNodes(sim: SimulatedCluster): readonly string[] {
  return internalsOf(sim)
    .store.peekAll("Node")
    .filter(isCordoned)
    .map(({ metadata }) => metadata.name)
    .toSorted();
}

export function nodeAnnotations(
  sim: SimulatedCluster,
  node: string,
): Readonly<Record<string, string>> {
  return sim.kubernetes.get("Node", undefined, node)?.metadata.annotations ?? {};
}

/** Does what `kubectl cordon` does, and removes it from the log so that it does not count as ours. */
export function cordonByHuman(sim: SimulatedCluster, name: string): void {
  const node = sim.kubernetes.get("Node", undefined, name);
  if (node === undefined) throw new Error(`There is no node ${name}.`);
  const spec = { ...(node.spec as Record<string, unknown>), unschedulable: true };
  sim.kubernetes.update({ ...node, spec });
  sim.log.length = 0;
}
