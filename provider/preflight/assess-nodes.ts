import {
  assessNode,
  type Assessment,
  hasRemainingPeer,
  workloadName,
} from "../disruption/assess-node";
import { groupBy, nameOf } from "../model/text";
import type { PlacedPodFacts } from "../ports/inspection";
import { clusterNodes, type Facts, rebootedNodes } from "./facts";
import { strandedPodFinder } from "./placement";
import { getOrCreate } from "../model/memoize";

export type NodeAssessment = Assessment<PlacedPodFacts>;

/** Several rules use the result. */
const assessments = new WeakMap<Facts, readonly NodeAssessment[]>();

/** What it means for each rebooted node to go down. Their pods are sorted by name. */
export function assessNodes(facts: Facts): readonly NodeAssessment[] {
  return getOrCreate(assessments, facts, assessAll);
}

function assessAll(facts: Facts): readonly NodeAssessment[] {
  const { request, snapshot, pdbs = [], pods = [] } = facts;
  const byNode = groupBy(pods, ({ node }) => node);
  const ready = groupBy(
    pods.filter((pod) => pod.ready && !pod.terminating),
    workloadName,
  );
  const nodeOf = new Map(pods.map((pod) => [nameOf(pod), pod.node]));
  const covering = pdbs.flatMap((pdb) =>
    pdb.pods.map((name) => ({ pdb, node: nodeOf.get(nameOf({ namespace: pdb.namespace, name })) })),
  );
  const pdbsByNode = groupBy(covering, ({ node }) => node ?? "");
  const pdbsOn = (node: string) => [...new Set(pdbsByNode.get(node)?.map(({ pdb }) => pdb))];
  const isMember = (pod: PlacedPodFacts): boolean =>
    hasRemainingPeer(pod, byNode.get(pod.node) ?? [], { request, pdbs: pdbsOn(pod.node) });
  const moves = ({ uid }: PlacedPodFacts): boolean =>
    facts.podOwners?.get(uid)?.eviction === "moves";
  const view = {
    request,
    nodes: clusterNodes(snapshot),
    unschedulablePods: strandedPodFinder(facts),
    isOnlyOn: (node: string, workload: string) =>
      (ready.get(workload) ?? []).every(
        (pod) => pod.node === node && !isMember(pod) && !moves(pod),
      ),
  };
  return rebootedNodes(facts).map(({ name }) => {
    const own = (byNode.get(name) ?? []).toSorted((a, b) => (nameOf(a) < nameOf(b) ? -1 : 1));
    return assessNode(name, own, { ...view, pdbs: pdbsOn(name) });
  });
}
