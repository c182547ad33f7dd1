import { findPodRule } from "../add-ons/match";
import type { AddOn } from "../model/add-on";
import { isSelected } from "../model/kubernetes-objects";
import type { DrainRequest } from "../model/request";
import type { PodFacts } from "../workloads/pod";

/** Whether `drain.localData` forbids the pod's eviction. */
export function hasProtectedData(pod: PodFacts, { localData }: DrainRequest): boolean {
  if (!pod.hasLocalData || localData === "evict") return false;
  return localData === "refuse" || isSelected(localData, pod.labels);
}

/** The directories in which the pod's add-on keeps data, and which are emptyDir volumes. */
export function ephemeralDataDirectories(
  addOns: readonly AddOn[],
  pod: PodFacts,
): readonly string[] {
  if (pod.emptyDirMounts === undefined) return [];
  const mounts = pod.emptyDirMounts.map(withoutTrailingSlash);
  const { dataDirectories = [] } = findPodRule(addOns, pod) ?? {};
  return dataDirectories.filter((directory) => mounts.includes(withoutTrailingSlash(directory)));
}

function withoutTrailingSlash(path: string): string {
  return path.replace(/\/$/, "");
}
