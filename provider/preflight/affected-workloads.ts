import type { FindingObject } from "../model/plan";
import { groupBy, nameOf } from "../model/text";
import type { PodFacts } from "../workloads/pod";
import { workloadName, workloadOf } from "../workloads/workload";

/** The workloads of these pods, once each, as the objects of a finding. */
export function workloadObjects(
  pods: readonly PodFacts[],
  describe: (pod: PodFacts) => Partial<FindingObject> = () => ({}),
): readonly FindingObject[] {
  return [...groupBy(pods, (pod) => `${workloadName(pod)} ${pod.node}`).values()].map(([pod]) => {
    const workload = workloadOf(pod);
    return { kind: workload.kind, name: nameOf(workload), node: pod.node, ...describe(pod) };
  });
}

export function podObjects(pods: readonly PodFacts[]): readonly FindingObject[] {
  return pods.map((pod) => ({ kind: "Pod", name: nameOf(pod), node: pod.node }));
}
