import { listed } from "../../../provider/model/text";

/**
 * Everything that a copy can lack. A saved cluster stores these texts, and they are all that identifies a gap there. So
 * they are a file format, and must not be reworded. They hold no name, so that an anonymous copy can keep them.
 */
const gaps = {
  rollout: "Rollouts in progress are simulated as if they were paused",
  starting: "Pods that are not ready now are simulated as ready",
  failing: "Failing or unschedulable pods are simulated as if they never recover",
  external: "Pods on nodes that are not part of the simulation are left out",
  finishing: "The wait for pods that must finish before their node is drained is not simulated",
  placement:
    "Pod affinity, topology spread and zonal volumes are not simulated, so these pods may have fewer nodes to move to",
  untracked: "Downtime is not reported for these pods, although each runs on one node only",
  partialPdb: "PodDisruptionBudgets that cover only some pods of a Deployment are applied to all",
  splitPdb:
    "An earlier release saved this cluster without shared PodDisruptionBudgets, so these workloads may block a drain in the simulation only",
  operatorPdb:
    "The simulation assumes that an operator releases these PodDisruptionBudgets when a node is cordoned",
  storage: "The time that replicated storage needs to recover after each node is not simulated",
  autoscaler: "Nodes that an autoscaler adds or removes during the upgrade are not simulated",
  ownSteps: "Your health checks and hook commands are not run, and their time is not included",
} as const;

export type Gap = keyof typeof gaps;

/** What is affected, by name. A gap without names does not exist. */
export type Gaps = Partial<Record<Gap, readonly string[]>>;

export function describeGaps(found: Gaps): readonly string[] {
  return (Object.keys(gaps) as readonly Gap[]).flatMap((gap) => {
    const names = [...new Set(found[gap])];
    return names.length === 0 ? [] : [`${gaps[gap]}: ${listed(names)}.`];
  });
}

/** Returns one of our own texts, never a part of the given one. */
export function withoutNames(sentence: string): string {
  const text = Object.values(gaps).find((each) => sentence.startsWith(each));
  return `${text ?? "Something else in the cluster is not simulated"}.`;
}
