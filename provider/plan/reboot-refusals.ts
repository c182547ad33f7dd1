import { effectiveImages } from "../model/configured-versions";
import { installerContents } from "../model/images";
import { describeFields, type Node } from "../model/node";
import {
  type EtcdChange,
  type Hop,
  type PendingChange,
  type Refusal,
  joinClauses,
  reasonClauses,
} from "../model/plan";
import type { SupportMatrix } from "../model/releases";
import type { Hazard, Request } from "../model/request";
import type { ClusterSnapshot } from "../model/snapshot";
import { isInRange, minorDistance } from "../model/version";
import { voterCount } from "./etcd-refusals";
import { refuse } from "./refusal";
import { listed } from "../model/text";
import type { ChangedNode } from "../model/unresolved";
import {
  type ConfigurationRollout,
  findAbandoned,
  isPartOf,
  shortDigest,
  stagedDigests,
} from "../model/configuration-rollout";
import { configurationEntry, commandToAllow, allows } from "../model/allow";

/** Whether these changes activate a configuration that is staged on the node. A Kubernetes hop stages it again. */
export function activatesStaged(name: string, changes: readonly PendingChange[]): boolean {
  return changes.some((change) => "image" in change && change.node === name);
}

/** A boot would change Kubernetes node by node, past the upgrade path and the gate. A Kubernetes hop replaces the staged images. */
export function stagedRefusals(
  { nodes }: ClusterSnapshot,
  changes: readonly PendingChange[],
): readonly Refusal[] {
  const firstHop = changes.findIndex(({ kind }) => kind === "upgrade-kubernetes");
  const earlier = firstHop === -1 ? changes : changes.slice(0, firstHop);
  return nodes.flatMap((node) => {
    const moves = stagedMoves(node).join(", ");
    if (moves === "" || !activatesStaged(node.name, earlier)) return [];
    return refuse({ code: "STAGED_KUBERNETES_VERSION", values: { node: node.name, moves } });
  });
}

interface EarlierActivations {
  readonly request: Request;
  readonly rollouts?: readonly ConfigurationRollout[] | undefined;
  readonly changed?: readonly ChangedNode[] | undefined;
  readonly areRolloutsUnknown?: boolean | undefined;
}

/**
 * Once a node that a configuration broke is repaired or removed, the cluster is healthy again. An unattended retry must
 * not activate what was staged with it on the next node, whatever the reason for the reboot.
 */
export function revertedRefusals(
  snapshot: ClusterSnapshot,
  changes: readonly PendingChange[],
  { request, rollouts = [], changed = [], areRolloutsUnknown = false }: EarlierActivations,
): readonly Refusal[] {
  const refusals: Refusal[] = [];
  const isDerived = areRolloutsUnknown && rollouts.length === 0;
  for (const rollout of isDerived ? deriveRollouts(snapshot, changed) : rollouts) {
    const abandoned = findAbandoned(rollout, snapshot);
    if (abandoned === undefined || allows(request, "retry-configuration", rollout.id)) continue;
    const others = snapshot.nodes
      .filter((node) => isPartOf(rollout, node) && activatesStaged(node.name, changes))
      .map(({ name }) => name);
    if (others.length === 0) continue;
    const { node, fields } = abandoned;
    const accept = commandToAllow(request, [configurationEntry(rollout.id)]);
    refusals.push(
      refuse({
        code: "STAGED_CHANGE_REVERTED",
        values: { node, fields, others: listed(others), accept },
      }),
    );
  }
  return refusals;
}

/** One for each node that is back on its previous configuration, with the nodes that have the same fields staged. */
function deriveRollouts(
  { nodes }: ClusterSnapshot,
  changed: readonly ChangedNode[],
): readonly ConfigurationRollout[] {
  return changed.flatMap(({ node, staged: { fields = "" } = {}, configuration }) => {
    const now = nodes.find(({ name }) => name === node);
    if (!configuration || now?.configurationDigest !== configuration || now.staged) return [];
    const alike = nodes.filter(({ staged }) => staged && describeFields(staged) === fields);
    return {
      id: shortDigest(configuration),
      activations: [{ node, fields, bootId: "", digest: "", isVerified: false }],
      staged: stagedDigests({ nodes: alike }),
    };
  });
}

/** Such as `kubelet 1.34.1 → 1.35.0`. An image without a version counts as a change unless it stays. */
function stagedMoves({ role, configuration, staged }: Node): readonly string[] {
  if (staged === undefined || configuration === undefined) return [];
  const before = new Map(effectiveImages({ role, configuration }));
  const after = new Map(effectiveImages({ role, configuration: { ...configuration, ...staged } }));
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((component) => {
    const images = [before.get(component), after.get(component)];
    const [from, to] = images.map((image) => installerContents(image ?? "").version);
    if (images[0] === images[1] || (from !== undefined && from === to)) return [];
    return `${component} ${from ?? "unversioned"} → ${to ?? "unversioned"}`;
  });
}

/** The changes of etcd's minor in a hop that the path search has not seen. */
function uncheckedEtcd({ changes }: Hop): readonly (Required<EtcdChange> & { node: string })[] {
  return changes.flatMap((change) =>
    "node" in change && change.etcd?.oldest
      ? { ...change.etcd, oldest: change.etcd.oldest, node: change.node }
      : [],
  );
}

/** The rule of `keepsEtcdCompatible`. */
export function rebootEtcdRefusals(hops: readonly Hop[]): readonly Refusal[] {
  return hops
    .flatMap(uncheckedEtcd)
    .filter(({ from, to, oldest }) => minorDistance(from, to) < 0 || minorDistance(oldest, to) > 1)
    .map((values) => refuse({ code: "ETCD_MINOR_NOT_NEXT", values: { ...values } }));
}

/** As for an upgrade, a new minor is a hazard with a single member, or while a member's patch is too old for it. */
export function withEtcdHazards(hop: Hop, snapshot: ClusterSnapshot, matrix: SupportMatrix): Hop {
  const changes = uncheckedEtcd(hop);
  if (changes.length === 0) return hop;
  const edges = matrix.badReleases.filter(({ cluster, etcd }) =>
    changes.some(
      ({ oldest, to }) =>
        cluster === "etcd-members" &&
        etcd &&
        isInRange(oldest, etcd) &&
        minorDistance(oldest, to) > 0,
    ),
  );
  const hazards: Hazard[] = [...hop.hazards, ...edges.flatMap(({ hazard }) => hazard ?? [])];
  if (voterCount(snapshot) === 1) hazards.push("etcd-minor-crossing");
  const clauses = [...reasonClauses(hop), ...edges.map(({ problem }) => ({ problem }))];
  return { ...hop, ...joinClauses(clauses), hazards: [...new Set(hazards)] };
}
