import { assessNode, type Assessment, type ClusterView } from "../../../disruption/assess-node";
import { createScheduler, type Scheduler } from "../../../disruption/scheduling/scheduler";
import { cordonAnnotation, takesPods } from "../../../model/node";
import { nameOf } from "../../../model/text";
import type { KubernetesApi, KubernetesNodeFacts } from "../../../ports";
import type { SchedulingFacts } from "../../../ports/scheduling";
import type { PodFacts } from "../../../workloads/pod";

export type LiveView = ClusterView<PodFacts>;

type LiveScheduling = SchedulingFacts<PodFacts> & Pick<LiveView["request"], "addOns">;

/** The nodes in flight will come back and accept pods again. */
export function viewOfNodes(
  nodes: readonly KubernetesNodeFacts[],
  inFlight: ReadonlySet<string> | undefined,
): NonNullable<LiveView["nodes"]> {
  return nodes.map(({ name, ready, unschedulable }) => ({
    name,
    takesPods: (ready && !unschedulable) || inFlight?.has(name) === true,
  }));
}

export function namespacesOf(objects: readonly Pick<PodFacts, "namespace">[]): readonly string[] {
  return [...new Set(objects.map(({ namespace }) => namespace))];
}

/** Assesses a node's pods against the current PDBs of their namespaces. Throws PortError. */
export async function assessLive(
  kubernetes: Pick<KubernetesApi, "pdbs">,
  { node, pods }: { readonly node: string; readonly pods: readonly PodFacts[] },
  view: Omit<LiveView, "pdbs">,
): Promise<Assessment<PodFacts>> {
  const pdbs = pods.length === 0 ? [] : await kubernetes.pdbs(namespacesOf(pods));
  return assessNode(node, pods, { ...view, pdbs });
}

/** Nodes that a run has cordoned, and nodes that are not Ready, count as coming back. */
export function liveScheduler(facts: LiveScheduling): Scheduler {
  return createScheduler({
    ...facts,
    takesPods: ({ unschedulable, annotations }) =>
      takesPods({ unschedulable, cordonState: annotations[cordonAnnotation] }),
  });
}

/** Returns a function that finds the pods whose replacements cannot be scheduled. */
export function strandedAmong(facts: LiveScheduling): NonNullable<LiveView["unschedulablePods"]> {
  const { strandedPods } = liveScheduler(facts);
  return (pods) => {
    const names = new Set(pods.map(nameOf));
    return strandedPods(facts.pods.filter((pod) => names.has(nameOf(pod))));
  };
}
