import { createScheduler, type Scheduler } from "../disruption/scheduling/scheduler";
import { takesPods } from "../model/node";
import type { PlacedPodFacts } from "../ports/inspection";
import type { Facts } from "./facts";
import { isPressureTaint } from "../model/pressure";
import type { NodeCapacityFacts } from "../ports/scheduling";

/**
 * Returns a function that finds the pods of a node that no other node could run. A node that is not Ready or under pressure counts,
 * because it may recover in time. If capacities could not be read, it finds none.
 */
export function strandedPodFinder(
  facts: Facts,
): (pods: readonly PlacedPodFacts[]) => readonly PlacedPodFacts[] {
  if (facts.capacities === undefined) return () => [];
  return schedulerFor(facts, { needsReady: false }).strandedPods;
}

/** Returns whether another node could run a pod. */
export function rescheduleCheck(facts: Facts): (pod: PlacedPodFacts) => boolean {
  const findStranded = strandedPodFinder(facts);
  return (pod) => findStranded([pod]).length === 0;
}

export function schedulerFor(facts: Facts, { needsReady }: { needsReady: boolean }): Scheduler {
  const { snapshot, pods = [], capacities = [], persistentVolumes = [] } = facts;
  const known = new Map(snapshot.nodes.map((node) => [node.name, node]));
  // No upgrade starts before such a node is back, and its cordon may be that of the run that is rebooting it.
  const unreadable = new Set(snapshot.unreadable.map(({ name }) => name));
  return createScheduler({
    pods,
    capacities: needsReady ? capacities : capacities.map(withoutPressure),
    persistentVolumes,
    addOns: facts.request.addOns,
    customResources: facts.customResources,
    takesPods: ({ node, unschedulable }) => {
      const { cordonState, kubernetesReady = true } = known.get(node) ?? {};
      if (unreadable.has(node)) return true;
      return takesPods({ unschedulable, cordonState }) && (kubernetesReady || !needsReady);
    },
  });
}

function withoutPressure(node: NodeCapacityFacts): NodeCapacityFacts {
  return { ...node, taints: node.taints.filter((taint) => !isPressureTaint(taint)) };
}
