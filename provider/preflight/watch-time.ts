import { ownKubelets } from "../model/changes/node-patches";
import type { NodePatch } from "../model/changes/parts";
import { groupBy } from "../model/text";
import { isOlder } from "../model/version";
import { defaultWatchMs, watchDuration } from "../workloads/kubelet-watch";
import { isActive, type PodFacts } from "../workloads/pod";
import { templateKey } from "../workloads/workload";
import { staysForKubelet } from "./assess-nodes";
import { type Facts, kubernetesMoves } from "./facts";

/** The most that slow probes add to the watches of the new kubelets, in milliseconds. */
export function watchTime(facts: Facts): number {
  return kubernetesMoves(facts.plan)
    .filter(({ from, to }) => isOlder(from, to))
    .reduce((sum, change) => sum + hopWatchTime(facts, ownKubelets(change, facts)), 0);
}

/** Each template is watched once. With `rollbackOnFailure`, the watches after the first overlap. */
function hopWatchTime(facts: Facts, kubelets: readonly NodePatch[]): number {
  const byNode = groupBy((facts.pods ?? []).filter(isActive), ({ node }) => node);
  const watched = kubelets
    .map(({ node, isDrained }) =>
      (byNode.get(node) ?? []).filter((pod) => !isDrained || staysForKubelet(facts, pod)),
    )
    .map((pods) => ({ pods, ms: addedWatch(pods, new Set()) }))
    .toSorted((left, right) => right.ms - left.ms);
  const proven = new Set<string>();
  const added: number[] = [];
  for (const { pods } of watched) {
    added.push(addedWatch(pods, proven));
    for (const pod of pods) proven.add(templateKey(pod));
  }
  const [first = 0, ...later] = added;
  if (facts.request.rollbackOnFailure) return first + Math.max(0, ...later);
  return later.reduce((sum, ms) => sum + ms, first);
}

/** The plan's own estimate has the watch for default probes. */
function addedWatch(pods: readonly PodFacts[], proven: ReadonlySet<string>): number {
  return Math.max(0, watchDuration(pods, proven) - defaultWatchMs);
}
