import { kubeletPatches } from "../model/changes/node-patches";
import { getOrCreate } from "../model/memoize";
import type { PauseCount } from "../model/plan";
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

export function drainsOf(facts: Facts, node: string): Drains {
  return getOrCreate(drainsByNode, facts, countDrains).get(node) ?? { reboots: 0, kubelets: 0 };
}

/** Has only the nodes that are drained. */
function countDrains(facts: Facts): ReadonlyMap<string, Drains> {
  const kubelets = kubernetesMoves(facts.plan)
    .flatMap(({ to }) => kubeletPatches(to, facts))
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
  const { reboots, kubelets } = drainsOf(facts, pod.node);
  const drains = reboots + (staysForKubelet(facts, pod) ? 0 : kubelets);
  if (!canMove) return { min: drains, max: drains };
  const { size } = getOrCreate(drainsByNode, facts, countDrains);
  return {
    min: size < facts.snapshot.nodes.length ? 1 : drains,
    max: size > 1 ? 2 * drains : drains,
  };
}
