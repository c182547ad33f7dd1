import { evictPod } from "../../../../../simulator/cluster/kubernetes/pdbs";
import { mayMove } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import type { SimulatedNode } from "../../../../../simulator/cluster/types";
import { ClusterError } from "../../../../../simulator/cluster/cluster-error";
import { cordon, podsOn, type SmallCluster } from "../fixtures/small-cluster";

export function pass({ clock }: SmallCluster, seconds: number): void {
  let isOver = false;
  clock.after(seconds * 1_000, () => (isOver = true));
  while (!isOver) clock.advanceToNext();
}

/** Like `kubectl drain --timeout`. Returns the names of the pods that remain. */
export function drain(small: SmallCluster, node: SimulatedNode, seconds = 60): readonly string[] {
  const { sim } = small;
  const remaining = () => podsOn(sim, node).filter(mayMove);
  cordon(sim, node.name);
  for (let waited = 0; waited < seconds && remaining().length > 0; waited += 5) {
    for (const { name, namespace = "" } of remaining().map(({ metadata }) => metadata)) {
      try {
        evictPod(sim, { namespace, name });
      } catch (error) {
        if (!(error instanceof ClusterError) || error.code !== "too-many-requests") throw error;
      }
    }
    pass(small, 5);
  }
  return remaining().map(({ metadata }) => metadata.name);
}

/** Reboots and uncordons the node, and lets its pods start. */
export function restart(small: SmallCluster, node: SimulatedNode): void {
  reboot(small.sim, node, "default");
  pass(small, 150);
  cordon(small.sim, node.name, false);
  pass(small, 15);
}

export function pdbsIn({ sim }: SmallCluster, namespace: string): readonly string[] {
  const pdbs = sim.kubernetes.list("PodDisruptionBudget", namespace);
  return pdbs.map(({ metadata }) => metadata.name).sort();
}
