import { evictPod } from "../../../../../simulator/cluster/kubernetes/budgets";
import { mayMove } from "../../../../../simulator/cluster/kubernetes/read-objects";
import { reboot } from "../../../../../simulator/cluster/operations/power";
import type { WorldNode } from "../../../../../simulator/cluster/types";
import { WorldError } from "../../../../../simulator/cluster/cluster-error";
import { cordon, podsOn, type SmallWorld } from "../fixtures/small-world";

export function pass({ clock }: SmallWorld, seconds: number): void {
  let isOver = false;
  clock.after(seconds * 1_000, () => (isOver = true));
  while (!isOver) clock.advanceToNext();
}

/** Like `kubectl drain --timeout`. Returns the names of the pods that remain. */
export function drain(small: SmallWorld, node: WorldNode, seconds = 60): readonly string[] {
  const { world } = small;
  const remaining = () => podsOn(world, node).filter(mayMove);
  cordon(world, node.name);
  for (let waited = 0; waited < seconds && remaining().length > 0; waited += 5) {
    for (const { name, namespace = "" } of remaining().map(({ metadata }) => metadata)) {
      try {
        evictPod(world, { namespace, name });
      } catch (error) {
        if (!(error instanceof WorldError) || error.code !== "too-many-requests") throw error;
      }
    }
    pass(small, 5);
  }
  return remaining().map(({ metadata }) => metadata.name);
}

/** Reboots and uncordons the node, and lets its pods start. */
export function restart(small: SmallWorld, node: WorldNode): void {
  reboot(small.world, node, "default");
  pass(small, 150);
  cordon(small.world, node.name, false);
  pass(small, 15);
}

export function pdbsIn({ world }: SmallWorld, namespace: string): readonly string[] {
  const pdbs = world.kubernetes.list("PodDisruptionBudget", namespace);
  return pdbs.map(({ metadata }) => metadata.name).sort();
}
