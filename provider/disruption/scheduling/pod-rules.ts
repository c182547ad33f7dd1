import { isSelected } from "../../model/kubernetes-objects";
import { groupBy } from "../../model/text";
import type { PlacedPodFacts } from "../../ports/inspection";
import type { NodeCapacityFacts, PodTerm, SpreadConstraint } from "../../ports/scheduling";
import { selectsNode, toleratesNode } from "./node-rules";
import { getOrCreate } from "../../model/memoize";

export type NodeFilter = (node: NodeCapacityFacts) => boolean;

/** The pods that a drain has evicted so far, each with its new node; undefined while it has none. */
type Moves = ReadonlyMap<PlacedPodFacts, string | undefined>;

/** The cluster while one node is drained. */
export interface Layout {
  readonly nodes: readonly NodeCapacityFacts[];
  readonly moves: Moves;
  /** Whether a pod will leave the drained node too, so that pods with an affinity for it can follow it. */
  readonly willMove: (pod: PlacedPodFacts) => boolean;
}

/**
 * Returns a function that evaluates the rules that depend on other pods: affinity, anti-affinity and topology spread
 * (Kubernetes: pkg/scheduler/framework/plugins, interpodaffinity and podtopologyspread).
 */
export function createPodRules(
  pods: readonly PlacedPodFacts[],
): (pod: PlacedPodFacts, layout: Layout) => readonly NodeFilter[] {
  const selectedBy = createPodSelector(pods);
  const repellersOf = createRepellerFinder(pods);
  return (pod, layout) => {
    const { affinity = [], antiAffinity = [], spread = [] } = pod.placement ?? {};
    const avoided = [
      ...antiAffinity.filter(isDecidable).map((term) => ({ term, pods: selectedBy(term) })),
      ...repellersOf(pod),
    ];
    return [
      ...avoided.map(({ term, pods: others }): NodeFilter => {
        const counts = countByDomain(others, term, layout);
        return ({ labels }) => !counts.get(labels[term.topologyKey]);
      }),
      ...affinityFilters(pod, affinity.filter(isDecidable), { selectedBy, layout }),
      ...spread.map((constraint) => spreadFilter(pod, constraint, { selectedBy, layout })),
    ];
  };
}

interface Context {
  readonly selectedBy: (term: PodTerm) => readonly PlacedPodFacts[];
  readonly layout: Layout;
}

/** Only a pod that matches all terms counts. The first pod of a group with an affinity for itself may go anywhere. */
function affinityFilters(
  pod: PlacedPodFacts,
  terms: readonly PodTerm[],
  { selectedBy, layout }: Context,
): readonly NodeFilter[] {
  const [first] = terms;
  if (first === undefined) return [];
  const matchesAll = (other: PlacedPodFacts) => terms.every((term) => selects(term, other));
  const partners = selectedBy(first).filter(matchesAll);
  const canFollow = partners.some((other) => !layout.moves.has(other) && layout.willMove(other));
  const isFirst = matchesAll(pod) && partners.every((other) => !nodeOf(other, layout.moves));
  return terms.map((term) => {
    const counts = countByDomain(partners, term, layout);
    return ({ labels }) => {
      const domain = labels[term.topologyKey];
      return domain !== undefined && (canFollow || isFirst || Boolean(counts.get(domain)));
    };
  });
}

/** A cordoned node is still a domain unless taints are honoured, and then it has the fewest pods. */
function spreadFilter(
  pod: PlacedPodFacts,
  constraint: SpreadConstraint,
  { selectedBy, layout }: Context,
): NodeFilter {
  const { topologyKey, maxSkew, minDomains, honorsNodeAffinity, honorsTaints } = constraint;
  const nodes = layout.nodes.filter(
    (node) =>
      (pod.placement?.spread ?? []).every((each) => each.topologyKey in node.labels) &&
      (!honorsNodeAffinity || selectsNode(pod, node)) &&
      (!honorsTaints || toleratesNode(pod, node)),
  );
  const counts = countByDomain(selectedBy(constraint), constraint, { ...layout, nodes });
  const fewest = counts.size < minDomains ? 0 : Math.min(...counts.values());
  const own = Number(selects(constraint, pod));
  return ({ labels }) => {
    const domain = labels[topologyKey];
    return domain !== undefined && (counts.get(domain) ?? 0) + own - fewest <= maxSkew;
  };
}

/** Has an entry for every domain of the nodes. */
function countByDomain(
  pods: readonly PlacedPodFacts[],
  { topologyKey }: PodTerm,
  { nodes, moves }: Layout,
): ReadonlyMap<string | undefined, number> {
  const byNode = groupBy(pods, (pod) => nodeOf(pod, moves) ?? "");
  const counts = new Map<string, number>();
  for (const { node, labels } of nodes) {
    const domain = labels[topologyKey];
    if (domain !== undefined)
      counts.set(domain, (counts.get(domain) ?? 0) + (byNode.get(node)?.length ?? 0));
  }
  return counts;
}

function nodeOf(pod: PlacedPodFacts, moves: Moves): string | undefined {
  return moves.has(pod) ? moves.get(pod) : pod.node;
}

/** The only label of a namespace that is known without reading it. */
const nameLabel = "kubernetes.io/metadata.name";

/** A term that selects namespaces by other labels is ignored, so that a guess never blocks an upgrade. */
function isDecidable({ namespaceSelector = {} }: PodTerm): boolean {
  const { matchLabels = {}, matchExpressions = [] } = namespaceSelector;
  const keys = [...Object.keys(matchLabels), ...matchExpressions.map(({ key }) => key)];
  return keys.every((key) => key === nameLabel);
}

function selects(term: PodTerm, { namespace, labels }: PlacedPodFacts): boolean {
  const isInScope =
    term.namespaces.includes(namespace) ||
    (term.namespaceSelector !== undefined &&
      isSelected(term.namespaceSelector, { [nameLabel]: namespace }));
  return isInScope && isSelected(term.selector, labels);
}

/** Replicas have equal terms, so each distinct term is evaluated once. */
function createPodSelector(pods: readonly PlacedPodFacts[]): Context["selectedBy"] {
  const known = new Map<string, readonly PlacedPodFacts[]>();
  return (term) =>
    getOrCreate(known, JSON.stringify(term), () => pods.filter((pod) => selects(term, pod)));
}

interface Repellers {
  readonly term: PodTerm;
  readonly pods: readonly PlacedPodFacts[];
}

/** Anti-affinity also keeps a pod away from the running pods whose terms select it. */
function createRepellerFinder(
  pods: readonly PlacedPodFacts[],
): (pod: PlacedPodFacts) => readonly Repellers[] {
  const terms = pods.flatMap((pod) =>
    (pod.placement?.antiAffinity ?? []).filter(isDecidable).map((term) => ({ term, pod })),
  );
  const groups = [...groupBy(terms, ({ term }) => JSON.stringify(term)).values()].map((group) => ({
    term: group[0].term,
    pods: group.map(({ pod }) => pod),
  }));
  return (pod) => groups.filter(({ term }) => selects(term, pod));
}
