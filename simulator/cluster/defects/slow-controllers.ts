import { internalsOf, reconcileAfter } from "../internals";
import type { SimulatedCluster } from "../types";
import type { DefectOf } from "./defect";

const busyUntil = new WeakMap<SimulatedCluster, number>();

/** While this is true, Deployments and StatefulSets create no pod, and their status stays as it was. */
export function areControllersBusy(sim: SimulatedCluster): boolean {
  return sim.clock.now() < (busyUntil.get(sim) ?? 0);
}

export function injectSlowControllers(
  sim: SimulatedCluster,
  { delayMs }: DefectOf<"slow-controllers">,
): () => void {
  let isCleared = false;
  internalsOf(sim).store.onChange((kind, { object: { metadata } }) => {
    if (isCleared) return;
    const owner = metadata.ownerReferences?.[0]?.kind ?? "";
    const isLeaving = kind === "Pod" && metadata.deletionTimestamp !== undefined;
    if (!isLeaving || !["ReplicaSet", "StatefulSet"].includes(owner) || areControllersBusy(sim))
      return;
    busyUntil.set(sim, sim.clock.now() + delayMs);
    reconcileAfter(sim, delayMs);
  });
  return () => {
    isCleared = true;
  };
}
