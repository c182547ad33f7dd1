import { type Damage, isHealthyNode } from "../model/damage";
import type { Node } from "../model/node";
import { failedMemberOf, type Hop } from "../model/plan";
import type { DeclaredRepair } from "../model/unresolved";
import { isOlder, type Version } from "../model/version";
import { isRollback, reconfiguredNodes, type Repair } from "./repair";

interface DamageFacts {
  /** The pending hops. */
  readonly hops: readonly Hop[];
  readonly nodes: readonly Node[];
  /** The nodes when the run began. Default: `nodes`. */
  readonly before?: readonly Node[];
}

/** What still runs a version that the repair takes back or replaces. */
export function findDamage(repair: Repair, { hops, nodes, before = nodes }: DamageFacts): Damage {
  if (repair.continues !== undefined) return earlierDamage(repair.continues, before, hops);
  const replacedBy = ({ kind }: Hop) =>
    kind === hops[0]?.kind ? repair.replaces : repair.precedes;
  const leaves = (hop: Hop, version: Version): boolean =>
    version === replacedBy(hop) ||
    hop.repairs?.includes(version) === true ||
    (isRollback(hop) && isOlder(hop.to, version));

  const ofTalos = new Set(reconfiguredNodes(hops));
  for (const hop of hops.filter(({ kind }) => kind === "talos"))
    for (const change of hop.changes)
      if ("node" in change && leaves(hop, change.from)) ofTalos.add(change.node);

  // The next hop may also repair an add-on, which replaces no version.
  const isRepair = (hop: Hop): boolean =>
    isRollback(hop) ||
    replacedBy(hop) !== undefined ||
    (hop === hops[0] && repair.precedes === undefined);
  const kubernetes = hops.find((hop) => hop.kind === "kubernetes" && isRepair(hop));
  const hasFailed = (version: Version) => kubernetes !== undefined && leaves(kubernetes, version);
  // A kubelet that does not start reports no new version, and a network plugin has a version of its own.
  const wasBroken = kubernetes === undefined ? [] : before.filter((node) => !isHealthyNode(node));
  const ofKubernetes = nodes.filter(
    (node) =>
      hasFailed(node.kubeletVersion) || node.components.some((pod) => hasFailed(pod.version)),
  );

  const damaged = new Set([...ofTalos, ...namesOf(wasBroken), ...namesOf(ofKubernetes)]);
  // Kubernetes reports every pod of such a node as unready, and the others need their node's API server.
  const failsAsWhole = ({ kubernetesReady, components }: Node): boolean =>
    !kubernetesReady || components.some((pod) => !pod.ready && hasFailed(pod.version));
  const failing = namesOf(nodes.filter((node) => damaged.has(node.name) && failsAsWhole(node)));
  return {
    nodes: damaged,
    includesPodsOn: (node) => kubernetes !== undefined || damaged.has(node),
    includesWorkload: () => false,
    includesComponent: (node, version) =>
      hasFailed(version) || ofTalos.has(node) || failing.includes(node),
    member: failedMemberOf(hops),
  };
}

/** An intermediate version is not broken, so only what had failed before the repair's first hop is excused. */
function earlierDamage(
  failed: DeclaredRepair,
  nodes: readonly Node[],
  hops: readonly Hop[],
): Damage {
  const unhealthy = nodes.filter(
    (node) => failed.nodes.includes(node.name) && !isHealthyNode(node),
  );
  const names = new Set(namesOf(unhealthy));
  return {
    nodes: names,
    includesPodsOn: (node) => names.has(node),
    includesWorkload: (workload) => failed.workloads.includes(workload),
    includesComponent: (node) => names.has(node),
    member: failedMemberOf(hops),
  };
}

function namesOf(nodes: readonly Node[]): readonly string[] {
  return nodes.map(({ name }) => name);
}
