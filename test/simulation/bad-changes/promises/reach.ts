import { mayMove, nodeNameOf } from "../../../../simulator/cluster/kubernetes/read-objects";
import { hasCulprit } from "./culprits";
import type { Scene } from "./scene";

/** How many nodes have had the culprit at any time. */
export interface Reach {
  readonly nodes: number;
  /** Those of them that ran more than DaemonSets before the upgrade. */
  readonly nodesWithWorkloads: number;
}

const sampleMs = 5_000;

/** Returns a function that ends the measurement. */
export function trackReach({ stack: { sim, clock, store }, culprit }: Scene): () => Reach {
  const busy = new Set(store.peekAll("Pod").filter(mayMove).map(nodeNameOf));
  const reached = new Set<string>();
  const sampling = clock.repeat(sampleMs, () => {
    for (const node of sim.nodes.values()) if (hasCulprit(culprit, node)) reached.add(node.name);
    return sampleMs;
  });
  return () => {
    sampling.cancel();
    const nodesWithWorkloads = [...reached].filter((name) => busy.has(name)).length;
    return { nodes: reached.size, nodesWithWorkloads };
  };
}
