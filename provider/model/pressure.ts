import { listed, nameOf } from "./text";

/** The conditions of a Node under which its kubelet evicts pods, and the scheduler avoids it. */
export const pressureConditions = ["DiskPressure", "MemoryPressure", "PIDPressure"] as const;

export type Pressure = (typeof pressureConditions)[number];

export function isPressureTaint({ key }: { readonly key: string }): boolean {
  return /^node\.kubernetes\.io\/(?:disk|memory|pid)-pressure$/.test(key);
}

interface PodOfNode {
  readonly namespace: string;
  readonly name: string;
  readonly isEvictedByKubelet?: true;
}

/** Such as `has DiskPressure, and its kubelet has evicted apps/web-1`. */
export function describePressure(
  conditions: readonly Pressure[],
  pods: readonly PodOfNode[] = [],
): string {
  const state = `has ${conditions.join(" and ")}`;
  const evicted = pods.filter(({ isEvictedByKubelet }) => isEvictedByKubelet).map(nameOf);
  return evicted.length === 0
    ? state
    : `${state}, and its kubelet has evicted ${listed(evicted.toSorted())}`;
}
