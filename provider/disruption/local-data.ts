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
  const mounts = pod.emptyDirMounts.map(({ path }) => withoutTrailingSlash(path));
  const { dataDirectories = [] } = findPodRule(addOns, pod) ?? {};
  return dataDirectories.filter((directory) => mounts.includes(withoutTrailingSlash(directory)));
}

const dataName = /data$|(?:^|-)(?:data|database|db|storage)(?:-|$)/;
const dataPath = /\/data\/?$/;
/** Charts also give such names to volumes for generated configuration and temporary files. */
const scratch = /(?:^|[-/])(?:cache|config|etc|metadata|run|scratch|socket|temp|tmp)(?:[-/]|$)/;

/** The pod's emptyDir volumes that are named or mounted like data. This is a guess, for applications that no add-on describes. */
export function likelyDataDirectories({
  emptyDirMounts = [],
}: Pick<PodFacts, "emptyDirMounts">): readonly string[] {
  const likely = emptyDirMounts
    .filter(({ name, path }) => dataName.test(name) || dataPath.test(path))
    .filter(({ name, path }) => !scratch.test(name) && !scratch.test(path));
  return [...new Set(likely.map(({ path }) => path))];
}

function withoutTrailingSlash(path: string): string {
  return path.replace(/\/$/, "");
}
