import { ownKubelets, kubeletDrainNames } from "../model/changes/node-patches";
import { getOrCreate } from "../model/memoize";
import type { PauseCount, UpgradeKubernetes } from "../model/plan";
import { groupBy } from "../model/text";
import type { PodFacts } from "../workloads/pod";
import { staysForKubelet } from "./assess-nodes";
import { type Facts, kubernetesMoves, nodeMoves } from "./facts";

/** How often the plan drains a node, by cause. */
interface Drains {
  readonly reboots: number;
  readonly kubelets: number;
}

const drainsByNode = new WeakMap<Facts, ReadonlyMap<string, Drains>>();
const drainedForKubelet = new WeakMap<UpgradeKubernetes, ReadonlySet<string>>();

export function drainsOf(facts: Facts, node: string): Drains {
  return getOrCreate(drainsByNode, facts, countDrains).get(node) ?? { reboots: 0, kubelets: 0 };
}

/** Has only the nodes that are drained. */
function countDrains(facts: Facts): ReadonlyMap<string, Drains> {
  const kubelets = kubernetesMoves(facts.plan)
    .flatMap((change) => ownKubelets(change, facts))
    .filter(({ isDrained }) => isDrained)
    .map(({ node }) => ({ node, isReboot: false }));
  const reboots = nodeMoves(facts.plan).map(({ node }) => ({ node, isReboot: true }));
  return new Map(
    [...groupBy([...kubelets, ...reboots], ({ node }) => node)].map(([node, drains]) => {
      const { length } = drains.filter(({ isReboot }) => isReboot);
      return [node, { reboots: length, kubelets: drains.length - length }];
    }),
  );
}

/**
 * How often a last replica pauses during the plan. A pod that can move does so up to twice in a hop: those of the first
 * node find no upgraded one. It may also escape later hops, on a node that the plan leaves out.
 */
export function pauseCount(
  facts: Facts,
  pod: PodFacts,
  { canMove }: { canMove: boolean },
): PauseCount {
  const { reboots } = drainsOf(facts, pod.node);
  const { certain, possible } = staysForKubelet(facts, pod)
    ? { certain: 0, possible: 0 }
    : kubeletDrainsOf(facts, pod.node);
  const drains = reboots + certain;
  if (!canMove) return { min: drains, max: drains + possible };
  const { size } = getOrCreate(drainsByNode, facts, countDrains);
  return {
    min: size < facts.snapshot.nodes.length ? 1 : drains,
    max: (size > 1 ? 2 * drains : drains) + possible,
  };
}

/** A node whose kubelet is deferred may be the one that the run chooses to go first. */
function kubeletDrainsOf(facts: Facts, node: string): { certain: number; possible: number } {
  const counts = { certain: 0, possible: 0 };
  for (const change of kubernetesMoves(facts.plan)) {
    const drained = getOrCreate(
      drainedForKubelet,
      change,
      () => new Set(kubeletDrainNames([change], facts)),
    );
    if (drained.has(node))
      counts[change.deferred?.nodes.includes(node) ? "possible" : "certain"] += 1;
  }
  return counts;
}
